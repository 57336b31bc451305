// "Go to …": kinds by any of their names, from the keyboard.

import { fill, h } from "./dom.js";
import { plural } from "./format.js";

const SHOWN_MAX = 12;

export function palette({ cluster }) {
  if (document.querySelector("dialog")) return;
  const found = h("ul");
  let at = 0, matching = [];
  const input = h("input", { type: "text", autofocus: true, placeholder: "pods, deployments, nodes …", "aria-label": "Go to", autocomplete: "off" });
  const dialog = h("dialog", { class: "palette", onclose: () => dialog.remove(), onclick: (event) => { if (event.target === dialog) dialog.close(); } }, input, found);
  const go = (kind) => {
    dialog.close();
    location.hash = `#/list/${encodeURIComponent(kind.resource)}`;
  };
  const draw = () => {
    const word = input.value.trim().toLowerCase();
    matching = cluster.kinds.filter((kind) => !kind.hidden && `${kind.resource} ${kind.kind}`.toLowerCase().includes(word))
      .sort((a, b) => Number(b.resource.startsWith(word)) - Number(a.resource.startsWith(word))).slice(0, SHOWN_MAX);
    at = Math.max(0, Math.min(at, matching.length - 1));
    fill(found, matching.map((kind, index) => h("li", { class: index === at ? "selected" : "", onclick: () => go(kind) },
      plural(kind.kind), h("span", { class: "quiet right" }, kind.group))));
  };
  input.addEventListener("input", () => { at = 0; draw(); });
  input.addEventListener("keydown", (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) {
      event.preventDefault();
      at += step;
      draw();
    } else if (event.key === "Enter" && matching[at]) {
      event.preventDefault();
      go(matching[at]);
    }
  });
  document.body.append(dialog);
  dialog.showModal();
  draw();
}
