// Views and editors for one key. Names and values are untrusted, and are only ever inserted as text.

import { ask, fromBase64, inPath, json, queryOf, Refused } from "./api.js";
import { h, sureButton } from "./dom.js";
import { bytes, plural, remaining, typeName } from "./format.js";
import { fromText, label, toBytes } from "./keyname.js";
import { indent, parse, shown, views } from "./value.js";

/** @typedef {import("./types.js").Listed} Listed */
/** @typedef {import("./types.js").Element} Element */
/** @typedef {{bytes: Uint8Array, name: string, database: string}} Key */

/**
 * The page that contains the view.
 * @typedef {object} Host
 * @property {AbortSignal} signal
 * @property {string} notice the result of the last change
 * @property {(type: string, expires?: string | null) => void} loaded called with the key's current type and expiry time
 * @property {() => void} gone called if the key no longer exists
 * @property {(notice?: string) => void} reload
 */

const mostShown = 1 << 20; // larger values are offered as a download

/** Decodes a field that the API sends either as text or as base64. @param {string} [text] @param {string} [base64] */
const bytesOf = (text, base64) => base64 ? fromBase64(base64) : new TextEncoder().encode(text ?? "");

/** @param {string} database @param {string} name a byte string @returns {Key} */
const keyOf = (database, name) => ({ bytes: toBytes(name), name: label(name, 1000), database });

/** @param {string | null} [expires] */
const expiry = (expires) => expires ? `expires in ${remaining(Date.parse(expires))}` : "no TTL";

/**
 * Returns the API path of a key.
 * @param {"keys" | "elements" | "documents"} kind
 * @param {Key} key
 * @param {Record<string, string | Uint8Array>} [parameters]
 */
function at(kind, key, parameters = {}) {
  const unclear = /^\.{0,2}$/.test(key.name); // browsers remove these path segments
  const query = queryOf({ db: key.database, ...parameters });
  return unclear ? `v1/${kind}/?key=${key.name}${query.replace("?", "&")}` : `v1/${kind}/${inPath(key.bytes)}${query}`;
}

/**
 * Shows a key.
 * @param {HTMLElement} into
 * @param {string} database
 * @param {string} name a byte string
 * @param {string} type the expected type; the key is shown even if it has another one
 * @param {Host} host
 */
export async function showKey(into, database, name, type, host) {
  const key = keyOf(database, name), state = h("p", { class: "hint", role: "status" }, "Loading…");
  const [expected, other] = ["string", "json", "bloom"].includes(type) ? [showString, showElements] : [showElements, showString];
  into.replaceChildren(state);
  try {
    await expected(into, key, state, host).catch((error) => {
      if (error instanceof Refused && error.status === 412) return other(into, key, state, host); // wrong type
      throw error;
    });
  } catch (error) {
    if (error instanceof Refused && error.status === 404) {
      host.gone();
      state.textContent = "This key does not exist. It may have been deleted or may have expired.";
      return;
    }
    state.className = "problem";
    state.textContent = /** @type {Error} */ (error).message;
  }
}

/**
 * The heading of a value: the key's name, its metadata and a delete button.
 * @param {Key} key
 * @param {string[]} facts
 * @param {string} etag
 * @param {HTMLElement} state
 * @param {Host} host
 */
function head(key, facts, etag, state, host) {
  const remove = sureButton("Delete", "Confirm delete", () => attempt(state, host, async () => {
    await ask(at("keys", key), { method: "DELETE", headers: { "If-Match": etag } });
    host.gone();
    state.parentElement?.replaceChildren(h("p", { class: "hint", role: "status" }, "Key deleted."));
  }));
  return [h("div", { class: "row" }, h("h2", { class: "key" }, key.name), remove), h("p", { class: "facts" }, facts.filter(Boolean).join(" · "))];
}

/**
 * Runs a change and shows any error. The user's input is preserved.
 * @param {HTMLElement} state
 * @param {Host} host
 * @param {() => Promise<void>} change
 */
async function attempt(state, host, change) {
  state.className = "hint";
  state.textContent = "Saving…";
  try {
    await change();
  } catch (error) {
    const refused = /** @type {import("./api.js").Refused} */ (error);
    state.className = "problem";
    if (refused.status === 412) {
      state.replaceChildren("Not saved: another client modified this key after you opened it. ", h("button", { type: "button", onclick: () => host.reload() }, "Reload"));
    } else state.textContent = refused.message;
  }
}

