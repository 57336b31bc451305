// Small pictures of usage over time.

import { fill, h, svg } from "./dom.js";

const WIDTH = 300, HEIGHT = 64, POINTS_MAX = 240, APART_S = 3;

function clock(time, span) {
  const parts = { hour: "2-digit", minute: "2-digit", second: span < 600 ? "2-digit" : undefined, hourCycle: "h23" };
  return new Date(time * 1000).toLocaleTimeString([], parts);
}

/** The latest values of one figure, with an axis of values and one of time. */
export class Chart {
  constructor(title, show) {
    this.show = show;
    this.points = [];
    this.value = h("b");
    this.picture = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": title });
    // Labels are HTML, because the picture is stretched.
    this.valueAxis = h("div", { class: "axis values" });
    this.timeAxis = h("div", { class: "axis times" });
    this.element = h("figure", { class: "chart" }, h("figcaption", {}, title, this.value), this.valueAxis, this.picture, this.timeAxis);
  }

  add(time, value) {
    // The history ends about when the present begins.
    if (Number(time) - (this.points.at(-1)?.time ?? 0) < APART_S) this.points.pop();
    this.points.push({ time: Number(time), value });
    if (this.points.length > POINTS_MAX) this.points.shift();
    this.value.textContent = this.show(value);
    const from = this.points[0].time, span = Math.max(60, Number(time) - from);
    const top = Math.max(...this.points.map((point) => point.value)) * 1.15 || 1;
    const at = (point) => `${((point.time - from) / span * WIDTH).toFixed(1)},${(HEIGHT - point.value / top * HEIGHT).toFixed(1)}`;
    const line = this.points.map(at).join(" L");
    const end = ((Number(time) - from) / span * WIDTH).toFixed(1);
    fill(this.valueAxis, [top, top / 2, 0].map((each) => h("span", {}, each ? this.show(each) : "0")));
    fill(this.timeAxis, [0, 0.5, 1].map((share) => h("span", {}, clock(from + share * span, span))));
    fill(this.picture,
      svg("path", { class: "grid", d: `M0,0 H${WIDTH} M0,${HEIGHT / 2} H${WIDTH} M0,0 V${HEIGHT} H${WIDTH}` }),
      svg("path", { class: "area", d: `M0,${HEIGHT} L${line} L${end},${HEIGHT} Z` }),
      svg("path", { class: "line", d: `M${line}` }));
  }
}
