// The choice of the namespace that all pages show.

import { ask, fill, h } from "./dom.js";

// No namespace has this name.
const OTHER = "?";

export class Namespaces {
  /** @param {() => void} onChange called when the user has chosen another one */
  constructor(onChange) {
    this.onChange = onChange;
    this.current = localStorage.namespace ?? "";
    this.isFirst = true;
    this.element = h("select", { "aria-label": "Namespace", onchange: () => this.choose(this.element.value) });
  }

  /** Show the namespaces of a ClusterResponse. Users who may not list them can name further ones. */
  draw(cluster) {
    this.cluster = cluster;
    const named = cluster.partial ? JSON.parse(localStorage.namespaces ?? "[]") : [];
    const names = [...new Set([...cluster.namespaces, ...named])];
    const hasAll = !cluster.partial && names.length > 1;
    fill(this.element,
      hasAll ? h("option", { value: "" }, "All namespaces") : null,
      names.map((name) => h("option", { value: name }, name)),
      cluster.partial ? h("option", { value: OTHER }, "Other …") : null);
    const wanted = this.isFirst && cluster.namespace ? cluster.namespace : this.current;
    this.isFirst = false;
    this.current = names.includes(wanted) ? wanted : hasAll ? "" : names[0] ?? "";
    this.element.value = this.current;
  }

  async choose(name) {
    if (name === OTHER) {
      const input = h("input", { type: "text", autofocus: true, required: true, autocomplete: "off", "aria-label": "Name of the namespace" });
      name = await ask("Other namespace", input, "Show") && input.value.trim() || this.current;
      if (name) localStorage.namespaces = JSON.stringify([...new Set([...JSON.parse(localStorage.namespaces ?? "[]"), name])]);
    }
    this.current = localStorage.namespace = name;
    this.draw(this.cluster);
    this.onChange();
  }
}
