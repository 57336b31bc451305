// New objects from manifests.

import { fill, h, notify } from "../dom.js";
import { addressOf, problem } from "../format.js";

export function create({ connection, namespace }, resource) {
  const text = h("textarea", { class: "output", spellcheck: "false", "aria-label": "Manifests" });
  // The page is drawn again when the user chooses another namespace.
  text.value = document.querySelector("textarea[aria-label=Manifests]")?.value ?? "";
  const result = h("div");
  const send = async () => {
    button.disabled = true;
    try {
      const { objects } = await connection.call("CreateObjects", { namespace: namespace || "default", manifests: text.value });
      notify(`Created ${objects.map((each) => each.name).join(", ")}`);
      location.hash = addressOf(objects[0]);
    } catch (error) {
      fill(result, problem(error.message));
      button.disabled = false;
    }
  };
  const button = h("button", { class: "primary", onclick: send }, "Create");
  const close = connection.stream("Template", { resource }, ({ manifest }) => { text.value ||= manifest; });
  const header = h("header", {},
    h("h1", {}, "Create"),
    h("span", { class: "quiet" }, `YAML or JSON. Objects without a namespace go to ${namespace || "default"}.`),
    h("span", { class: "actions" }, button));
  return { title: "Create", element: h("div", { class: "page full" }, header, result, text), close };
}

/** Return a button that appears if the user may create objects of a kind. */
export function createButton({ connection, namespace }, resource) {
  const open = () => { location.hash = `#/create/${encodeURIComponent(resource)}`; };
  const button = h("button", { hidden: true, onclick: open }, "Create");
  connection.stream("Permissions", { resource, namespace: namespace || "default" }, (may) => { button.hidden = !may.mayCreate; });
  return button;
}
