// The loaded keys as a tree, split at ":". A folder groups and sorts its keys only when it is expanded, so that the cost
// of a large keyspace depends on what is visible.

/**
 * @typedef {object} Leaf
 * @property {string} name the full key name, as a byte string
 * @property {string} type
 * @property {number} expires Unix milliseconds, or 0 if the key has no TTL
 * @property {number | null} [size] memory usage in bytes; undefined until requested, null if unavailable
 * @property {string} [order] the sort key within its folder
 */

const maxDepth = 12; // colons after this many stay in the key's label
const firstRows = 100;

/** Ignores case and orders numbers by value, so that user:9 precedes user:10. @param {string} segment */
const sortKey = (segment) =>
  segment.toLowerCase().replace(/\d+/g, (digits) => `0${String.fromCharCode(Math.min(digits.length, 255))}${digits}`);

/** Sorts folders before keys. @param {Folder | Leaf} a @param {Folder | Leaf} b */
function compare(a, b) {
  const x = a.order ?? "", y = b.order ?? "";
  return x < y ? -1 : x > y ? 1 : a.name < b.name ? -1 : 1;
}

export class Folder {
  /**
   * @param {string} name the prefix of its keys, including the final colon
   * @param {number} depth
   * @param {string} order the sort key within its parent
   */
  constructor(name = "", depth = 0, order = "") {
    this.name = name;
    this.depth = depth;
    this.order = order;
    this.count = 0; // keys at all levels below
    this.rows = firstRows; // how many children are displayed
    /** @type {boolean | undefined} undefined until the user expands or collapses the folder */
    this.expanded = undefined;
    /** @type {Leaf[]} keys that children() has not grouped yet */
    this.pending = [];
    /** @type {{sorted: (Folder | Leaf)[], folders: Map<string, Folder>} | undefined} */
    this.grouped = undefined;
  }

  /** @param {Leaf} leaf */
  add(leaf) {
    this.count++;
    this.pending.push(leaf);
  }

  /** Returns the subfolders and keys, sorted. */
  children() {
    this.grouped ??= { sorted: [], folders: new Map() };
    const { sorted, folders } = this.grouped;
    const before = sorted.length;
    for (const leaf of this.pending) {
      const prefix = this.#prefixOf(leaf);
      if (prefix === "") {
        leaf.order = "1" + sortKey(leaf.name.slice(this.name.length));
        sorted.push(leaf);
        continue;
      }
      let folder = folders.get(prefix);
      if (!folder) {
        folders.set(prefix, folder = new Folder(prefix, this.depth + 1, "0" + sortKey(prefix.slice(this.name.length))));
        sorted.push(folder);
      }
      folder.add(leaf);
    }
    this.pending = [];
    if (sorted.length > before) sorted.sort(compare);
    return sorted;
  }

  /** Removes a key, and any folder that it leaves empty. @param {Leaf} leaf */
  remove(leaf) {
    const children = this.children(), folder = this.#folderOf(leaf);
    this.count--;
    folder?.remove(leaf);
    if (folder?.count) return;
    children.splice(children.indexOf(folder ?? leaf), 1);
    if (folder) this.grouped?.folders.delete(folder.name);
  }

  /** Expands the folders that contain a key. @param {Leaf} leaf */
  reveal(leaf) {
    this.expanded = true;
    this.children();
    this.#folderOf(leaf)?.reveal(leaf);
  }

  /** The name of the subfolder for a key, or "" if the key belongs directly in this folder. @param {Leaf} leaf */
  #prefixOf(leaf) {
    return this.depth < maxDepth ? leaf.name.slice(0, leaf.name.indexOf(":", this.name.length) + 1) : "";
  }

  /** @param {Leaf} leaf @returns {Folder | undefined} */
  #folderOf(leaf) { return this.grouped?.folders.get(this.#prefixOf(leaf)); }
}
