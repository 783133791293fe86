// The view and the editor of a collection. Names and values are untrusted, and are only ever inserted as text.

import { ask, fromBase64, json, nodeTime, Refused, toBase64 } from "./api.js";
import { confirmed, h } from "./dom.js";
import { plural, remaining, typeName } from "./format.js";
import { bytesInput, scoreInput, ttlInput } from "./inputs.js";
import { at, attempt, Conflict, expiry, head, keyEditor, mostShown } from "./keypane.js";
import { hasUnsaved } from "./unsaved.js";
import { shown } from "./value.js";

/** @typedef {import("./types.js").Listed} Listed */
/** @typedef {import("./types.js").Element} Element */
/** @typedef {import("./keypane.js").Key} Key */
/** @typedef {{element: Element, index: number}} Row */

/** The columns of each type, which are also the inputs of an element. @type {Record<string, {name?: string, value?: string, score?: string}>} */
const columns = {
  hash: { name: "Field", value: "Value" }, list: { value: "Element" }, set: { name: "Member" }, sorted_set: { name: "Member", score: "Score" }, stream: { name: "ID", value: "Fields" },
};

/** @param {string} type */
const columnsOf = (type) => columns[type] ?? columns.hash; // a newer node may support more types

const longestCell = 2000; // characters
const mostTries = 5; // of a change while other elements of the key are changing

/** Decodes a field that the API sends either as text or as base64. @param {string} [text] @param {string} [base64] */
const bytesOf = (text, base64) => base64 ? fromBase64(base64) : new TextEncoder().encode(text ?? "");

/** @param {string} [text] @param {string} [base64] */
const textOf = (text, base64) => base64 ? shown(fromBase64(base64)) : text ?? "";

/** @param {string} text @param {number} length */
const cut = (text, length) => text.length > length ? `${text.slice(0, length)}…` : text;

/** @param {Element} e */
const titleOf = (e) => cut(textOf(e.name ?? e.value, e.nameBase64 ?? e.valueBase64), 100) || "(empty)";

/** @param {Element | undefined} a @param {Element | undefined} b */
const sameValue = (a, b) => a?.value === b?.value && a?.valueBase64 === b?.valueBase64 && a?.score === b?.score;

/**
 * The inputs of an element.
 * @param {string} type
 * @param {Element} [opened] the element to edit, or none to add one
 */
export function elementInputs(type, opened) {
  const has = columnsOf(type);
  const name = has.name && !opened ? bytesInput("element", has.name, new Uint8Array(), 1) : undefined;
  const value = has.value ? bytesInput("value", has.value, bytesOf(opened?.value, opened?.valueBase64), 6) : undefined;
  const score = has.score ? scoreInput(String(opened?.score ?? "")) : undefined;
  const ttl = type === "hash" ? ttlInput("field-ttl", "TTL of the field", Boolean(opened?.expires)) : undefined;
  const inputs = [name, value, score, ttl].filter((input) => input !== undefined);
  const read = async () => {
    const entered = {
      name: name?.read() ?? bytesOf(opened?.name, opened?.nameBase64), value: value?.read(), score: score?.read(), ttl: ttl?.read() ?? "keep",
    };
    const isBlank = !opened && (has.name ? entered.name : entered.value)?.length === 0, noun = (has.name ?? "element").toLowerCase();
    if (isBlank && !await confirmed(`Add an empty ${noun}?`, `You have left the ${noun} blank.`, "Add")) throw new Error("Not saved.");
    return entered;
  };
  return {
    element: h("div", { class: "editor" }, ...inputs.map((input) => input.element)),
    changed: () => inputs.some((input) => input.changed()),
    keepsValue: () => Boolean(opened) && !value?.changed() && !score?.changed(),
    read,
  };
}

/** @typedef {Awaited<ReturnType<ReturnType<typeof elementInputs>["read"]>>} Entered */

/**
 * Returns the body of a request that writes an element.
 * @param {string} type
 * @param {Entered} entered
 * @param {string} [expires] when the element that it replaces expires
 */
