// The Search page: the indexes of a database, and the definition of one.

import { json, queryOf } from "./api.js";
import { field, h, select } from "./dom.js";
import { bytes, plural } from "./format.js";
import { table } from "./live.js";
import { searchPanel } from "./searchpanel.js";

/**
 * The response to GET /v1/indexes/NAME.
 * @typedef {object} Index
 * @property {string} index
 * @property {{type: string, prefixes?: string[], fields: {name: string, type: string, path: string}[]}} definition
 * @property {number} keys
 * @property {number} bytes
 * @property {number} failures
 * @property {string} [failure]
 */

/** @type {import("./main.js").Page} */
export function searchPage(into, signal, query) {
  const database = select("database", Array.from({ length: 16 }, (_, i) => [String(i), String(i)]), query.get("db"));
  const db = database.value, choices = h("div", { class: "row filters" }, field("Database", database));
  const state = h("p", { class: "hint", role: "status" }, "Loading…");
  navigateOnChange(database, (value) => ({ db: value }));
  into.append(h("h1", {}, "Search"), h("section", { class: "card index", "aria-label": "Index" }, choices, state));

  const load = async () => {
    /** @type {{indexes: {index?: string}[]}} */
    const { indexes } = await json(`v1/indexes${queryOf({ db })}`, signal);
    const names = indexes.flatMap((x) => x.index ?? []);
    if (names.length === 0) {
      state.textContent = "This database has no index that you may search. Create one with FT.CREATE or PUT /v1/indexes/NAME.";
      return;
    }
    const name = select("index", names.map((n) => [n, n]), query.get("index"));
    navigateOnChange(name, (value) => ({ db, index: value }));
    choices.append(field("Index", name));
    state.textContent = "Waiting for the index…";
    /** @type {Index} */
    const index = await json(`v1/indexes/${encodeURIComponent(name.value)}${queryOf({ db })}`, signal);
    state.replaceWith(description(index));
    into.append(...searchPanel(db, index, query, signal));
  };
  load().catch((error) => {
    state.className = "problem";
    state.textContent = error.message;
  });
}

/** @param {HTMLSelectElement} choice @param {(value: string) => Record<string, string>} query of the page for a value */
function navigateOnChange(choice, query) {
  const current = choice.value;
  choice.addEventListener("change", () => {
    location.assign(`#/search${queryOf(query(choice.value))}`);
    choice.value = current; // this page stays if the user keeps unsaved input
  });
}

/** @param {Index} index */
function description({ definition, keys, bytes: size, failures, failure }) {
  const covered = (definition.type === "hash" ? "Hashes" : "JSON documents") + (definition.prefixes ? ` under ${definition.prefixes.join(", ")}` : "");
  const rows = definition.fields.map(({ name, type, path, ...options }) => h("tr", {},
    h("th", { scope: "row", class: "name" }, `@${name}`), h("td", {}, type), h("td", { class: "name" }, path),
    h("td", {}, Object.entries(options).map(([option, value]) => value === true ? option : `${option} ${value}`).join(" · "))));
  return h("div", {},
    h("p", { class: "facts" }, [covered, plural(keys, "key"), bytes(size)].join(" · ")),
    failures > 0 && h("p", { class: "problem" }, `The index leaves out ${plural(failures, "key")}. See ${failure}.`),
    h("details", {}, h("summary", {}, plural(rows.length, "field")), table("Fields", ["Field", "Type", "Path", "Options"], h("tbody", {}, ...rows))));
}
