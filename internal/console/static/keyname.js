// Key names are arbitrary bytes. The key browser holds each as a byte string (one character per byte), which is compact
// and can be compared, sliced and used as a Map key.

import { shown } from "./value.js";

/** @param {string} name a byte string */
export const toBytes = (name) => Uint8Array.from(name, (c) => c.charCodeAt(0));

/** Converts bytes to a byte string. @param {Uint8Array} bytes */
export const fromBytes = (bytes) => Array.from(bytes, (b) => String.fromCharCode(b)).join("");

/** Encodes text as a UTF-8 byte string. @param {string} text */
export const fromText = (text) => /^[\0-\x7f]*$/.test(text) ? text : fromBytes(new TextEncoder().encode(text));

/** Formats a byte string for display, truncated to about limit characters. @param {string} name @param {number} limit */
export function label(name, limit) {
  let end = Math.min(name.length, limit);
  while (end < Math.min(name.length, limit + 3) && (name.charCodeAt(end) & 0xc0) === 0x80) end++; // do not split a UTF-8 sequence
  return shown(toBytes(name.slice(0, end))) + (end < name.length ? "…" : "");
}

/** Returns the text of a pattern that matches all keys with a prefix. @param {string} prefix a byte string */
export function prefixPattern(prefix) {
  const bytes = toBytes(prefix), text = shown(bytes), special = /[\\*?[\]]/g;
  if (fromText(text) === prefix) return text.replace(special, "\\$&") + "*";
  return prefix.replace(special, "\\$&").replace(/[^ -~]/g, (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`) + "*";
}

/**
 * Parses the text of the pattern field. It is a Redis glob pattern in which \xNN stands for a byte. Text without wildcards
 * is a prefix.
 * @param {string} text
 * @returns {{glob: string, literal?: string}} byte strings; literal is set if the text has no wildcards
 */
export function parsePattern(text) {
  let glob = "", literal = "", wild = false;
  for (const [token, hex, escaped] of fromText(text).matchAll(/\\x([0-9a-fA-F]{2})|\\(.)|./gs)) {
    const c = hex ? String.fromCharCode(parseInt(hex, 16)) : escaped ?? token;
    const needsEscape = c === "\\" || token.length > 1 && "*?[]^-".includes(c);
    glob += needsEscape ? "\\" + c : c;
    literal += c;
    wild ||= token.length === 1 && "*?[".includes(c);
  }
  return wild ? { glob } : { glob: glob && glob + "*", literal };
}
