// Values are bytes. They are edited as text or hex, and can be displayed as JSON.

/**
 * @typedef {object} View
 * @property {string} name
 * @property {(value: Uint8Array) => boolean} holds whether the view can show a value; read then returns it unchanged from a textarea
 * @property {(value: Uint8Array) => string} write
 * @property {(text: string) => Uint8Array} [read] absent if the view is not for editing
 */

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

/** @param {Uint8Array} a @param {Uint8Array} b */
export const equal = (a, b) => a.length === b.length && a.every((byte, i) => byte === b[i]);

/** Reports whether a value is text without something that a view would lose. @param {Uint8Array} value @param {RegExp} lost */
const isTextWithout = (value, lost) => !lost.test(textOf(value) ?? "\0");

/** @type {View} */
export const text = {
  name: "Text",
  holds: (value) => isTextWithout(value, /[\0\r]/),
  write: (value) => textOf(value) ?? "",
  read: (typed) => utf8.encode(typed),
};

/** Text whose lines end in a carriage return and a line feed. @type {View} */
export const crlf = {
  name: "Text (CRLF)",
  holds: (value) => isTextWithout(value, /\0|\r(?!\n)|(?<!\r)\n/),
  write: (value) => text.write(value).replaceAll("\r\n", "\n"),
  read: (typed) => utf8.encode(typed.replaceAll("\n", "\r\n")),
};

/** Not for editing, because its white space is not the value's. @type {View} */
export const indented = {
  name: "JSON",
  holds: (value) => {
    try {
      return typeof JSON.parse(text.write(value)) === "object";
    } catch {
      return false;
    }
  },
  write: (value) => indent(text.write(value)),
};

/** Splits valid JSON into tokens. An empty object or array is one token. @param {string} json */
export const jsonTokens = (json) => json.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s[\]{},:"]+/g) ?? [];

/** Indents JSON without parsing its numbers, which may exceed JavaScript's precision. @param {string} json */
export function indent(json) {
  let out = "", deep = 0;
  for (const token of jsonTokens(json)) {
    if (token === "}" || token === "]") out += "\n" + "  ".repeat(--deep);
    out += token.length > 1 && /^[[{]/.test(token) ? token[0] + token[token.length - 1] : token;
    if (token === "{" || token === "[") out += "\n" + "  ".repeat(++deep);
    else if (token === ",") out += "\n" + "  ".repeat(deep);
    else if (token === ":") out += " ";
  }
  return out;
}

/** @type {View} */
export const hex = {
  name: "Hex",
  holds: () => true,
  write: (value) => Array.from(value, (b, i) => b.toString(16).padStart(2, "0") + (i % 16 === 15 ? "\n" : " ")).join("").trim(),
  read: (typed) => {
    const digits = typed.replace(/\s/g, "");
    if (!/^([0-9a-fA-F]{2})*$/.test(digits)) throw new Error("Invalid hex: enter two digits per byte, such as 6f 6b.");
    return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  },
};
