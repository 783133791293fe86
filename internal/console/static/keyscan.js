// One scan of a database: the keys loaded so far, and the position to continue from.

import { lines, queryOf, Refused, send } from "./api.js";
import { fromText, toBytes } from "./keyname.js";
import { Folder } from "./keytree.js";

/** @typedef {import("./keytree.js").Leaf} Leaf */

// Limits that keep the browser tab from running out of memory.
const maxKeys = 1_000_000, maxNameBytes = 128 << 20;

export class KeyScan {
  /** @type {Map<string, Leaf>} */
  #leaves = new Map();
  #nameBytes = 0;
  #page = "";
  #measuring = false;

  /** @param {string} database @param {string} glob a byte string; "" matches every key @param {string} type "" matches every type */
  constructor(database, glob, type) {
    this.database = database;
    this.glob = glob;
    this.type = type;
    this.root = new Folder();
    this.complete = false;
    this.sizesDenied = false; // the user may not run MEMORY USAGE
  }

  /** Whether the limits prevent loading more keys. */
  get full() { return this.root.count >= maxKeys || this.#nameBytes >= maxNameBytes; }

  /**
   * Loads more keys. Each request is limited in time, so a pattern that matches few keys shows its results as it finds them,
   * and an aborted load can be continued.
   * @param {number} wanted
   * @param {AbortSignal} signal
   * @param {() => void} progress called after each response
   */
  async load(wanted, signal, progress) {
    const goal = Math.min(maxKeys, this.root.count + wanted);
    while (!this.complete && !this.full && this.root.count < goal) {
      const limit = String(Math.min(20_000, goal - this.root.count));
      const match = this.glob && toBytes(this.glob);
      const query = queryOf({ db: this.database, match, type: this.type, limit, within: "500ms", page: this.#page });
      const found = await lines(`v1/keys${query}`, signal);
      signal.throwIfAborted();
      this.#page = found.at(-1)?.page ?? "";
      this.complete = this.#page === "";
      for (const item of found) {
        if (item.page) continue;
        const name = item.keyBase64 ? atob(item.keyBase64) : fromText(item.key ?? "");
        this.put(name, item.type ?? "string", item.expires);
      }
      progress();
    }
  }

  /** @param {string} name */
  get(name) { return this.#leaves.get(name); }

  /** Adds a key or updates it. @param {string} name @param {string} type @param {string | null} [expires] */
  put(name, type, expires) {
    let leaf = this.#leaves.get(name);
    if (!leaf) {
      this.#leaves.set(name, leaf = { name, type, expires: 0, size: undefined, order: undefined });
      this.#nameBytes += name.length;
      this.root.add(leaf);
    }
    leaf.type = type;
    leaf.expires = expires ? Date.parse(expires) : 0;
    leaf.size = undefined;
    return leaf;
  }

  /** @param {string} name */
  remove(name) {
    const leaf = this.#leaves.get(name);
    if (!leaf) return;
    this.#leaves.delete(name);
    this.#nameBytes -= name.length;
    this.root.remove(leaf);
  }

  /** Fetches one batch of the sizes that these keys lack, and reports whether it did. @param {Leaf[]} leaves */
  async measure(leaves) {
    if (this.#measuring || this.sizesDenied) return false;
    let room = 1 << 20;
    const batch = leaves.filter((leaf) => leaf.size === undefined && (room -= leaf.name.length) >= 0).slice(0, 1000);
    if (batch.length === 0) return false;
    this.#measuring = true;
    for (const leaf of batch) leaf.size = null;
    try {
      const keysBase64 = batch.map((leaf) => btoa(leaf.name));
      /** @type {{bytes: (number | null)[]}} */
      const { bytes } = await send("POST", `v1/memory-usage${queryOf({ db: this.database })}`, { keysBase64 });
      batch.forEach((leaf, i) => {
        if (leaf.size === null) leaf.size = bytes[i]; // otherwise the key was updated during the request
      });
    } catch (error) {
      this.sizesDenied = error instanceof Refused && error.status === 403;
    }
    this.#measuring = false;
    return true;
  }
}
