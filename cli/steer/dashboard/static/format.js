// Values as text, and the small parts that many pages share.

import { h } from "./dom.js";

export const HEALTH = { HEALTH_GOOD: "good", HEALTH_PROGRESSING: "progressing", HEALTH_BAD: "bad" };

/** Return the age of a time in seconds since 1970, as `steer get` shows it. */
export function age(created, now = Date.now() / 1000) {
  if (!Number(created)) return "";
  const seconds = Math.max(0, Math.floor(now - Number(created)));
  const minutes = Math.floor(seconds / 60), hours = Math.floor(seconds / 3600), days = Math.floor(seconds / 86400);
  if (seconds < 120) return `${seconds}s`;
  if (minutes < 10 && seconds % 60) return `${minutes}m${seconds % 60}s`;
  if (hours < 3) return `${minutes}m`;
  if (hours < 48) return `${hours}h`;
  return days < 730 ? `${days}d` : `${Math.floor(days / 365)}y`;
}

export function bytes(value) {
  for (const [unit, size] of [["Ti", 2 ** 40], ["Gi", 2 ** 30], ["Mi", 2 ** 20], ["Ki", 2 ** 10]]) {
    if (value >= size) return `${(value / size).toFixed(value / size < 10 ? 1 : 0)} ${unit}`;
  }
  return `${Math.round(value)}`;
}

export function cores(value) {
  return value < 0.9995 ? `${Math.round(value * 1000)}m` : value.toFixed(value < 10 ? 1 : 0);
}

/** Return the plural of a kind's name. */
export function plural(kind) {
  if (kind === "Endpoints") return kind;
  if (/[^aeiou]y$/.test(kind)) return `${kind.slice(0, -1)}ies`;
  return /(s|x|ch|sh)$/.test(kind) ? `${kind}es` : `${kind}s`;
}

export function dot(health) {
  return h("span", { class: `dot ${HEALTH[health] ?? "none"}`, title: HEALTH[health] ?? "" });
}

/** Return the address of an object's page. */
export function addressOf(object, tab = "") {
  const parts = ["object", object.resource, object.namespace || "-", object.name, tab].filter(Boolean);
  return `#/${parts.map(encodeURIComponent).join("/")}`;
}

export function objectLink(object, text = object.name) {
  return object.resource ? h("a", { href: addressOf(object) }, text) : h("span", {}, text);
}

/** Return a bar with parts of a whole, each with its class and its amount. */
export function meter(label, words, max, parts) {
  return h("div", { class: "bar" },
    h("span", {}, label),
    h("span", { class: "value" }, words),
    h("span", { class: "track" }, parts.filter(([, amount]) => amount > 0).map(([kind, amount]) => {
      const part = h("span", { class: kind });
      part.style.width = `${(max ? Math.min(1, amount / max) * 100 : 0).toFixed(1)}%`;
      return part;
    })));
}

/** Return the class of a part by how full the whole is. */
export function fullness(value, max) {
  const share = max ? value / max : 0;
  return share > 0.9 ? "bad" : share > 0.75 ? "progressing" : "normal";
}

/** Return a bar for a share of something. */
export function bar(label, value, max, show) {
  return meter(label, `${show(value)} / ${show(max)}`, max, [[fullness(value, max), value]]);
}

export function problem(text) {
  return h("div", { class: "card problem", role: "alert" }, text);
}

/** Return the name of a user; a person of `steer users` without the prefix of the account. */
export function userName(user = "") {
  return user.replace(/^system:serviceaccount:steersman-users:/, "");
}
