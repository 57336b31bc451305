// The manifest of an object. An edit is tried by the apiserver before it can be stored.

import { fill, h, notify } from "../dom.js";
import { problem } from "../format.js";

// The expression takes quadratic time on long lines.
const COLOURED_MAX = 500;
const LINE = /^(\s*(?:- )*)([^\s:#"'][^:]*:)(.*)$/;

/** Return a manifest with its keys set apart. */
function coloured(text) {
  return text.split("\n").map((line) => {
    const [, before, key, value] = line.length < COLOURED_MAX ? LINE.exec(line) ?? [] : [];
    return key ? h("div", {}, before, h("span", { class: "key" }, key), value) : h("div", {}, line || " ");
  });
}

function difference(text) {
  return text.split("\n").map((line) => h("div", { class: { "+": "added", "-": "gone", "@": "quiet" }[line[0]] ?? "" }, line || " "));
}

export function edit({ connection }, object, response, may) {
  let original = response.manifest, isEditing = false;
  const tools = h("div", { class: "tools" });
  const body = h("div", { class: "full" });

  const read = () => {
    isEditing = false;
    fill(tools, may.mayEdit ? h("button", { onclick: write }, "Edit") : null, h("button", { onclick: copy }, "Copy"));
    fill(body, h("pre", { class: "output manifest" }, coloured(original)));
  };
  const copy = async () => {
    await navigator.clipboard.writeText(original);
    notify("Copied");
  };
  const write = () => {
    isEditing = true;
    const before = original;
    const text = h("textarea", { class: "output", spellcheck: "false", "aria-label": "Manifest" });
    text.value = before;
    const result = h("pre", { class: "output manifest", hidden: true });
    const send = async (dryRun) => {
      try {
        const { diff = "" } = await connection.call("Edit", { object, original: before, manifest: text.value, dryRun });
        if (!dryRun) {
          notify(diff ? "Stored" : "Nothing has changed");
          read();
          return;
        }
        result.hidden = false;
        fill(result, diff ? difference(diff) : "Nothing would change.");
        store.disabled = !diff;
      } catch (error) {
        result.hidden = false;
        store.disabled = true;
        fill(result, problem(error.message));
      }
    };
    const store = h("button", { class: "primary", disabled: true, onclick: () => send(false) }, "Store");
    text.addEventListener("input", () => { store.disabled = true; });
    fill(tools, h("button", { onclick: () => send(true) }, "Try"), store, h("button", { onclick: read }, "Cancel"));
    fill(body, text, result);
  };
  read();
  return {
    element: h("div", { class: "full" }, tools, body),
    update: (found) => {
      original = found.manifest;
      if (!isEditing) read();
    },
  };
}
