// The Data page: filters, the key tree, and the selected key.

import { json, queryOf, Refused } from "./api.js";
import { field, h, select } from "./dom.js";
import { plural, typeName } from "./format.js";
import { newKey, showKey } from "./keydetail.js";
import { KeyGrid } from "./keygrid.js";
import { fromText, parsePattern, prefixPattern } from "./keyname.js";
import { KeyScan } from "./keyscan.js";
import { mayDiscard } from "./unsaved.js";

const batch = 10_000; // keys per load
const types = ["string", "hash", "list", "set", "sorted_set", "stream", "json", "bloom"];

/** @type {import("./main.js").Page} */
export function dataPage(into, signal, query) {
  const prefix = query.get("prefix");
  const pattern = h("input", {
    id: "pattern", type: "search", value: query.get("match") ?? (prefix ? prefixPattern(fromText(prefix)) : ""),
    placeholder: "Prefix, or a pattern such as user:*:cart", autocapitalize: "none", autocomplete: "off", spellcheck: "false",
  });
  const type = select("type-filter", [["", "All"], ...types.map((t) => [t, typeName(t)])], query.get("type"));
  const database = select("database", Array.from({ length: 16 }, (_, i) => [String(i), String(i)]), query.get("db"));
  const state = h("p", { id: "loaded", role: "status" });
  const more = h("button", { id: "more", type: "button", onclick: () => loading ? loading.abort() : load(batch) });
  const all = h("button", { id: "all", type: "button", onclick: () => { more.focus(); load(Infinity); } }, "Load all");
  const detail = h("section", {
    class: "card detail", "aria-label": "Selected key", tabindex: -1,
    onkeydown: (/** @type {KeyboardEvent} */ event) => event.key === "Escape" && grid.focus(),
  });
  const grid = new KeyGrid({
    open: async (leaf) => {
      if (await mayDiscard()) open(leaf.name, leaf.type);
    },
    filter: (folder) => {
      pattern.value = prefixPattern(folder.name);
      pattern.focus();
      restart();
    },
    change: () => render(),
  });

  let scan = new KeyScan(database.value, "", "");
  /** @type {AbortController | undefined} set during a load */
  let loading;
  /** @type {Error | undefined} why the last load failed */
  let failure;
  /** @type {string | undefined} */
  let selected;
  let typing = 0;
  const denied = () => failure instanceof Refused && failure.status === 403;

  const render = () => {
    const own = scan, buttonHadFocus = document.activeElement === more;
    grid.show(scan.root, scan.complete, selected);
    const text = !failure ? summary(scan, Boolean(loading))
      : failure.message + (denied() ? " To open a key, type its full name and press Enter." : "");
    if (state.textContent !== text) state.textContent = text;
    state.className = failure ? "problem" : "hint";
    more.textContent = loading ? "Stop" : failure ? "Retry" : "Load more";
    more.hidden = scan.complete || scan.full || denied();
    all.hidden = more.hidden || Boolean(loading ?? failure);
    if (buttonHadFocus && more.hidden) grid.focus();
    scan.measure(grid.leaves()).then((changed) => changed && own === scan && !signal.aborted && render());
  };

  /** @param {number} wanted */
  const load = async (wanted) => {
    const own = loading = new AbortController();
    failure = undefined;
    render();
    try {
      await scan.load(wanted, own.signal, render);
    } catch (error) {
      if (!own.signal.aborted) failure = /** @type {Error} */ (error);
    }
    if (own !== loading || signal.aborted) return;
    loading = undefined;
    render();
  };

  const restart = () => {
    clearTimeout(typing);
    loading?.abort();
    scan = new KeyScan(database.value, parsePattern(pattern.value).glob, type.value);
    const filters = Object.entries({ db: database.value, match: pattern.value, type: type.value }).filter(([, value]) => value !== "");
    history.replaceState(null, "", `#/data?${new URLSearchParams(filters)}`);
    load(batch);
  };

  /** Replaces the detail pane. Late responses for the previous key go to an element that is no longer shown. */
  const pane = () => {
    const element = h("div");
    detail.replaceChildren(element);
    return element;
  };
  const deselect = () => {
    selected = undefined;
    pane().append(h("p", { class: "hint" }, "Select a key to view or edit its value."));
  };

  /** @param {string} name @param {string} keyType @param {string | Node} [notice] */
  const open = (name, keyType, notice = "") => {
    const element = pane(), db = database.value;
    const update = (/** @type {() => void} */ change) => {
      if (signal.aborted || scan.database !== db) return;
      change();
      render();
    };
    selected = name;
    render();
    showKey(element, db, name, keyType, {
      signal, notice,
      loaded: (actual, expires) => update(() => scan.get(name) && scan.put(name, actual, expires)),
      gone: () => update(() => {
        scan.remove(name);
        if (element.isConnected) grid.focus();
      }),
      reload: (next) => {
        if (!element.isConnected) return;
        open(name, keyType, next);
        detail.focus({ preventScroll: true });
      },
    });
    if (detail.getBoundingClientRect().top > innerHeight - 100) detail.scrollIntoView();
  };

  const create = async () => {
    if (!await mayDiscard()) return;
    const db = database.value, element = pane();
    selected = undefined;
    render();
    newKey(element, db, (name, keyType) => {
      if (signal.aborted || scan.database !== db) return;
      scan.root.reveal(scan.put(name, keyType));
      if (!element.isConnected) return; // the user has moved on
      open(name, keyType, "Saved.");
      detail.focus({ preventScroll: true });
    });
  };

  pattern.addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(restart, 250);
  });
  type.addEventListener("change", restart);
  database.addEventListener("change", async () => {
    if (!await mayDiscard()) {
      database.value = scan.database;
      return;
    }
    deselect();
    restart();
  });
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    const { literal } = parsePattern(pattern.value);
    if (denied() && literal) {
      if (await mayDiscard()) open(literal, "string");
      return;
    }
    restart();
    countKeys(database, signal);
  };
  const clock = setInterval(() => grid.tick(), 1000);
  signal.addEventListener("abort", () => {
    loading?.abort();
    clearTimeout(typing);
    clearInterval(clock);
  });

  into.append(h("h1", {}, "Data"),
    h("form", { class: "card row filters", onsubmit: submit },
      field("Database", database), field("Type", type), field("Pattern", pattern),
      h("button", {}, "Refresh"), h("button", { id: "new-key", type: "button", onclick: create }, "New key")),
    h("div", { class: "data" },
      h("section", { class: "card", "aria-label": "Key browser" }, h("div", { class: "row" }, state, more, all), grid.element), detail));
  deselect();
  restart();
  countKeys(database, signal);
}

/** Describes the state of a scan. @param {KeyScan} scan @param {boolean} loading */
function summary(scan, loading) {
  const n = scan.root.count, filtered = scan.glob !== "" || scan.type !== "", keys = plural(n, filtered ? "matching key" : "key");
  const sizes = scan.sizesDenied ? " Sizes require the ACL rule +memory|usage." : "";
  if (scan.complete) return n > 0 ? `${keys}.${sizes}` : filtered ? "No matching keys." : "No keys.";
  if (scan.full) return `${keys} loaded, which is the limit. Use a narrower pattern to see others.${sizes}`;
  return loading ? `Scanning… ${keys} so far.` : `${keys} loaded so far.${sizes}`;
}

/** Adds key counts to the options of the database selector. @param {HTMLSelectElement} database @param {AbortSignal} signal */
async function countKeys(database, signal) {
  try {
    for (const option of database.options) {
      const keys = Number((await json(`v1/size${queryOf({ db: option.value })}`, signal)).keys);
      option.textContent = keys > 0 ? `${option.value} (${plural(keys, "key")})` : option.value;
    }
  } catch { /* the counts are optional, and the user may not be allowed to run DBSIZE */ }
}
