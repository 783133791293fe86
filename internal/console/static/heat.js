// The Heat map page: load per partition, and hot keys.

import { json } from "./api.js";
import { h } from "./dom.js";
import { rate } from "./format.js";
import { HeatMap } from "./heatmap.js";
import { label, prefixPattern } from "./keyname.js";
import { keep, missing, table } from "./live.js";

/** @typedef {import("./types.js").Heat} Heat */
/** @typedef {import("./types.js").HotKey} HotKey */

/** @type {import("./main.js").Page} */
export function heatPage(into, signal) {
  const map = new HeatMap();
  const mapState = h("p", { class: "hint", role: "status" }), keysState = h("p", { class: "hint", role: "status" });
  const body = h("tbody");
  const kinds = /** @type {const} */ ([["all", "All"], ["reads", "Reads"], ["writes", "Writes"]]);
  const buttons = kinds.map(([kind, title]) => h("button", {
    type: "button", "aria-pressed": String(kind === "all"),
    onclick: () => {
      map.choose(kind);
      buttons.forEach((button, i) => button.setAttribute("aria-pressed", String(kinds[i][0] === kind)));
    },
  }, title));
  into.append(h("h1", {}, "Heat map"),
    h("section", { class: "card" }, h("div", { class: "row" }, h("h2", {}, "Load per partition"), h("div", { class: "choice", role: "group", "aria-label": "Show" }, ...buttons), map.legend),
      mapState, map.element),
    h("section", { class: "card" }, h("h2", {}, "Hot keys"), h("p", { class: "hint" }, "The most accessed keys in the last few seconds. Under heavy load, rates are estimated by sampling."),
      keysState, table("Hot keys", ["Key", "Database", "Reads/s", "Writes/s", ""], body)));

  keep(signal, mapState, async () => {
    /** @type {Heat} */
    const heat = await json(`heat?since=${map.newest()}`, signal);
    map.show(heat);
    return map.newest() === 0 ? "Collecting the first sample…" : `${map.busiest()} ${missing(heat.silent)}`.trim();
  });
  keep(signal, keysState, async () => {
    /** @type {{keys: HotKey[], silent: string[]}} */
    const { keys, silent } = await json("hot-keys", signal);
    const most = Math.max(1, ...keys.map((k) => k.reads + k.writes));
    body.replaceChildren(...keys.map((k) => hotRow(k, (k.reads + k.writes) / most)));
    return missing(silent) || (keys.length === 0 ? "No hot keys." : "");
  });
}

/** @param {HotKey} k @param {number} part its rate as a fraction of the highest */
function hotRow(k, part) {
  const name = atob(k.key), query = new URLSearchParams({ db: String(k.database ?? 0), match: prefixPattern(name) });
  const bar = h("span", { class: "share hot", "aria-hidden": "true" });
  bar.style.inlineSize = `${(8 * part).toFixed(2)}em`;
  return h("tr", {}, h("th", { scope: "row", class: "words" }, h("a", { href: `#/data?${query}` }, label(name, 200))),
    h("td", {}, k.database ?? 0), h("td", {}, rate(k.reads)), h("td", {}, rate(k.writes)), h("td", {}, bar));
}
