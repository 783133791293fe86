// A line chart of the last 15 minutes.

import { h, svg } from "./dom.js";
import { time } from "./format.js";

/** @typedef {import("./types.js").Moment} Moment */

const height = 150, left = 52, bottom = 20, top = 8;
const slot = 5; // seconds

/** The next round number. @param {number} n */
function round(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  return power * ([1, 2, 4, 5, 10].find((step) => step * power >= n) ?? 10);
}

export class Chart {
  /**
   * @param {string} title
   * @param {{name: string, of: (m: Moment) => number}[]} lines
   * @param {(n: number) => string} format
   */
  constructor(title, lines, format) {
    this.lines = lines;
    this.format = format;
    /** @type {Moment[]} */
    this.moments = [];
    this.width = 600; // one unit per pixel, so that labels keep their size
    this.from = 0;
    this.to = 1;
    /** @type {Moment | undefined} */
    this.chosen = undefined;
    this.grid = svg("g", { class: "grid" });
    this.paths = lines.map((_, i) => svg("path", { class: `line line${i}` }));
    this.cross = svg("path", { class: "cross" });
    this.values = lines.map(() => h("b"));
    this.when = h("span", { class: "when" });
    this.picture = svg("svg", {
      class: "chart", role: "img", "aria-label": title,
      onpointermove: (/** @type {PointerEvent} */ e) => this.point(e), onpointerleave: () => { this.chosen = undefined; this.tell(); },
    }, this.grid, ...this.paths, this.cross);
    this.element = h("figure", {}, h("figcaption", {}, h("h2", {}, title), this.when, h("ul", { class: "legend" },
      ...lines.map((line, i) => h("li", { class: `line${i}` }, line.name, " ", this.values[i])))), this.picture);
  }

  /** @param {number} at */
  x(at) { return left + (this.width - left) * (at - this.from) / (this.to - this.from); }

  /** @param {Moment[]} moments @param {number} from @param {number} to */
  show(moments, from, to) {
    const width = this.picture.clientWidth || this.width;
    Object.assign(this, { moments, from, to, width });
    this.picture.setAttribute("viewBox", `0 0 ${width} ${height}`);
    const most = round(Math.max(1e-9, ...moments.flatMap((m) => this.lines.map((line) => line.of(m)))) || 1);
    const ceiling = most < 1e-6 ? 1 : most;
    /** @param {number} v */
    const y = (v) => top + (height - top - bottom) * (1 - v / ceiling);
    this.grid.replaceChildren(...[0, 0.5, 1].flatMap((part) => [
      svg("path", { d: `M${left} ${y(part * ceiling)}H${width}` }),
      svg("text", { x: left - 6, y: y(part * ceiling) + 4, "text-anchor": "end" }, part === 0 ? "0" : this.format(part * ceiling)),
    ]), ...[15, 10, 5].map((ago) => svg("text", { x: this.x(to - ago * 60), y: height - 4, "text-anchor": ago === 15 ? "start" : "middle" }, `−${ago} min`)),
    svg("text", { x: width, y: height - 4, "text-anchor": "end" }, "now"));
    this.lines.forEach((line, i) => {
      let path = "", before = 0;
      for (const m of moments) {
        path += `${m.at - before > 2 * slot ? "M" : "L"}${this.x(m.at + slot / 2).toFixed(1)} ${y(line.of(m)).toFixed(1)}`; // do not draw across missing samples
        before = m.at;
      }
      this.paths[i].setAttribute("d", path);
    });
    this.tell();
  }

  /** @param {PointerEvent} event */
  point(event) {
    const box = this.picture.getBoundingClientRect();
    const at = this.from + ((event.clientX - box.left) - left) / (this.width - left) * (this.to - this.from);
    this.chosen = this.moments.reduce((/** @type {Moment | undefined} */ best, m) => !best || Math.abs(m.at - at) < Math.abs(best.at - at) ? m : best, undefined);
    this.tell();
  }

  tell() {
    const m = this.chosen ?? this.moments[this.moments.length - 1];
    this.lines.forEach((line, i) => { this.values[i].textContent = m ? this.format(line.of(m)) : "–"; });
    this.when.textContent = this.chosen ? time(new Date(this.chosen.at * 1000)) : "";
    this.cross.setAttribute("d", this.chosen ? `M${this.x(this.chosen.at + slot / 2)} ${top}V${height - bottom}` : "");
  }
}
