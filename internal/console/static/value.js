// Values are bytes. They are displayed and edited as text, JSON or hex.

/** @typedef {{name: string, write: (value: Uint8Array) => string, read: (text: string) => Uint8Array}} View */

const utf8 = new TextEncoder();

/** Decodes UTF-8, or returns undefined if it is invalid. @param {Uint8Array} value */
function textOf(value) {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(value);
  } catch {
    return undefined;
  }
}

/** Formats bytes on one line, with \x00 escapes unless they are printable text. @param {Uint8Array} value */
export function shown(value) {
  const text = textOf(value);
  return text !== undefined && !/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(text) ? text
    : Array.from(value, (b) => b >= 32 && b < 127 && b !== 92 ? String.fromCharCode(b) : `\\x${b.toString(16).padStart(2, "0")}`).join("");
}

/** @type {View} */
const text = { name: "Text", write: (value) => textOf(value) ?? "", read: (typed) => utf8.encode(typed) };

/** @type {View} */
const indented = {
  name: "JSON",
  write: (value) => indent(textOf(value) ?? ""),
  read: (typed) => {
    try {
      JSON.parse(typed);
    } catch (error) {
      throw new Error(`Invalid JSON: ${/** @type {Error} */ (error).message}. Correct it, or edit the value in the Text view.`);
    }
    return utf8.encode(typed);
  },
};

/** Indents JSON without parsing its numbers, which may exceed JavaScript's precision. @param {string} json */
export function indent(json) {
  let out = "", deep = 0;
  for (const [token] of json.matchAll(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:"]+/g)) {
    if (token === "}" || token === "]") out += "\n" + "  ".repeat(--deep);
    out += token.length > 1 && /^[[{]/.test(token) ? token[0] + token[token.length - 1] : token;
    if (token === "{" || token === "[") out += "\n" + "  ".repeat(++deep);
    else if (token === ",") out += "\n" + "  ".repeat(deep);
    else if (token === ":") out += " ";
  }
  return out;
}

/** @type {View} */
const hex = {
  name: "Hex",
  write: (value) => Array.from(value, (b, i) => b.toString(16).padStart(2, "0") + (i % 16 === 15 ? "\n" : " ")).join("").trim(),
  read: (typed) => {
    const digits = typed.replace(/\s/g, "");
    if (!/^([0-9a-fA-F]{2})*$/.test(digits)) throw new Error("Invalid hex: enter two digits per byte, such as 6f 6b.");
    return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  },
};

/** The views that can represent a value, the default first. @param {Uint8Array} value */
export function views(value) {
  const typed = textOf(value);
  // A textarea would lose these characters.
  if (typed === undefined || /[\0\r]/.test(typed)) return [hex];
  try {
    if (/^\s*[[{]/.test(typed)) {
      JSON.parse(typed);
      return [indented, text, hex];
    }
  } catch { /* not JSON after all */ }
  return [text, hex];
}

/** Parses the editor's text. An unedited value keeps its exact bytes. @param {View} view @param {string} typed @param {Uint8Array} before */
export const parse = (view, typed, before) => typed === view.write(before) ? before : view.read(typed);
