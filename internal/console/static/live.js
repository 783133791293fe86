// Helpers for content that is polled.

import { Refused } from "./api.js";
import { h } from "./dom.js";
import { plural } from "./format.js";

/**
 * Calls load periodically, and shows its errors.
 * @param {AbortSignal} signal
 * @param {HTMLElement} state
 * @param {() => Promise<string>} load returns the status text
 * @param {number} [every] milliseconds
 */
export async function keep(signal, state, load, every = 5000) {
  try {
    const text = await load();
    if (state.textContent !== text) state.textContent = text; // otherwise screen readers repeat it
  } catch (error) {
    if (signal.aborted) return;
    state.textContent = /** @type {Error} */ (error).message;
    if (error instanceof Refused && error.status === 403) return; // retrying cannot help
  }
  if (!signal.aborted) setTimeout(() => signal.aborted || keep(signal, state, load, every), every);
}

/** @param {string[]} silent */
export const missing = (silent) => silent.length === 0 ? "" : `Excludes ${plural(silent.length, "unreachable node")}: ${silent.join(", ")}.`;

/**
 * A scrollable table.
 * @param {string} name
 * @param {string[]} titles
 * @param {HTMLElement} body
 * @param {string} [look] "cards" shows rows as cards on narrow screens, labeled with each cell's data-title
 */
export const table = (name, titles, body, look) => h("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": name },
  h("table", { class: look }, h("thead", {}, h("tr", {}, ...titles.map((title) => title ? h("th", { scope: "col" }, title) : h("td")))), body));