/** @param {HTMLElement} into @param {Key} key @param {HTMLElement} state @param {Host} host */
async function showString(into, key, state, host) {
  const stop = new AbortController();
  const answer = await ask(at("keys", key), { signal: stop.signal });
  const etag = answer.headers.get("ETag") ?? "", expires = answer.headers.get("Ringkv-Expires"), size = Number(answer.headers.get("Content-Length"));
  const type = { "application/json": "json", "application/vnd.ringkv.bloom": "bloom" }[answer.headers.get("Content-Type") ?? ""] ?? "string";
  const facts = [type, bytes(size), `version ${etag.replaceAll('"', "")}`, expiry(expires)];
  host.loaded(type, expires);
  if (size > mostShown || type === "bloom") {
    stop.abort();
    state.textContent = type === "bloom" ? "A Bloom filter cannot list its items. Use BF.EXISTS and BF.INFO." : `The value is too large to display (${bytes(size)}).`;
    into.replaceChildren(...head(key, facts, etag, state, host), expiryForm(key, state, host), state,
      h("a", { href: `/console/api/${at("keys", key)}`, download: "value" }, "Download the value"));
    return;
  }
  const value = new Uint8Array(await answer.arrayBuffer());
  state.textContent = host.notice;
  if (type === "json") {
    into.replaceChildren(...head(key, facts, etag, state, host), documentEditor(new TextDecoder().decode(value), (body) => attempt(state, host, async () => {
      await ask(at("documents", key), { method: "PUT", headers: { "If-Match": etag, "Content-Type": "application/json" }, body });
      host.reload("Saved.");
    })), expiryForm(key, state, host), state);
    return;
  }
  into.replaceChildren(...head(key, facts, etag, state, host), editor(value, Boolean(expires), async (changed, ttl) => attempt(state, host, async () => {
    await ask(at("keys", key, { ttl }), { method: "PUT", headers: { "If-Match": etag }, body: /** @type {BodyInit} */ (changed) });
    host.reload("Saved.");
  }), state), state);
}

/**
 * @param {Uint8Array} value
 * @param {boolean} expires
 * @param {(value: Uint8Array, ttl: string) => void} save ttl is in the format of the HTTP API
 * @param {HTMLElement} state
 */
function editor(value, expires, save, state) {
  let view = views(value)[0];
  const text = h("textarea", { "aria-label": "Value", rows: 14, spellcheck: "false", autocapitalize: "none" });
  text.value = view.write(value);
  const buttons = views(value).map((other) => h("button", {
    type: "button", "aria-pressed": String(other === view),
    onclick: () => {
      try {
        value = parse(view, text.value, value);
      } catch (error) {
        state.className = "problem";
        state.textContent = /** @type {Error} */ (error).message;
        return;
      }
      view = other;
      text.value = view.write(value);
      for (const button of buttons) button.setAttribute("aria-pressed", String(button.textContent === view.name));
    },
  }, other.name));
  const ttl = ttlInput(expires ? "keep" : "never");
  return h("form", {
    class: "editor",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      try {
        save(parse(view, text.value, value), ttl.value.trim() === "never" ? "" : ttl.value.trim() || (expires ? "keep" : ""));
      } catch (error) {
        state.className = "problem";
        state.textContent = /** @type {Error} */ (error).message;
      }
    },
  }, h("div", { class: "choice", role: "group", "aria-label": "Format" }, ...buttons), text,
  h("div", { class: "row" }, ...expiryRow(ttl), h("button", { class: "main" }, "Save")));
}

/**
 * An editor for a JSON document. Only the node parses the text, so numbers keep their digits.
 * @param {string} value
 * @param {(value: string) => void} save
 */
function documentEditor(value, save) {
  const text = h("textarea", { "aria-label": "Document", rows: 14, spellcheck: "false", autocapitalize: "none" }, indent(value));
  return h("form", {
    class: "editor",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      save(text.value);
    },
  }, text, h("button", { class: "main" }, "Save"));
}

/** @param {HTMLElement} into @param {string} database @param {(name: string, type: string) => void} made */
export function newKey(into, database, made) {
  const state = h("p", { class: "hint", role: "status" }), value = h("div");
  const name = h("input", { id: "name", required: true, autocapitalize: "none", spellcheck: "false" });
  const type = h("select", { id: "type", onchange: () => show() }, ...["string", "hash", "list", "set", "sorted_set", "json"].map((t) => h("option", { value: t }, typeName(t))));
  /** @param {"keys" | "elements" | "documents"} kind @param {Record<string, string>} query @param {RequestInit} options */
  const make = async (kind, query, options) => {
    const id = fromText(name.value), key = keyOf(database, id), created = type.value;
    if (name.value === "") {
      state.textContent = "Enter a key name.";
      name.focus();
      return;
    }
    try {
      await ask(at(kind, key, query), { ...options, headers: { "If-None-Match": "*", "Content-Type": kind === "keys" ? "application/octet-stream" : "application/json" } });
      made(id, created);
    } catch (error) {
      const refused = /** @type {import("./api.js").Refused} */ (error);
      state.className = "problem";
      state.textContent = refused.status === 412 ? "A key with this name already exists." : refused.message;
    }
  };
  const show = () => value.replaceChildren(type.value === "string"
    ? editor(new Uint8Array(), false, (body, ttl) => make("keys", { ttl }, { method: "PUT", body: /** @type {BodyInit} */ (body) }), state)
    : type.value === "json" ? documentEditor("{}", (body) => make("documents", {}, { method: "PUT", body }))
    : elementForm(type.value, (body) => make("elements", {}, { method: "POST", body })));
  into.replaceChildren(h("h2", {}, "New key"), h("div", { class: "row" }, h("label", { for: "name" }, "Name"), name, h("label", { for: "type" }, "Type"), type), value, state);
  show();
  name.focus();
}

