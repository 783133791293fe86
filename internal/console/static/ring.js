// The hash ring. The outer band shows each partition's leader, the inner bands its followers, and the bars outside its write rate.

import { h, svg } from "./dom.js";
import { bytes, count, hue, plural, rate } from "./format.js";

/** @typedef {import("./types.js").Overview} Overview */

const size = 400, centre = size / 2, outer = 160, depth = 72, slots = 16384;

/** @param {number} part a fraction of the ring, clockwise from the top @param {number} radius */
function on(part, radius) {
  const angle = 2 * Math.PI * part - Math.PI / 2;
  return `${(centre + radius * Math.cos(angle)).toFixed(1)} ${(centre + radius * Math.sin(angle)).toFixed(1)}`;
}

/** The outline of a piece of a band. @param {number} from @param {number} to @param {number} far @param {number} near */
function arc(from, to, far, near) {
  to = Math.min(to, from + 0.9999); // an SVG arc cannot start and end at the same point
  const large = to - from > 0.5 ? 1 : 0;
  return `M${on(from, far)}A${far} ${far} 0 ${large} 1 ${on(to, far)}L${on(to, near)}A${near} ${near} 0 ${large} 0 ${on(from, near)}Z`;
}

/**
 * The bands as one path for each node and band.
 * @param {{from: number, to: number, leader: number, copies: number[]}[]} partitions from and to are slots
 */
export function bands(partitions) {
  const number = Math.max(1, ...partitions.map((p) => p.copies.length));
  const wide = depth / number;
  /** @type {Map<string, string[]>} */
  const paths = new Map();
  partitions.forEach((p) => p.copies.forEach((node, band) => {
    const kind = `${node} ${band === 0 && p.leader >= 0 ? "leader" : "copy"}`;
    const far = outer - wide * band;
    paths.set(kind, [...(paths.get(kind) ?? []), arc(p.from / slots, (p.to + 1) / slots, far, far - wide + 1.5)]);
  }));
  return [...paths].map(([kind, pieces]) => {
    const [node, part] = kind.split(" ");
    const path = svg("path", { d: pieces.join(""), class: Number(node) < 0 ? "gone" : part });
    path.style.setProperty("--hue", String(hue(Number(node))));
    return path;
  });
}

/** Marks around the ring. @param {{from: number, to: number}[]} partitions */
export const marks = (partitions) => svg("path", { class: "writes", d: partitions.map((p) => arc(p.from / slots, (p.to + 1) / slots, outer + 10, outer + 4)).join("") });

/** The ring on the Overview page. Hovering or the arrow keys select a partition. */
export class Ring {
  constructor() {
    /** @type {Overview | undefined} */
    this.overview = undefined;
    this.chosen = -1;
    this.drawn = "";
    this.arcs = svg("g");
    this.writes = svg("path", { class: "writes" });
    this.mark = svg("path", { class: "mark" });
    this.middle = [svg("text", { x: centre, y: centre - 8, class: "figure" }), svg("text", { x: centre, y: centre + 14 }), svg("text", { x: centre, y: centre + 32 })];
    this.picture = svg("svg", {
      viewBox: `0 0 ${size} ${size}`, class: "ring", tabindex: 0, role: "slider", "aria-label": "Partitions", "aria-valuemin": 0,
      onpointermove: (/** @type {PointerEvent} */ e) => this.point(e), onpointerdown: (/** @type {PointerEvent} */ e) => this.point(e),
      onpointerleave: () => this.choose(-1), onkeydown: (/** @type {KeyboardEvent} */ e) => this.key(e),
    }, this.writes, this.arcs, this.mark, ...this.middle);
    this.about = h("p", { class: "about" });
    this.element = h("div", {}, this.picture, this.about);
  }

  /** @param {Overview} o */
  show(o) {
    this.overview = o;
    const placed = JSON.stringify(o.partitions.map((p) => [p.from, p.leader, p.copies]));
    if (placed !== this.drawn) {
      this.drawn = placed;
      this.arcs.replaceChildren(...bands(o.partitions));
    }
    const most = Math.max(10, ...o.partitions.map((p) => p.writes));
    this.writes.setAttribute("d", o.partitions.map((p) => p.writes > 0
      ? arc((p.from + 0.12 * (p.to + 1 - p.from)) / slots, (p.to + 1 - 0.12 * (p.to + 1 - p.from)) / slots, outer + 5 + 30 * p.writes / most, outer + 4) : "").join(""));
    [count(o.keys), o.keys === 1 ? "key" : "keys", `${bytes(o.bytes)}, ${plural(o.copies, "replica")}`].forEach((text, i) => { this.middle[i].textContent = text; });
    this.tell();
  }

  /** @param {PointerEvent} event */
  point(event) {
    const box = this.picture.getBoundingClientRect();
    const x = (event.clientX - box.left) / box.width * size - centre, y = (event.clientY - box.top) / box.height * size - centre;
    const away = Math.hypot(x, y);
    const part = (Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1;
    this.choose(away < outer - depth || away > outer + 36 ? -1 : this.overview?.partitions.findIndex((p) => p.from <= part * slots && part * slots < p.to + 1) ?? -1);
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const step = { ArrowRight: 1, ArrowUp: 1, ArrowLeft: -1, ArrowDown: -1 }[event.key], n = this.overview?.partitions.length ?? 0;
    if (step === undefined || n === 0) return;
    event.preventDefault();
    this.choose((this.chosen + step + n) % n);
  }

  /** @param {number} partition -1: none */
  choose(partition) {
    this.chosen = partition;
    this.tell();
  }

  tell() {
    const o = this.overview, p = o?.partitions[this.chosen];
    let text = "Outer band: leaders. Inner bands: followers. Bars outside the ring: write rate.";
    let path = "";
    if (o && p) {
      /** @param {number} node */
      const name = (node) => o.nodes[node]?.name ?? "a removed node";
      const copies = p.copies.filter((c) => c !== p.leader).map(name);
      text = `Partition ${p.id}, slots ${p.from} to ${p.to}: ${p.leader < 0 ? "no leader" : `leader ${name(p.leader)}`}`
        + `${copies.length ? `, ${copies.length > 1 ? "followers" : "follower"} ${copies.join(", ")}` : ""}. `
        + `${plural(p.keys, "key")}, ${bytes(p.bytes)}, ${rate(p.writes)} writes/s, ${p.lag > 0 ? `replication lag ${plural(p.lag, "entry")}` : "no replication lag"}.`;
      path = arc(p.from / slots, (p.to + 1) / slots, outer, outer - depth);
    }
    this.mark.setAttribute("d", path);
    this.picture.setAttribute("aria-valuemax", String(Math.max(0, (o?.partitions.length ?? 1) - 1)));
    this.picture.setAttribute("aria-valuenow", String(Math.max(0, this.chosen)));
    this.picture.setAttribute("aria-valuetext", text);
    if (this.about.textContent !== text) this.about.textContent = text;
  }
}
