// Shows a key of any type, and the form for a new one. Names and values are untrusted, and are only ever inserted as text.

import { ask, Refused } from "./api.js";
import { confirmed, field, h, select } from "./dom.js";
import { bytes, typeName } from "./format.js";
import { bytesInput, documentInput, ttlInput } from "./inputs.js";
import { elementBody, elementInputs, showElements } from "./keyelements.js";
import { fromBytes } from "./keyname.js";
import { at, attempt, duration, editor, expiry, head, keyEditor, keyOf, mostShown } from "./keypane.js";

/**
 * Shows a key.
 * @param {HTMLElement} into
 * @param {string} database
 * @param {string} name a byte string
 * @param {string} type the expected type; the key is shown even if it has another one
 * @param {import("./keypane.js").Host} host
 */
export async function showKey(into, database, name, type, host) {
  const state = h("p", { class: "hint", role: "status" }, "Loading…"), pane = { into, state, key: keyOf(database, name), host };
  const [expected, other] = ["string", "json", "bloom"].includes(type) ? [showString, showElements] : [showElements, showString];
  into.replaceChildren(state);
  try {
    await expected(pane).catch((error) => {
      if (error instanceof Refused && error.status === 412) return other(pane); // wrong type
      throw error;
    });
  } catch (error) {
    if (error instanceof Refused && error.status === 404) {
      host.gone();
      state.replaceChildren(host.notice, " This key does not exist. It may have been deleted or may have expired.");
      return;
    }
    state.replaceChildren(host.notice, " ", h("span", { class: "problem" }, /** @type {Error} */ (error).message));
  }
}

/** Shows a string, a JSON document or a Bloom filter. @param {import("./keypane.js").Pane} pane */
async function showString(pane) {
  const { into, state, key, host } = pane, stop = new AbortController();
  const answer = await ask(at("keys", key), { signal: stop.signal });
  const etag = answer.headers.get("ETag") ?? "", expires = answer.headers.get("Ringkv-Expires"), size = Number(answer.headers.get("Content-Length"));
  const type = { "application/json": "json", "application/vnd.ringkv.bloom": "bloom" }[answer.headers.get("Content-Type") ?? ""] ?? "string";
  const facts = [type, bytes(size), `version ${etag.replaceAll('"', "")}`, expiry(expires)];
  host.loaded(type, expires);
  if (size > mostShown || type === "bloom") {
    stop.abort();
    state.replaceChildren(host.notice);
    into.replaceChildren(...head(pane, facts),
      h("p", { class: "hint" }, type === "bloom" ? "A Bloom filter cannot list its items. Use BF.EXISTS and BF.INFO." : `The value is too large to display (${bytes(size)}).`),
      h("a", { href: `/console/api/${at("keys", key)}`, download: "value" }, "Download the value"), keyEditor(pane, Boolean(expires)), state);
    return;
  }
  const value = new Uint8Array(await answer.arrayBuffer());
  const input = type === "json" ? documentInput(new TextDecoder().decode(value)) : bytesInput("value", "Value", value, 14);
  const write = (/** @type {string} */ ttl, /** @type {boolean} */ overwrite) => ask(at(type === "json" ? "documents" : "keys", key, { ttl: ttl || "keep" }), {
    method: "PUT", headers: { "If-Match": overwrite ? "*" : etag }, body: /** @type {BodyInit} */ (input.read()),
  });
  state.replaceChildren(host.notice);
  into.replaceChildren(...head(pane, facts), keyEditor(pane, Boolean(expires), { ...input, write }), state);
}

/**
 * Returns the inputs for the value of a new key, and how to write them.
 * @param {string} type
 * @returns {{element: HTMLElement, changed: () => boolean, kind: "keys" | "documents" | "elements", body: () => Promise<string | Uint8Array>}}
 */
function firstValue(type) {
  if (type === "string" || type === "json") {
    const input = type === "json" ? documentInput("{}") : bytesInput("value", "Value", new Uint8Array(), 14);
    return { ...input, kind: type === "json" ? "documents" : "keys", body: async () => input.read() };
  }
  const inputs = elementInputs(type);
  return { ...inputs, kind: "elements", body: async () => elementBody(type, await inputs.read()) };
}

/** @param {HTMLElement} into @param {string} database @param {(name: string, type: string) => void} made */
export function newKey(into, database, made) {
  const state = h("p", { class: "hint", role: "status" }), name = bytesInput("name", "Name", new Uint8Array(), 1), ttl = ttlInput("ttl", "TTL", false);
  const types = select("type", ["string", "hash", "list", "set", "sorted_set", "json"].map((t) => [t, typeName(t)]), null);
  let type = types.value, value = firstValue(type);
  types.addEventListener("change", async () => {
    if (value.changed() && !await confirmed("Discard the value?", "Another type starts with an empty value.", "Discard")) {
      types.value = type;
      return;
    }
    const { element } = value;
    type = types.value;
    value = firstValue(type);
    element.replaceWith(value.element);
  });
  const create = async () => {
    const id = fromBytes(name.read());
    if (id === "") throw new Error("Enter a key name.");
    const path = at(value.kind, keyOf(database, id), { ttl: duration(ttl.read()) }), body = /** @type {BodyInit} */ (await value.body());
    try {
      await ask(path, { method: value.kind === "elements" ? "POST" : "PUT", headers: { "If-None-Match": "*" }, body });
    } catch (error) {
      throw error instanceof Refused && error.status === 412 ? new Error("A key with this name already exists.") : error;
    }
    made(id, type);
  };
  const changed = () => name.changed() || value.changed() || ttl.changed();
  into.replaceChildren(h("h2", {}, "New key"),
    editor(changed, () => attempt({ into, state }, create), name.element, field("Type", types), value.element, ttl.element), state);
  name.element.querySelector("textarea")?.focus();
}
