// Displays the key tree as an ARIA tree grid with type, size and TTL columns.

import { h } from "./dom.js";
import { bytes, count, plural, remaining, typeName } from "./format.js";
import { label } from "./keyname.js";
import { Folder } from "./keytree.js";

/** @typedef {import("./keytree.js").Leaf} Leaf */

/**
 * A visible row: a folder, a key or, without an entry, the row that shows more children of parent.
 * @typedef {{entry?: Folder | Leaf, parent: Folder, element: HTMLTableRowElement}} Row
 */

const moreRows = 500;

/** Sets an element's text without touching the DOM if it is unchanged. @param {Element} element @param {string} text */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

export class KeyGrid {
  /** @type {Row[]} */
  #rows = [];
  /** @type {Row | undefined} the only row in the tab order */
  #active;
  #body = h("tbody");
  #on;

  /** @param {{open: (leaf: Leaf) => void, filter: (folder: Folder) => void, change: () => void}} on change calls show */
  constructor(on) {
    this.#on = on;
    this.element = h("div", { class: "keys" }, h("table", {
      role: "treegrid", "aria-label": "Keys", onkeydown: (/** @type {KeyboardEvent} */ event) => this.#key(event),
    }, h("thead", {}, h("tr", {}, ...["Key", "Type", "Size", "TTL"].map((title) => h("th", { scope: "col" }, title)))), this.#body));
  }

  /** The keys that have a row. */
  leaves() { return this.#rows.flatMap(({ entry }) => entry && !(entry instanceof Folder) ? [entry] : []); }

  focus() { this.#active?.element.focus(); }

  /**
   * Updates the rows. Existing elements are reused, so focus and clicks survive updates during a scan.
   * @param {Folder} root
   * @param {boolean} complete whether the counts are final
   * @param {string} [selected] the name of the open key
   */
  show(root, complete, selected) {
    const focused = this.#body.contains(document.activeElement), position = this.#active ? this.#rows.indexOf(this.#active) : 0;
    const entries = new Map(this.#rows.map((row) => [row.entry, row]));
    const footers = new Map(this.#rows.filter((row) => !row.entry).map((row) => [row.parent, row]));
    /** @type {Row[]} */
    const rows = [];
    const visit = (/** @type {Folder} */ parent) => {
      const children = parent.children();
      for (const entry of children.slice(0, parent.rows)) {
        const row = entries.get(entry) ?? this.#row(parent, entry), { cells } = row.element;
        rows.push(row);
        if (entry instanceof Folder) {
          const expanded = entry.expanded ?? children.length === 1;
          row.element.setAttribute("aria-expanded", String(expanded));
          setText(cells[1], complete ? plural(entry.count, "key") : `${count(entry.count)}+ keys`);
          if (expanded) visit(entry);
        } else {
          row.element.setAttribute("aria-selected", String(entry.name === selected));
          setText(cells[1], typeName(entry.type));
          setText(cells[2], typeof entry.size === "number" ? bytes(entry.size) : "–");
        }
      }
      if (children.length > parent.rows) {
        const row = footers.get(parent) ?? this.#row(parent);
        setText(row.element.cells[0], `Show more (${count(children.length - parent.rows)} hidden)`);
        rows.push(row);
      }
    };
    visit(root);

    const kept = new Set(rows);
    for (const row of this.#rows) if (!kept.has(row)) row.element.remove();
    let next = this.#body.firstChild;
    for (const { element } of rows) {
      if (element === next) next = next.nextSibling;
      else this.#body.insertBefore(element, next);
    }
    this.#rows = rows;
    this.element.hidden = rows.length === 0;
    if (!this.#active || !kept.has(this.#active)) {
      this.#activate(rows[Math.min(position, rows.length - 1)]);
      if (focused) this.focus();
    }
    this.tick();
  }

  /** Updates the TTL column. */
  tick() {
    for (const { entry, element } of this.#rows) {
      if (!entry || entry instanceof Folder) continue;
      setText(element.cells[3], entry.expires === 0 ? "none" : entry.expires < Date.now() ? "expired" : remaining(entry.expires));
    }
  }

  /** @param {Folder} parent @param {Folder | Leaf} [entry] @returns {Row} */
  #row(parent, entry) {
    const element = h("tr", {
      tabindex: -1, "aria-level": parent.depth + 1, class: !entry ? "more" : entry instanceof Folder ? "folder" : "leaf",
      onclick: () => this.#press(row), onfocusin: () => this.#activate(row),
    });
    const row = { entry, parent, element };
    element.style.setProperty("--depth", String(parent.depth));
    if (!entry) {
      element.append(h("td", { colspan: 4 }));
      return row;
    }
    const text = label(entry.name.slice(parent.name.length), 200), title = label(entry.name, 1000);
    const name = text === "" ? h("i", { class: "name", title }, "(empty)") : h("bdi", { class: "name", title, dir: "ltr" }, text);
    if (!(entry instanceof Folder)) {
      element.append(h("td", {}, name), h("td"), h("td"), h("td"));
      return row;
    }
    const filter = h("button", {
      type: "button", class: "quiet", title: "Scan only this prefix",
      onclick: (/** @type {Event} */ event) => {
        event.stopPropagation();
        this.#on.filter(entry);
      },
    }, "Filter");
    element.append(h("td", {}, name), h("td", { colspan: 2 }), h("td", {}, filter));
    return row;
  }

  /** @param {Row | undefined} row */
  #activate(row) {
    if (this.#active) this.#active.element.tabIndex = -1;
    if (row) row.element.tabIndex = 0;
    this.#active = row;
  }

  /** @param {Row} row */
  #press(row) {
    const { entry, parent, element } = row, position = this.#rows.indexOf(row);
    if (!entry) parent.rows += moreRows;
    else if (entry instanceof Folder) entry.expanded = element.getAttribute("aria-expanded") === "false";
    else this.#on.open(entry);
    this.#on.change();
    if (!entry) this.#rows[position].element.focus(); // the first new row
  }

  /** @param {KeyboardEvent} event */
  #key(event) {
    const row = this.#active, rows = this.#rows;
    if (!row || event.target !== row.element || event.altKey || event.ctrlKey || event.metaKey) return;
    const at = rows.indexOf(row), expanded = row.element.getAttribute("aria-expanded");
    /** @type {Record<string, number>} */
    const moves = {
      ArrowDown: at + 1, ArrowUp: at - 1, PageDown: at + 15, PageUp: at - 15, Home: 0, End: rows.length - 1,
      ArrowRight: expanded ? at + 1 : at, ArrowLeft: row.parent.depth > 0 ? rows.findIndex(({ entry }) => entry === row.parent) : at,
    };
    const toggles = expanded === "true" ? "ArrowLeft" : expanded === "false" ? "ArrowRight" : "";
    if (["Enter", " ", toggles].includes(event.key)) this.#press(row);
    else if (event.key in moves) rows[Math.max(0, Math.min(rows.length - 1, moves[event.key]))].element.focus();
    else return;
    event.preventDefault();
  }
}