export function elementBody(type, { name, value, score, ttl }, expires) {
  return JSON.stringify({
    type,
    elements: [{
      nameBase64: toBase64(name), valueBase64: value && toBase64(value), score,
      expires: ttl === "keep" ? expires : ttl === "never" ? undefined : new Date(nodeTime() + ttl).toISOString(),
    }],
  });
}

/**
 * Reads an element again and changes it. Changes that other clients make to the key's other elements are no conflict.
 * @param {Key} key
 * @param {Record<string, string | Uint8Array>} query selects the element
 * @param {(current: Element | undefined, etag: string) => Promise<unknown>} change must be conditional on etag, unless it overwrites
 */
async function changeCurrent(key, query, change) {
  for (let tries = 1; ; tries++) {
    /** @type {Listed} */
    const now = await json(at("elements", key, query));
    try {
      return await change(now.elements?.[0], now.etag ?? "");
    } catch (error) {
      if (!(error instanceof Refused && error.reason === "CONDITION_NOT_MET") || tries === mostTries) throw error;
    }
  }
}

/**
 * Writes an element of an existing key.
 * @param {Key} key
 * @param {string} type
 * @param {ReturnType<typeof elementInputs>} inputs
 * @param {Row | undefined} row the element that was opened, if any
 * @param {string} ttl of the key
 * @param {boolean} overwrite
 */
async function writeElement(key, type, inputs, row, ttl, overwrite) {
  const entered = await inputs.read(), isList = type === "list";
  const replaces = isList ? Boolean(row) : type !== "set"; // otherwise the write cannot destroy anything
  const place = isList && row ? String(row.index) : "";
  await changeCurrent(key, isList ? { start: place, limit: "1" } : { name: entered.name }, (current, etag) => {
    const keepsValue = !isList && inputs.keepsValue() && current !== undefined; // only the field's TTL was edited
    if (replaces && !keepsValue && (isList || !overwrite) && !sameValue(current, row?.element)) {
      throw new Conflict(row ? "Not saved: another client changed or removed this element after you opened it."
        : `Not saved: this ${columnsOf(type).name?.toLowerCase()} already exists.`, !isList);
    }
    const element = keepsValue ? { ...entered, value: bytesOf(current.value, current.valueBase64) } : entered;
    const isConditional = replaces && (isList || !overwrite); // a position in a list may hold another element by now
    return ask(at("elements", key, { ttl, at: place }), {
      method: "POST", headers: { "Content-Type": "application/json", ...(isConditional && { "If-Match": etag }) },
      body: elementBody(type, element, current?.expires),
    });
  });
}

/** @param {Key} key @param {string} type @param {Row} row */
function deleteElement(key, type, { element, index }) {
  if (type !== "list") return ask(at("elements", key, { name: bytesOf(element.name, element.nameBase64) }), { method: "DELETE" });
  const start = String(index);
  return changeCurrent(key, { start, limit: "1" }, (current, etag) => {
    if (!sameValue(current, element)) throw new Conflict("Not deleted: another client changed or moved this element.", false);
    return ask(at("elements", key, { start, count: "1" }), { method: "DELETE", headers: { "If-Match": etag } });
  });
}

/**
 * The part of a collection's form in which one element at a time is added or edited.
 * @param {Key} key
 * @param {string} type
 */
