// The latest changes and deletions, each with a button that takes it back.

import { ask, fill, h, notify, tell } from "../dom.js";
import { age, objectLink, problem, userName } from "../format.js";

export function changes(context) {
  const body = h("div");
  const line = (change) => {
    const { object } = change;
    const name = `${object.resource}/${object.name}`;
    return h("li", {},
      h("span", {}, userName(change.user)),
      h("span", { class: change.isDeletion ? "bad" : "quiet" }, change.isDeletion ? "deleted" : "changed"),
      change.isDeletion ? h("span", {}, name) : objectLink(object, name),
      h("span", { class: "quiet" }, object.namespace ?? ""),
      h("span", { class: "quiet right" }, age(change.time)),
      undoButton(context, change));
  };
  const show = (response) => fill(body, response.changes
    ? h("ul", { class: "card lines" }, response.changes.map(line))
    : h("p", { class: "quiet" }, "No object was changed or deleted."));
  const close = context.connection.stream("Changes", { namespace: context.namespace }, show, (text) => fill(body, problem(text)));
  return { title: "Changes", element: h("div", { class: "page" }, h("header", {}, h("h1", {}, "Changes")), body), close };
}

/** Return a button that shows the plan of an undo and asks, or null if the user may not undo the change. */
export function undoButton({ connection, reload }, { number, object, mayUndo }) {
  const undo = async ({ target }) => {
    target.disabled = true;
    try {
      const { text, planDigest } = await connection.call("Undo", { number });
      if (!await ask(`Undo the change of ${object.name}?`, h("pre", { class: "plan" }, text), "Undo")) return;
      notify((await connection.call("Undo", { number, planDigest })).text);
      if (target.isConnected) reload();
    } catch (error) {
      tell("The undo failed", h("pre", { class: "plan" }, error.message));
    } finally {
      target.disabled = false;
    }
  };
  return mayUndo ? h("button", { onclick: undo }, "Undo") : null;
}
