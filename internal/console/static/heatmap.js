// A heat map with partitions from top to bottom and time from left to right. A stronger color means more load.

import { h, svg } from "./dom.js";
import { hue, percent, rate, time } from "./format.js";

/** @typedef {import("./types.js").Heat} Heat */
/** @typedef {"all" | "reads" | "writes"} Kind */
/** @typedef {{from: number, to: number, name: string, leader: string}} Row a slot range and its leader */

const slots = 16384, quarter = 15 * 60, levels = 8;
const left = 14, bottom = 20, high = 420, mostRows = 210;

export class HeatMap {
  constructor() {
    /** @type {Heat["columns"]} */
    this.columns = [];
    /** @type {Row[]} */
    this.rows = [];
    /** @type {string[]} */
    this.nodes = [];
    /** @type {Kind} */
    this.kind = "all";
    this.seconds = 10;
    this.width = 600;
    this.chosen = { row: -1, column: -1 };
    this.leaders = svg("g");
    this.cells = Array.from({ length: levels }, (_, i) => {
      const path = svg("path", { class: "cell" });
      path.style.setProperty("--level", `${Math.round(100 * (i + 1) / levels)}%`);
      return path;
    });
    this.mark = svg("path", { class: "mark" });
    this.labels = svg("g");
    this.picture = svg("svg", {
      class: "heat", tabindex: 0, role: "slider", "aria-label": "Load per partition", "aria-valuemin": 0, "aria-valuemax": 0, "aria-valuenow": 0,
      onpointermove: (/** @type {PointerEvent} */ e) => this.point(e), onpointerdown: (/** @type {PointerEvent} */ e) => this.point(e),
      onpointerleave: () => this.mind(-1, -1), onkeydown: (/** @type {KeyboardEvent} */ e) => this.key(e),
    }, this.leaders, ...this.cells, this.mark, this.labels);
    this.about = h("p", { class: "about" });
    this.element = h("div", {}, this.picture, this.about);
    this.most = h("b");
    this.legend = h("span", { class: "scale" }, "0 ", ...this.cells.map((_, i) => {
      const swatch = h("span", { "aria-hidden": "true" });
      swatch.style.setProperty("--level", `${Math.round(100 * (i + 1) / levels)}%`);
      return swatch;
    }), " ", this.most, " ops/s");
  }

  /** The start time of the newest column, or 0. */
  newest() { return this.columns[this.columns.length - 1]?.at ?? 0; }

  /** @param {Heat} heat the new columns */
  show(heat) {
    this.seconds = heat.seconds;
    this.columns = this.columns.concat(heat.columns);
    this.columns = this.columns.filter((c) => c.at > this.newest() - quarter);
    const sorted = heat.partitions.toSorted((a, b) => a.firstSlot - b.firstSlot), together = Math.ceil(sorted.length / mostRows);
    this.nodes = heat.nodes;
    this.rows = [];
    for (let i = 0; i < sorted.length; i += together) {
      const first = sorted[i], last = sorted[Math.min(i + together, sorted.length) - 1];
      this.rows.push({ from: first.firstSlot, to: last.lastSlot, name: first === last ? `Partition ${first.id}` : `Partitions ${first.id} to ${last.id}`, leader: first.leader ?? "" });
    }
    this.draw();
  }

  /** @param {Kind} kind */
  choose(kind) {
    this.kind = kind;
    this.draw();
  }

  /** A row's operations per second. @param {Row} row @param {number[]} counts one per equal-sized slot range */
  rate(row, counts) {
    const range = slots / counts.length;
    let sum = 0;
    for (let i = Math.floor(row.from / range); i * range <= row.to; i++) {
      sum += counts[i] * (Math.min(row.to + 1, (i + 1) * range) - Math.max(row.from, i * range)) / range;
    }
    return sum / this.seconds;
  }

  /** @param {Row} row @param {Heat["columns"][0]} column */
  value(row, column) {
    return (this.kind === "writes" ? 0 : this.rate(row, column.reads)) + (this.kind === "reads" ? 0 : this.rate(row, column.writes));
  }

  /** @param {number} at */
  x(at) { return left + (this.width - left) * (at - this.newest() - this.seconds + quarter) / quarter; }

  /** @param {number} slot */
  y(slot) { return high * slot / slots; }

