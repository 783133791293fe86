// The inputs of the key editors. Each returns exactly what it was given or what the user entered, or throws an error that says why it cannot.

import { h } from "./dom.js";
import { crlf, equal, hex, indent, indented, jsonTokens, text } from "./value.js";

/**
 * @template T
 * @typedef {object} Input
 * @property {HTMLElement} element
 * @property {() => boolean} changed
 * @property {() => T} read
 */

/** @typedef {import("./value.js").View} View */

/** A TTL in milliseconds, or what to do with the current one. @typedef {number | "keep" | "never"} TTL */

const verbatim = { spellcheck: "false", autocapitalize: "none", autocorrect: "off", autocomplete: "off" };

/**
 * An input for any bytes.
 * @param {string} id
 * @param {string} title
 * @param {Uint8Array} initial
 * @param {number} rows 1 for a name, in which Enter submits the form and Shift+Enter breaks the line
 * @returns {Input<Uint8Array>}
 */
export function bytesInput(id, title, initial, rows) {
  const views = rows === 1 ? [text, hex] : indented.holds(initial) ? [text, crlf, indented, hex] : [text, crlf, hex];
  const area = h("textarea", { id, rows, ...verbatim }), note = h("p", { class: "hint", role: "status" });
  const buttons = views.map((other) => h("button", { type: "button", onclick: () => choose(other) }, other.name));
  let view = text, given = initial;
  const read = () => view.read ? view.read(area.value) : given;
  const grow = () => {
    if (rows === 1) area.rows = Math.min(area.value.split("\n").length, 5); // so that a line break does not go unnoticed
  };

  /** @param {Uint8Array} value @param {View} [chosen] */
  const show = (value, chosen = views.find((v) => v.read && v.holds(value)) ?? hex) => {
    view = chosen;
    given = value;
    area.value = view.write(value);
    area.readOnly = !view.read;
    note.className = "hint";
    note.textContent = view.read ? "" : "This view is formatted for reading. Edit the value as text.";
    buttons.forEach((button, i) => button.setAttribute("aria-pressed", String(views[i] === view)));
    grow();
  };

  /** @param {View} other */
  const choose = (other) => {
    try {
      const value = read();
      if (!other.holds(value)) throw new Error(`The ${other.name} view cannot show these bytes without changing them.`);
      show(value, other);
    } catch (error) {
      note.className = "problem";
      note.textContent = /** @type {Error} */ (error).message;
    }
  };

  // A textarea turns every carriage return into a line feed. That is right only for lines that are pasted between others.
  area.addEventListener("paste", (event) => {
    const pasted = event.clipboardData?.getData("text/plain") ?? "";
    const before = area.value.slice(0, area.selectionStart), after = area.value.slice(area.selectionEnd);
    const joinsLines = (before + after).includes("\n") && !/\r(?!\n)/.test(pasted);
    if ((view !== text && view !== crlf) || !pasted.includes("\r") || joinsLines) return;
    event.preventDefault();
    const around = (/** @type {string} */ part) => view === crlf ? part.replaceAll("\n", "\r\n") : part;
    show(new TextEncoder().encode(around(before) + pasted + around(after)));
  });
  area.addEventListener("input", grow);
  area.addEventListener("keydown", (event) => {
    if (rows > 1 || event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    area.form?.requestSubmit();
  });
  show(initial);

  const changed = () => {
    try {
      return !equal(read(), initial);
    } catch { // what does not parse has been edited
      return true;
    }
  };
  const choice = h("div", { class: "choice", role: "group", "aria-label": `Format of ${title}` }, ...buttons);
  return { element: h("div", { class: "input" }, h("div", { class: "row" }, h("label", { for: id }, title), choice), area, note), changed, read };
}

/**
 * An input for a JSON document. Only the node parses the text, so numbers keep their digits.
 * @param {string} initial
 * @returns {Input<string>}
 */
export function documentInput(initial) {
  const area = h("textarea", { id: "value", "aria-label": "Document", rows: 14, ...verbatim }, indent(initial));
  const read = () => {
    const name = repeatedMember(area.value);
    if (name) throw new Error(`An object has the member ${name} twice, but can hold only one. Remove or rename the other.`);
    return area.value;
  };
  return { element: area, changed: () => area.value !== area.defaultValue, read };
}

/** Returns a name that one object of a document has twice, as it is written there. @param {string} json */
function repeatedMember(json) {
  try {
    JSON.parse(json);
  } catch { // the node says what is wrong
    return undefined;
  }
  /** @type {Set<string>[]} the names in each open object */
  const objects = [];
  let previous = "";
  for (const token of jsonTokens(json)) {
    if (token === "{") objects.push(new Set());
    if (token === "}") objects.pop();
    if (token === ":") {
      const names = objects[objects.length - 1], name = JSON.parse(previous);
      if (names.has(name)) return previous;
      names.add(name);
    }
    previous = token;
  }
  return undefined;
}

/**
 * An input for the score of a sorted set member.
 * @param {string} initial
 * @returns {Input<string>}
 */
export function scoreInput(initial) {
  const input = h("input", { id: "score", value: initial, ...verbatim });
  return {
    element: h("div", { class: "row" }, h("label", { for: "score" }, "Score"), input),
    changed: () => input.value !== initial,
    read: () => checkScore(input.value.trim()),
  };
}

/** Returns a score, unless storing it would change its digits. @param {string} typed */
function checkScore(typed) {
  if (/^[+-]?inf$/i.test(typed)) return typed;
  if (!/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(typed)) throw new Error("Enter a score: a number, inf or -inf.");
  const significant = (/** @type {string} */ number) => number.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
  const stored = Number(typed), digits = significant(typed);
  const spellings = [String(stored), stored.toPrecision(Math.min(Math.max(digits.length, 1), 100))];
  if (!spellings.some((spelling) => significant(spelling) === digits)) {
    throw new Error(`A score is a 64-bit floating-point number, so ${typed} would become ${stored}. Enter a number that fits.`);
  }
  return typed;
}

/**
 * An input for a TTL.
 * @param {string} id
 * @param {string} title
 * @param {boolean} expires whether there is a TTL now
 * @returns {Input<TTL>}
 */
export function ttlInput(id, title, expires) {
  const input = h("input", { id, size: 8, placeholder: expires ? "keep" : "never", ...verbatim });
  return {
    element: h("div", { class: "row" }, h("label", { for: id }, title), input, h("span", { class: "hint" }, "for example 90s, 12h, 7d or never")),
    changed: () => input.value.trim() !== "",
    read: () => parseTTL(input.value.trim().toLowerCase()),
  };
}

/** @type {Record<string, number>} */
const unitMillis = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Parses seconds, or a duration such as "1h30m" or "5 min". @param {string} typed @returns {TTL} */
function parseTTL(typed) {
  if (typed === "" || typed === "keep") return "keep";
  if (typed === "never") return "never";
  let millis = 0;
  const rest = (/^[\d.]+$/.test(typed) ? `${typed}s` : typed).replace(/(\d+(?:\.\d+)?) *(ms|min|[smhd]) */g, (_, number, unit) => {
    millis += Number(number) * unitMillis[unit];
    return "";
  });
  if (rest !== "" || millis < 1) throw new Error(`Invalid TTL "${typed}": enter a duration such as 90s, 1h30m or 7d, or never.`);
  return Math.round(millis);
}
