// All objects of a kind.

import { h } from "../dom.js";
import { plural, problem } from "../format.js";
import { Table } from "../table.js";
import { createButton } from "./create.js";

export function list(context, resource) {
  const { connection, namespace, cluster } = context;
  const kind = cluster.kinds.find((each) => each.resource === resource);
  const title = kind ? plural(kind.kind) : resource;
  const count = h("span", { class: "quiet" });
  const table = new Table(resource, Boolean(kind?.namespaced) && !namespace, (shown, all) => {
    count.textContent = shown === all ? String(all) : `${shown} of ${all}`;
  });
  const search = h("input", {
    type: "search", id: "filter", placeholder: "Filter  ( / )", "aria-label": "Filter",
    oninput: () => table.search(search.value),
    onkeydown: (event) => { if (event.key === "Enter" || event.key === "ArrowDown") { event.preventDefault(); table.element.focus(); } },
  });
  const element = h("div", { class: "page full" }, h("header", {}, h("h1", {}, title, count), search, createButton(context, resource)), table.element);
  const close = connection.stream("Table", { resource, namespace: kind?.namespaced ? namespace : "" },
    (response) => table.take(response), (text) => table.element.replaceWith(problem(text)));
  return { title, element, close: () => { close(); table.close(); } };
}
