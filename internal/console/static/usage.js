// The Memory page: memory usage by database and key prefix.

import { ask, queryOf, Refused } from "./api.js";
import { h } from "./dom.js";
import { bytes, count, percent, plural } from "./format.js";
import { fromText, label, prefixPattern, toBytes } from "./keyname.js";
import { table } from "./live.js";

/**
 * A line of GET /v1/usage.
 * @typedef {object} Usage
 * @property {number} scanned
 * @property {number} keys
 * @property {number} bytes
 * @property {boolean} [done]
 * @property {boolean} [omitted]
 * @property {boolean} [truncated]
 * @property {{prefix?: string, prefixBase64?: string, keys: number, bytes: number}[]} [prefixes]
 */

/**
 * What the page measures. An empty db means all databases, and prefix is a byte string.
 * @typedef {{db: string, prefix: string, separator: string, within: string}} View
 */

const databases = Array.from({ length: 16 }, (_, i) => String(i));
const times = [["10s", "10 seconds"], ["1m", "1 minute"], ["10m", "10 minutes"]];

/** @param {View} view */
const linkTo = (view) => `#/memory?${new URLSearchParams(view)}`;

/** @type {import("./main.js").Page} */
export function usagePage(into, signal, query) {
  /** @type {View} */
  const view = { db: query.get("db") ?? "", prefix: query.get("prefix") ?? "", separator: query.get("separator") || ":", within: query.get("within") ?? "10s" };
  const separator = h("input", { id: "separator", value: view.separator, size: 3, required: true, autocapitalize: "none", spellcheck: "false" });
  const within = h("select", { id: "within" }, ...times.map(([value, title]) => h("option", { value, selected: value === view.within }, title)));
  const state = h("p", { class: "hint", role: "status" });
  into.append(h("h1", {}, "Memory"),
    h("form", {
      class: "card row",
      onsubmit: (/** @type {SubmitEvent} */ event) => {
        event.preventDefault();
        const next = linkTo({ ...view, separator: separator.value, within: within.value });
        if (location.hash === next) dispatchEvent(new HashChangeEvent("hashchange"));
        else location.hash = next;
      },
    },
    h("span", { class: "row" }, h("label", { for: "separator" }, "Separator"), separator),
    h("span", { class: "row" }, h("label", { for: "within" }, "Time per database"), within),
    h("button", {}, "Measure"), view.db !== "" && h("a", { href: linkTo({ ...view, db: "", prefix: "" }) }, "All databases")),
    state);
  measureAll(view, signal, state).catch((error) => {
    if (signal.aborted) return;
    state.className = "problem";
    state.textContent = error.message;
  });
}

/** @param {View} view @param {AbortSignal} signal @param {HTMLElement} state */
async function measureAll(view, signal, state) {
  const wanted = view.db === "" ? databases : [view.db], denied = [];
  /** @type {Error | undefined} */
  let denial;
  let found = false;
  for (const db of wanted) {
    state.textContent = `Measuring database ${db}…`;
    try {
      const usage = await measure({ ...view, db }, signal, (part) => {
        state.textContent = `Measuring database ${db}… ${percent(part)}`;
      });
      if (usage.keys === 0 && usage.scanned === 1) continue;
      state.before(card({ ...view, db }, usage));
      found = true;
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      if (db !== wanted[0] && error.message.startsWith("databases above 0")) break;
      if (error.status !== 403) throw error;
      if (!denial || !error.message.endsWith("access database")) denial = error;
      denied.push(db);
    }
  }
  if (denied.length === wanted.length) throw denial;
  state.textContent = (found ? "Sizes are for one replica, and include only keys that you may read." : "No keys.")
    + (denied.length > 0 ? ` Databases that you may not measure: ${denied.join(", ")}.` : "");
}

/**
 * Measures one database.
 * @param {View} view
 * @param {AbortSignal} signal
 * @param {(part: number) => void} progress
 * @returns {Promise<Usage>}
 */
async function measure(view, signal, progress) {
  const response = await ask(`v1/usage${queryOf({ ...view, prefix: toBytes(view.prefix), limit: "50" })}`, { signal });
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const { value } = await reader.read().catch(() => ({ value: undefined }));
    if (value === undefined) throw new Refused(0, "The measurement was interrupted. Try again.");
    const lines = (rest + value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      /** @type {Usage} */
      const usage = JSON.parse(line);
      if (usage.done) return usage;
      progress(usage.scanned);
    }
  }
}

/** @param {View} view @param {Usage} usage */
function card(view, usage) {
  const other = { keys: usage.keys, bytes: usage.bytes };
  const rows = (usage.prefixes ?? []).map((p) => {
    other.keys = Math.max(0, other.keys - p.keys);
    other.bytes = Math.max(0, other.bytes - p.bytes);
    const prefix = p.prefixBase64 ? atob(p.prefixBase64) : fromText(p.prefix ?? "");
    if (prefix === view.prefix) return row("(no separator)", p, usage.bytes);
    const name = label(prefix, 200), keys = `#/data?${new URLSearchParams({ db: view.db, match: prefixPattern(prefix) })}`;
    return row(h("a", { class: "name", href: linkTo({ ...view, prefix }) }, name), p, usage.bytes,
      h("a", { href: keys, "aria-label": `Browse the keys of ${name}` }, "Browse"));
  });
  if (usage.omitted) rows.push(row("(other)", other, usage.bytes));
  return h("section", { class: "card" },
    h("h2", {}, `Database ${view.db}`, view.prefix !== "" && ", prefix ", view.prefix !== "" && h("span", { class: "name" }, label(view.prefix, 200))),
    h("p", { class: "facts" }, `${plural(usage.keys, "key")} · ${bytes(usage.bytes)}`,
      usage.scanned < 1 && ` · Estimated from a sample of ${Number(Math.min(100 * usage.scanned, 99).toPrecision(2))}%`),
    table(`Prefixes of database ${view.db}`, ["Prefix", "Keys", "Memory", "Share", ""], h("tbody", {}, ...rows), "usage"),
    usage.truncated && h("p", { class: "hint" }, "There are too many prefixes to count them all, so the numbers of a prefix may be too low."));
}

/** @param {Node | string} name @param {{keys: number, bytes: number}} sums @param {number} total bytes @param {Node} [action] */
function row(name, sums, total, action) {
  const share = percent(Math.min(1, sums.bytes / total)), fill = h("span");
  fill.style.inlineSize = share;
  return h("tr", {}, h("th", { scope: "row" }, name), h("td", {}, count(sums.keys)), h("td", {}, bytes(sums.bytes)),
    h("td", {}, share, h("span", { class: "meter" }, fill)), h("td", {}, action));
}