  draw() {
    this.width = this.picture.clientWidth || this.width;
    this.picture.setAttribute("viewBox", `0 0 ${this.width} ${high + bottom}`);
    const values = this.rows.map((row) => this.columns.map((column) => this.value(row, column)));
    const most = Math.max(0.1, ...values.flat()), paths = this.cells.map(() => "");
    this.rows.forEach((row, r) => {
      const y = this.y(row.from).toFixed(1), deep = this.y(row.to + 1 - row.from).toFixed(1);
      for (let c = 0; c < this.columns.length;) {
        const level = this.level(values[r][c], most);
        let end = c + 1; // merge adjacent cells of the same color
        while (end < this.columns.length && this.columns[end].at === this.columns[end - 1].at + this.seconds && this.level(values[r][end], most) === level) end++;
        const x = this.x(this.columns[c].at), to = this.x(this.columns[end - 1].at + this.seconds);
        if (level >= 0) paths[level] += `M${x.toFixed(1)} ${y}H${to.toFixed(1)}v${deep}H${x.toFixed(1)}Z`;
        c = end;
      }
    });
    paths.forEach((path, i) => this.cells[i].setAttribute("d", path));
    this.most.textContent = rate(most);
    this.leaders.replaceChildren(...this.nodes.map((name, i) => {
      const path = svg("path", {
        class: "leader", d: this.rows.filter((row) => row.leader === name).map((row) => `M0 ${this.y(row.from)}H8V${this.y(row.to + 1)}H0Z`).join(""),
      });
      path.style.setProperty("--hue", String(hue(i)));
      return path;
    }));
    this.labels.replaceChildren(...[15, 10, 5, 0].map((ago) => svg("text", {
      x: this.width - (this.width - left) * ago / 15, y: high + bottom - 4, "text-anchor": ago === 15 ? "start" : ago === 0 ? "end" : "middle",
    }, ago === 0 ? "now" : `−${ago} min`)));
    this.tell();
  }

  /** Describes the busiest row of the last minute, or returns "" if there was no load. */
  busiest() {
    const minute = this.columns.filter((c) => c.at > this.newest() - 60);
    const sums = this.rows.map((row) => minute.reduce((sum, c) => sum + this.rate(row, c.reads) + this.rate(row, c.writes), 0));
    const all = sums.reduce((a, b) => a + b, 0), most = Math.max(...sums), row = this.rows[sums.indexOf(most)];
    return all > 0 ? `Busiest in the last minute: ${row.name.toLowerCase()}, with ${percent(most / all)} of all operations.` : "";
  }

  /** The color level of a value, or -1 for none. @param {number} value @param {number} most */
  level(value, most) { return Math.min(levels, Math.ceil(levels * value / most)) - 1; }

  /** @param {PointerEvent} event */
  point(event) {
    const box = this.picture.getBoundingClientRect(), x = event.clientX - box.left;
    const slot = (event.clientY - box.top) * (high + bottom) / box.height / high * slots;
    this.mind(this.rows.findIndex((row) => row.from <= slot && slot < row.to + 1), this.columns.findIndex((c) => this.x(c.at) <= x && x < this.x(c.at + this.seconds)));
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const step = { ArrowRight: [0, 1], ArrowLeft: [0, -1], ArrowUp: [-1, 0], ArrowDown: [1, 0] }[event.key];
    if (!step || this.columns.length === 0) return;
    event.preventDefault();
    const { row, column } = this.chosen;
    if (column < 0) this.mind(0, this.columns.length - 1);
    else this.mind(Math.max(0, Math.min(this.rows.length - 1, row + step[0])), Math.max(0, Math.min(this.columns.length - 1, column + step[1])));
  }

  /** @param {number} row @param {number} column -1: none */
  mind(row, column) {
    this.chosen = row < 0 || column < 0 ? { row: -1, column: -1 } : { row, column };
    this.tell();
  }

  tell() {
    const row = this.rows[this.chosen.row], column = this.columns[this.chosen.column];
    let text = "Hover over a cell or use the arrow keys for details. The colors on the left identify each partition's leader.", path = "";
    if (row && column) {
      text = `${row.name}, slots ${row.from} to ${row.to}, ${row.leader ? `leader ${row.leader}` : "no leader"}, at ${time(new Date(column.at * 1000))}: `
        + `${rate(this.rate(row, column.reads))} reads/s, ${rate(this.rate(row, column.writes))} writes/s.`;
      path = `M${this.x(column.at)} ${this.y(row.from)}H${this.x(column.at + this.seconds)}V${this.y(row.to + 1)}H${this.x(column.at)}Z`;
    }
    this.mark.setAttribute("d", path);
    this.picture.setAttribute("aria-valuemax", String(Math.max(0, this.rows.length - 1)));
    this.picture.setAttribute("aria-valuenow", String(Math.max(0, this.chosen.row)));
    this.picture.setAttribute("aria-valuetext", text);
    if (this.about.textContent !== text) this.about.textContent = text;
  }
}
