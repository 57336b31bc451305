// One object: what it is, why it is so, its relatives, its history, its logs, and its manifest.

import { ask, fill, h, notify } from "../dom.js";
import { HEALTH, addressOf, age, dot, problem } from "../format.js";
import { undoButton } from "./changes.js";
import { edit } from "./edit.js";
import { logs, terminal } from "./container.js";
import { details, timeline, tree } from "./views.js";

const TABS = { "": "Details", tree: "Tree", timeline: "Timeline", logs: "Logs", terminal: "Terminal", manifest: "Manifest" };

export function objectPage(context, resource, namespace, name, tab = "") {
  const { connection } = context;
  const object = { resource, namespace: namespace === "-" ? "" : namespace, name };
  const head = h("header"), tabs = h("nav", { class: "tabs" }), body = h("div", { class: "body" });
  let view = null;

  const show = (response, may) => {
    const isOffered = (key) => ({ logs: Boolean(may.mayReadLogs), terminal: Boolean(may.mayExec) })[key] ?? true;
    fill(head,
      h("h1", {}, dot(response.health), h("span", { class: "quiet" }, response.kind, " "), name),
      h("span", { class: HEALTH[response.health] ?? "quiet" }, response.deleted ? "deleted" : response.text),
      h("span", { class: "quiet" }, [object.namespace, age(response.created)].filter(Boolean).join(" · ")),
      response.deleted ? undoDeletion(context, object) : actions(context, object, response, may));
    fill(tabs, Object.entries(TABS)
      .filter(([key]) => isOffered(key))
      .map(([key, title]) => h("a", { href: addressOf(object, key), "aria-current": key === tab ? "page" : null }, title)));
    if (view) {
      view.update?.(response);
      return;
    }
    const make = { "": details, tree, timeline, logs, terminal, manifest: edit }[isOffered(tab) ? tab : ""] ?? details;
    view = make(context, object, response, may);
    fill(body, view.element);
  };
  const fail = (text) => {
    head.querySelector(".actions")?.remove();
    // An edit would be lost.
    if (body.querySelector("textarea")) notify(text, true);
    else fill(body, problem(text));
  };
  let close = connection.stream("Permissions", object, (may) => {
    close = connection.stream("Object", object, (response) => show(response, may), fail);
  }, fail);
  return {
    title: name,
    element: h("div", { class: ["logs", "terminal", "manifest"].includes(tab) ? "page full" : "page" }, head, tabs, body),
    close: () => { close(); view?.close?.(); },
  };
}

function undoDeletion(context, object) {
  const element = h("span", { class: "actions" });
  context.connection.stream("Changes", object, ({ changes: [latest] = [] }) => {
    if (latest?.isDeletion) fill(element, undoButton(context, latest));
  });
  return element;
}

function actions({ connection }, object, response, may) {
  const run = async (method, request) => {
    try {
      notify((await connection.call(method, request)).text);
    } catch (error) {
      notify(error.message, true);
    }
  };
  const scale = async () => {
    const input = h("input", { type: "number", min: 0, max: 10000, value: String(response.replicas ?? 0), autofocus: true });
    if (await ask(`Scale ${object.name}`, h("label", {}, "Replicas ", input), "Scale")) {
      await run("Scale", { object, replicas: Number(input.value) });
    }
  };
  const remove = async () => {
    const text = `Everything that ${object.name} owns is deleted with it.`;
    if (await ask(`Delete ${response.kind} ${object.name}?`, h("p", {}, text), "Delete", true)) await run("Delete", object);
  };
  return h("span", { class: "actions" },
    may.mayScale && response.replicas !== undefined ? h("button", { onclick: scale }, "Scale") : null,
    may.mayRestart && response.restartable ? h("button", { onclick: () => run("Restart", object) }, "Restart") : null,
    may.mayDelete ? h("button", { class: "danger", onclick: remove }, "Delete") : null);
}
