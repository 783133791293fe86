// What the views of all types of keys share: the heading, the form with its one Save button, and the outcome of a change.

import { ask, inPath, queryOf, Refused } from "./api.js";
import { h, sureButton } from "./dom.js";
import { remaining } from "./format.js";
import { ttlInput } from "./inputs.js";
import { label, toBytes } from "./keyname.js";
import { protect } from "./unsaved.js";

/** @typedef {import("./inputs.js").TTL} TTL */
/** @typedef {{bytes: Uint8Array, name: string, database: string}} Key */

/**
 * The page that contains the view.
 * @typedef {object} Host
 * @property {AbortSignal} signal
 * @property {string | Node} notice the result of the last change
 * @property {(type: string, expires?: string | null) => void} loaded called with the key's current type and expiry time
 * @property {() => void} gone called if the key no longer exists
 * @property {(notice?: string | Node) => void} reload
 */

/**
 * Where a key is shown.
 * @typedef {object} Pane
 * @property {HTMLElement} into
 * @property {HTMLElement} state shows progress and errors
 * @property {Key} key
 * @property {Host} host
 */

/**
 * The part of a form that edits a key's value, or one of its elements.
 * @typedef {object} Content
 * @property {HTMLElement} element
 * @property {() => boolean} changed whether there is input to lose
 * @property {() => boolean} [isPending] whether there is something to write, if that differs from changed
 * @property {(ttl: string, overwrite: boolean) => Promise<unknown>} write ttl is a duration for the API, or "" to keep the current one
 */

export const mostShown = 1 << 20; // the bytes of the largest value that can be edited

/** A change was not made, because the key is no longer as the user saw it. */
export class Conflict extends Error {
  /** @param {string} message @param {boolean} mayOverwrite */
  constructor(message, mayOverwrite) {
    super(message);
    this.mayOverwrite = mayOverwrite;
  }
}

/** @param {string} database @param {string} name a byte string @returns {Key} */
export const keyOf = (database, name) => ({ bytes: toBytes(name), name: label(name, 1000), database });

/** @param {string | null} [expires] */
export const expiry = (expires) => expires ? `expires in ${remaining(Date.parse(expires))}` : "no TTL";

/** Formats a TTL for a write of the API. @param {TTL} ttl */
export const duration = (ttl) => typeof ttl === "number" ? `${ttl}ms` : "";

/**
 * Returns the API path of a key.
 * @param {"keys" | "elements" | "documents"} kind
 * @param {Key} key
 * @param {Record<string, string | Uint8Array>} [parameters]
 */
export function at(kind, key, parameters = {}) {
  const unclear = /^\.{0,2}$/.test(key.name); // browsers remove these path segments
  const query = queryOf({ db: key.database, ...parameters });
  return unclear ? `v1/${kind}/?key=${key.name}${query.replace("?", "&")}` : `v1/${kind}/${inPath(key.bytes)}${query}`;
}

/**
 * The heading of a value: the key's name, its metadata and a delete button.
 * @param {Pane} pane
 * @param {string[]} facts
 */
export function head(pane, facts) {
  const { into, key, host } = pane;
  const remove = sureButton("Delete", "Delete this key?", key.name, () => attempt(pane, async () => {
    await ask(at("keys", key), { method: "DELETE" });
    into.replaceChildren(h("p", { class: "hint", role: "status" }, "Key deleted."));
    host.gone();
  }));
  return [h("div", { class: "row" }, h("h2", { class: "key" }, key.name), remove), h("p", { class: "facts" }, facts.filter(Boolean).join(" · "))];
}

/**
 * A form with one Save button. Leaving it with unsaved input needs a confirmation.
 * @param {() => boolean} changed
 * @param {() => void} save
 * @param {...import("./dom.js").Child} children
 */
export function editor(changed, save, ...children) {
  const form = h("form", {
    class: "editor",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      save();
    },
  }, ...children, h("button", { class: "main" }, "Save"));
  protect(form, changed);
  return form;
}

/**
 * The form of an existing key. It writes only what the user changed, so a new TTL does not conflict with other clients' writes.
 * @param {Pane} pane
 * @param {boolean} expires
 * @param {Content} [content]
 */
export function keyEditor(pane, expires, content) {
  const { key, host, state } = pane, input = ttlInput("ttl", "TTL", expires);
  const setTTL = (/** @type {string} */ ttl) => ask(at("keys", key, { ttl }), { method: "POST" });
  const save = async (/** @type {boolean} */ overwrite) => {
    const ttl = input.read();
    if (content && (content.isPending ?? content.changed)()) {
      await content.write(duration(ttl), overwrite);
      try {
        if (ttl === "never") await setTTL(ttl);
      } catch (error) {
        host.reload(h("span", { class: "problem" }, `The value was saved, but its TTL was not removed: ${/** @type {Error} */ (error).message}`));
        return;
      }
    } else if (ttl === "keep") {
      state.textContent = "There are no changes to save.";
      return;
    } else await setTTL(duration(ttl) || "never");
    host.reload("Saved.");
  };
  const form = editor(() => input.changed() || Boolean(content?.changed()), () => attempt(pane, save), content?.element, input.element);
  form.addEventListener("input", () => {
    if (state.className === "hint") state.textContent = ""; // "Saved." is no longer true
  });
  return form;
}

/**
 * Runs a change and shows any error. The user's input is preserved. Meanwhile the pane takes no input, which the change would miss.
 * @param {{into: HTMLElement, state: HTMLElement, host?: Host}} pane
 * @param {(overwrite: boolean) => Promise<void>} change
 * @param {boolean} [overwrite] whether the user has chosen to replace another client's change
 */
export async function attempt(pane, change, overwrite = false) {
  const { into, state, host } = pane, focused = document.activeElement;
  if (into.inert) return;
  state.className = "hint";
  state.textContent = "Saving…";
  into.inert = true;
  try {
    await change(overwrite).finally(() => {
      into.inert = false;
      if (focused instanceof HTMLElement && into.contains(focused)) focused.focus({ preventScroll: true });
    });
  } catch (caught) {
    const error = explained(/** @type {Error} */ (caught));
    state.className = "problem";
    state.textContent = error.message;
    if (!(error instanceof Conflict) || !host) return;
    state.append(" ", h("button", { type: "button", onclick: () => host.reload() }, "Discard and reload"));
    if (error.mayOverwrite) state.append(" ", h("button", { type: "button", onclick: () => attempt(pane, change, true) }, "Overwrite"));
  }
}

/** Says in the user's terms why the node refused a change. @param {Error} error */
function explained(error) {
  if (!(error instanceof Refused)) return error;
  if (error.reason === "KEY_NOT_FOUND" || (error.reason === "CONDITION_NOT_MET" && !error.etag)) {
    return new Conflict("Not saved: this key no longer exists. It has expired or was deleted.", false);
  }
  if (error.status !== 412) return error;
  return new Conflict("Not saved: another client modified this key after you opened it.", error.reason === "CONDITION_NOT_MET");
}
