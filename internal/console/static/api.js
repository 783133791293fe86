// Requests to the node. An HttpOnly session cookie identifies the user.

const root = "/console/api/";

/** An error response. */
export class Refused extends Error {
  /** @param {number} status @param {string} message @param {string} [etag] the key's current version @param {string} [reason] */
  constructor(status, message, etag, reason) {
    super(message);
    this.status = status;
    this.etag = etag;
    this.reason = reason;
  }
}

let skew = 0;

/** The time on the node's clock in Unix milliseconds, even if the browser's is wrong. */
export const nodeTime = () => Date.now() + skew;

/** Callbacks for when a login is required and when it has succeeded. */
export const login = { needed: () => {}, done: () => {} };

/**
 * @param {string} path relative to the console's API, such as "v1/keys"
 * @param {RequestInit} [options]
 */
export async function ask(path, options = {}) {
  let response;
  try {
    response = await fetch(root + path, { credentials: "same-origin", cache: "no-store", ...options });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    throw new Refused(0, "Cannot reach this node. Try again, or open the console on another node.");
  }
  const ahead = Date.parse(response.headers.get("Date") ?? "") - Date.now();
  skew = Math.abs(ahead) > 2000 ? ahead : 0; // the header has whole seconds
  if (response.ok) return response;
  const text = await response.text();
  let message = text.trim(), etag, reason;
  try {
    ({ message, etag, reason } = JSON.parse(text));
  } catch { /* the error is plain text */ }
  const [, user, right] = response.status === 403 && message?.match(/^User (.*) has no permissions to run the '(.*)' command$/) || [];
  if (right) message = `Permission denied for user ${user}. An administrator can grant access with the rule +${right}.`;
  if (response.status === 401 && path !== "session") login.needed();
  throw new Refused(response.status, message || `The node returned HTTP status ${response.status}.`, etag, reason);
}

/** @param {string} path @param {AbortSignal} [signal] @returns {Promise<any>} */
export const json = async (path, signal) => (await ask(path, { signal })).json();

/**
 * Sends a JSON request and returns the parsed response.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @param {Record<string, string>} [headers]
 * @returns {Promise<any>}
 */
export const send = async (method, path, body, headers) =>
  (await ask(path, { method, headers: { "Content-Type": "application/json", ...headers }, body: body && JSON.stringify(body) })).json();

/**
 * Fetches a response that has one JSON object per line.
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @returns {Promise<import("./types.js").Listed[]>}
 */
export async function lines(path, signal) {
  const text = await (await ask(path, { signal })).text();
  return text.split("\n").filter((line) => line !== "").map((line) => JSON.parse(line));
}

/** @param {string} base64 */
export const fromBase64 = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));

/** @param {Uint8Array} bytes */
export const toBase64 = (bytes) => btoa(Array.from(bytes, (b) => String.fromCharCode(b)).join(""));

/**
 * Percent-encodes bytes for a URL.
 * @param {Uint8Array} key
 */
export const inPath = (key) => Array.from(key, (b) => {
  const c = String.fromCharCode(b);
  return /[A-Za-z0-9_~:-]/.test(c) ? c : "%" + b.toString(16).padStart(2, "0");
}).join("");

/** Builds a query string, omitting empty values and database 0. @param {Record<string, string | Uint8Array>} parameters */
export function queryOf(parameters) {
  const given = Object.entries(parameters).filter(([name, value]) => value !== "" && !(name === "db" && value === "0"));
  return given.length > 0 ? `?${given.map(([name, value]) => `${name}=${typeof value === "string" ? encodeURIComponent(value) : inPath(value)}`).join("&")}` : "";
}