function elementEditor(key, type) {
  const element = h("div", { class: "editor" });
  /** @type {{inputs: ReturnType<typeof elementInputs>, row?: Row} | undefined} */
  let open;
  const changed = () => Boolean(open?.inputs.changed());
  const mayClose = async () => !changed() || confirmed("Discard your changes?", "The element has not been saved.", "Discard");
  const add = h("button", { id: "add", type: "button", onclick: () => edit() }, `Add ${(columnsOf(type).name ?? "element").toLowerCase()}`);
  const close = () => {
    open = undefined;
    element.replaceChildren(type === "stream" ? h("p", { class: "hint" }, "Use XADD to add entries.") : h("div", {}, add));
  };
  const cancel = async () => {
    if (!await mayClose()) return;
    close();
    add.focus();
  };
  /** @param {Row} [row] */
  const edit = async (row) => {
    if (!await mayClose()) return;
    open = { inputs: elementInputs(type, row?.element), row };
    const title = !row ? add.textContent : type === "list" ? `Edit element ${row.index}` : `Edit ${titleOf(row.element)}`;
    element.replaceChildren(h("div", { class: "row" }, h("strong", { class: "key" }, title), h("button", { type: "button", onclick: cancel }, "Cancel")),
      open.inputs.element);
    /** @type {HTMLElement | null} */ (element.querySelector("textarea, input"))?.focus();
  };
  close();
  return {
    element, edit, changed,
    isPending: () => changed() || (open !== undefined && !open.row),
    write: async (/** @type {string} */ ttl, /** @type {boolean} */ overwrite) => open && writeElement(key, type, open.inputs, open.row, ttl, overwrite),
  };
}

/** @param {import("./keypane.js").Pane} pane */
export async function showElements(pane) {
  const { into, state, key, host } = pane;
  /** @type {Listed} */
  const first = await json(at("elements", key), host.signal);
  const type = first.type ?? "", has = columnsOf(type), content = elementEditor(key, type), body = h("tbody");

  /** @param {Row} row */
  const remove = async (row) => {
    const consequence = hasUnsaved() ? "\nYour unsaved changes will be discarded." : "";
    if (!await confirmed("Delete this element?", titleOf(row.element) + consequence, "Delete")) return;
    await attempt(pane, async () => {
      await deleteElement(key, type, row);
      host.reload("Element deleted.");
    });
  };
  /** @param {string} verb @param {Row} row @param {(row: Row) => void} act */
  const button = (verb, row, act) => h("button", { type: "button", class: "quiet", "aria-label": `${verb} ${titleOf(row.element)}`, onclick: () => act(row) }, verb);
  let next = "";
  const append = (/** @type {Listed} */ page) => {
    for (const e of page.elements ?? []) {
      const row = { element: e, index: body.rows.length };
      const value = e.fields ? e.fields.map((f) => `${textOf(f.name, f.nameBase64)}: ${textOf(f.value, f.valueBase64)}`).join("\n") : textOf(e.value, e.valueBase64);
      const isEditable = ["hash", "list", "sorted_set"].includes(type) && bytesOf(e.value, e.valueBase64).length <= mostShown;
      body.append(h("tr", {},
        has.name && h("td", {}, cut(textOf(e.name, e.nameBase64), longestCell), e.expires && h("span", { class: "why" }, `expires in ${remaining(Date.parse(e.expires))}`)),
        has.score && h("td", {}, String(e.score)), has.value && h("td", {}, cut(value, longestCell)),
        h("td", {}, isEditable && button("Edit", row, content.edit), button("Delete", row, remove))));
    }
    more.hidden = !page.page;
    next = page.page ?? "";
  };
  const more = h("button", {
    type: "button",
    onclick: async () => {
      const page = next;
      try {
        const loaded = await json(at("elements", key, { page }), host.signal);
        if (page === next) append(loaded); // a page that is appended twice would shift the indexes
      } catch (error) {
        state.textContent = /** @type {Error} */ (error).message;
      }
    },
  }, "Load more");
  state.replaceChildren(host.notice);
  const facts = [typeName(type), plural(first.length ?? 0, "element"), `version ${first.etag?.replaceAll('"', "")}`, expiry(first.expires)];
  host.loaded(type, first.expires);
  into.replaceChildren(...head(pane, facts), keyEditor(pane, Boolean(first.expires), content), state, h("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": "Elements" },
    h("table", { class: "elements" }, h("thead", {}, h("tr", {}, ...[has.name, has.score, has.value].filter(Boolean).map((title) => h("th", { scope: "col" }, title)), h("td"))), body)), more);
  append(first);
}
