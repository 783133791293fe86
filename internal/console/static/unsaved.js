// Protects input that has not been saved.

import { confirmed } from "./dom.js";

/** @type {WeakMap<HTMLFormElement, () => boolean>} whether each protected form has been changed */
const drafts = new WeakMap();

/** Protects a form for as long as it is on the page. @param {HTMLFormElement} form @param {() => boolean} changed */
export function protect(form, changed) {
  drafts.set(form, changed);
}

export const hasUnsaved = () => [...document.forms].some((form) => drafts.get(form)?.());

/** Asks before unsaved input is lost, and resolves to whether the caller may replace the editor. */
export const mayDiscard = async () => !hasUnsaved() || confirmed("Discard your changes?", "They have not been saved.", "Discard");

addEventListener("beforeunload", (event) => {
  if (hasUnsaved()) event.preventDefault();
});
