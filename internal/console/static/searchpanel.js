// A query on one index, its matches, and the selected key. Names and values are untrusted, and are only ever inserted as text.

import { ask, queryOf } from "./api.js";
import { field, h, select } from "./dom.js";
import { plural } from "./format.js";
import { showKey } from "./keydetail.js";
import { fromText, label } from "./keyname.js";
import { mayDiscard } from "./unsaved.js";

/** @typedef {{key?: string, keyBase64?: string, distances?: Record<string, unknown>, value: unknown}} Hit */

const pageSize = 20, previewLength = 300;

/**
 * @param {string} db
 * @param {import("./search.js").Index} index
 * @param {URLSearchParams} saved the search in the URL
 * @param {AbortSignal} signal
 */
export function searchPanel(db, { index, definition }, saved, signal) {
  const input = (/** @type {string} */ id, /** @type {string} */ placeholder) =>
    h("input", { id, type: "search", value: saved.get(id), placeholder, autocapitalize: "none", autocomplete: "off", spellcheck: "false" });
  const query = input("query", "Words, @tag:{value} or @number:[1 $most]"), parameters = input("parameters", '{"most": 10}');
  const sort = select("sort", [["", "Relevance"], ...definition.fields.filter((f) => f.type !== "vector")
    .flatMap((f) => [[`+${f.name}`, `${f.name}, ascending`], [`-${f.name}`, `${f.name}, descending`]])], saved.get("sort"));
  const state = h("p", { id: "loaded", role: "status" }), list = h("ol", { class: "hits" });
  const previous = h("button", { id: "previous", type: "button", onclick: () => load(offset - pageSize) }, "Previous");
  const next = h("button", { id: "next", type: "button", onclick: () => load(offset + pageSize) }, "Next");
  const detail = h("section", { class: "card detail", "aria-label": "Selected key", tabindex: -1 }, h("p", { class: "hint" }, "Select a key to view or edit its value."));
  let offset = 0, loading = new AbortController(), submitted = { query: "", parameters: "", sort: "" };

  /** @param {number} from */
  const load = async (from) => {
    loading.abort();
    loading = new AbortController();
    const own = AbortSignal.any([signal, loading.signal]);
    state.className = "hint";
    state.textContent = "Searching…";
    try {
      const { total, hits } = await search(`v1/indexes/${encodeURIComponent(index)}/search${queryOf({ db })}`, submitted, from, own);
      offset = from;
      list.replaceChildren(...hits.map((hit) => item(hit, open)));
      state.textContent = plural(total, "matching key") + (hits.length > 0 && hits.length < total ? `, showing ${from + 1} to ${from + hits.length}.` : ".");
      previous.disabled = from === 0;
      next.disabled = from + pageSize >= total;
    } catch (error) {
      if (own.aborted) return;
      list.replaceChildren();
      previous.disabled = next.disabled = true;
      state.className = "problem";
      state.textContent = /** @type {Error} */ (error).message;
    }
  };

  /** @param {string} name a byte string @param {string | Node} [notice] */
  const open = (name, notice = "") => {
    const element = h("div");
    detail.replaceChildren(element);
    detail.focus();
    showKey(element, db, name, definition.type, {
      signal, notice, loaded: () => {}, gone: () => load(offset),
      reload: (result) => {
        if (element.isConnected) open(name, result);
        load(offset);
      },
    });
  };

  /** @param {Event} [event] */
  const submit = (event) => {
    event?.preventDefault();
    submitted = { query: query.value.trim(), parameters: parameters.value.trim(), sort: sort.value };
    history.replaceState(null, "", `#/search${queryOf({ db, index, ...submitted })}`);
    previous.disabled = next.disabled = true;
    load(0);
  };
  sort.addEventListener("change", submit);
  submit();
  return [
    h("form", { class: "card row filters", onsubmit: submit },
      field("Query", query), field("Parameters", parameters), field("Order", sort), h("button", { class: "main" }, "Search")),
    h("div", { class: "data" }, h("section", { class: "card", "aria-label": "Matches" }, h("div", { class: "row" }, state, previous, next), list), detail),
  ];
}

/**
 * Fetches one page of matches.
 * @param {string} path
 * @param {{query: string, parameters: string, sort: string}} form
 * @param {number} offset
 * @param {AbortSignal} signal
 * @returns {Promise<{total: number, hits: Hit[]}>}
 */
async function search(path, form, offset, signal) {
  let parameters;
  try {
    parameters = JSON.parse(form.parameters || "{}");
  } catch {
    throw new Error('Invalid parameters: enter a JSON object, such as {"most": 10, "vector": [0.1, 0.9]}.');
  }
  const body = JSON.stringify({ query: form.query, parameters, sortBy: form.sort.slice(1), descending: form.sort.startsWith("-"), offset, limit: pageSize });
  const response = await ask(path, { method: "POST", headers: { "Content-Type": "application/json" }, body, signal });
  return JSON.parse(await response.text(), keepDigits);
}

/**
 * A reviver for JSON.parse after which JSON.stringify spells numbers as they were, if the browser supports that.
 * @param {string} _
 * @param {unknown} value
 * @param {{source?: string}} [context]
 */
const keepDigits = (_, value, context) =>
  typeof value === "number" && context && context.source !== String(value) ? /** @type {any} */ (JSON).rawJSON(context.source) : value;

/** @param {Hit} hit @param {(name: string) => void} open */
function item(hit, open) {
  const name = hit.keyBase64 ? atob(hit.keyBase64) : fromText(hit.key ?? ""), text = JSON.stringify(hit.value);
  return h("li", {},
    h("button", { type: "button", class: "quiet name", onclick: async () => await mayDiscard() && open(name) }, label(name, 200) || "(empty name)"),
    ...Object.entries(hit.distances ?? {}).map(([title, distance]) => h("span", { class: "facts" }, ` ${title} ${JSON.stringify(distance)}`)),
    h("code", {}, text.length > previewLength ? `${text.slice(0, previewLength)}…` : text));
}