/** @param {string} [text] @param {string} [base64] */
const textOf = (text, base64) => base64 ? shown(fromBase64(base64)) : text ?? "";

/** The columns of each type, which are also the fields for adding an element. @type {Record<string, {name?: string, value?: string, score?: string}>} */
const columns = {
  hash: { name: "Field", value: "Value" }, list: { value: "Element" }, set: { name: "Member" }, sorted_set: { name: "Member", score: "Score" }, stream: { name: "ID", value: "Fields" },
};

/**
 * A form for an element.
 * @param {string} type
 * @param {(body: string) => void} add called with the request body
 */
function elementForm(type, add) {
  const has = columns[type] ?? columns.hash; // a newer node may support more types
  const fields = /** @type {[string, string][]} */ (Object.entries(has)).map(([field, title]) => h("input", { name: field, "aria-label": title, placeholder: title, autocapitalize: "none", spellcheck: "false" }));
  return h("form", {
    class: "row",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      /** @type {Record<string, string | number>} */
      const element = Object.fromEntries(fields.map((input) => [input.name, input.value]));
      if (has.score) element.score = Number.isFinite(Number(element.score)) && element.score !== "" ? Number(element.score) : element.score;
      add(JSON.stringify({ type, elements: [element] }));
    },
  }, ...fields, h("button", { class: "main" }, type === "hash" || type === "sorted_set" ? "Set" : "Add"));
}

/**
 * A form that sets a key's TTL without changing its value.
 * @param {Key} key
 * @param {HTMLElement} state
 * @param {Host} host
 */
function expiryForm(key, state, host) {
  const ttl = ttlInput("12h");
  ttl.required = true;
  return h("form", {
    class: "row",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      attempt(state, host, async () => {
        await ask(at("keys", key, { ttl: ttl.value.trim() }), { method: "POST" });
        host.reload("Saved.");
      });
    },
  }, ...expiryRow(ttl), h("button", {}, "Set TTL"));
}

/** @param {string} placeholder */
const ttlInput = (placeholder) => h("input", { id: "ttl", size: 8, placeholder, autocapitalize: "none" });

/** @param {HTMLInputElement} ttl */
const expiryRow = (ttl) => [h("label", { for: "ttl" }, "TTL"), ttl, h("span", { class: "hint" }, "for example 90s, 12h or never")];

/** @param {HTMLElement} into @param {Key} key @param {HTMLElement} state @param {Host} host */
async function showElements(into, key, state, host) {
  /** @type {Listed} */
  const first = await json(at("elements", key), host.signal);
  const type = first.type ?? "", etag = first.etag ?? "", has = columns[type] ?? columns.hash;
  const body = h("tbody");
  const change = (/** @type {Record<string, string | Uint8Array>} */ query, /** @type {RequestInit} */ options) => attempt(state, host, async () => {
    await ask(at("elements", key, query), { ...options, headers: { "If-Match": etag, "Content-Type": "application/json" } });
    host.reload("Saved.");
  });
  let start = 0;
  const add = (/** @type {Listed} */ page) => {
    for (const e of page.elements ?? []) {
      const place = String(start++);
      /** @type {Record<string, string | Uint8Array>} */
      const query = type === "list" ? { start: place, count: "1" } : { name: bytesOf(e.name, e.nameBase64) };
      body.append(h("tr", {}, has.name && h("td", {}, textOf(e.name, e.nameBase64)), has.score && h("td", {}, String(e.score)),
        has.value && h("td", {}, e.fields ? e.fields.map((f) => `${textOf(f.name, f.nameBase64)}: ${textOf(f.value, f.valueBase64)}`).join("\n") : textOf(e.value, e.valueBase64)),
        h("td", {}, h("button", { type: "button", class: "quiet", "aria-label": `Delete ${textOf(e.name ?? e.value, e.nameBase64)}`, onclick: () => change(query, { method: "DELETE" }) }, "Delete"))));
    }
    more.hidden = !page.page;
    next = page.page ?? "";
  };
  let next = "";
  const more = h("button", {
    type: "button",
    onclick: async () => {
      try {
        add(await json(at("elements", key, { page: next }), host.signal));
      } catch (error) {
        state.textContent = /** @type {Error} */ (error).message;
      }
    },
  }, "Load more");
  const form = type === "stream" ? h("p", { class: "hint" }, "Use XADD to add entries.") : elementForm(type, (body) => change({}, { method: "POST", body }));
  state.textContent = host.notice;
  const facts = [typeName(type), plural(first.length ?? 0, "element"), `version ${etag.replaceAll('"', "")}`, expiry(first.expires)];
  host.loaded(type, first.expires);
  into.replaceChildren(...head(key, facts, etag, state, host), expiryForm(key, state, host), form, state, h("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": "Elements" },
    h("table", { class: "elements" }, h("thead", {}, h("tr", {}, ...[has.name, has.score, has.value].filter(Boolean).map((title) => h("th", { scope: "col" }, title)), h("td"))), body)), more);
  add(first);
}
