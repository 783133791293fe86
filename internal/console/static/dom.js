// All elements are created here. Strings passed as children become text, never markup.

/** @typedef {Node | string | number | null | undefined | false} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => void)>} Attributes */

/**
 * @param {Element} element
 * @param {Attributes} attributes on… are listeners; false, null and undefined are left out
 * @param {Child[]} children
 */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (value !== false && value !== null && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  for (const child of children) {
    if (child !== false && child !== null && child !== undefined) element.append(child instanceof Node ? child : String(child));
  }
}

/**
 * Creates an HTML element.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  fill(element, attributes, children);
  return element;
}

/**
 * Creates an SVG element.
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function svg(tag, attributes = {}, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  fill(element, attributes, children);
  return element;
}

/** @param {string} id @param {string[][]} options each a value and its text @param {string | null} chosen */
export const select = (id, options, chosen) =>
  h("select", { id }, ...options.map(([value, text]) => h("option", { value, selected: value === chosen }, text)));

/** @param {string} title @param {HTMLElement} control */
export const field = (title, control) => h("span", { class: "row" }, h("label", { for: control.id }, title), control);

/**
 * Builds a shell command, quoting its arguments.
 * @param {string} program including a trailing space
 * @param {...string} words
 */
export const command = (program, ...words) => program + words.map((w) => /^[\w@%+=:,./-]+$/.test(w) ? w : `'${w.replaceAll("'", "'\\''")}'`).join(" ");

/** Prepends -- if an argument could be mistaken for a flag. @param {...string} words */
export const operands = (...words) => words.some((w) => w.startsWith("-")) ? ["--", ...words] : words;

/**
 * A button that copies a text.
 * @param {string} text
 * @param {string} [title] the label, for a text that is not displayed beside the button
 */
export function copyButton(text, title = "Copy") {
  const button = h("button", {
    type: "button", class: "quiet", title: title === "Copy" ? undefined : text, "aria-label": title === "Copy" ? `Copy ${text}` : `${title}: copy ${text}`,
    onclick: async () => {
      try {
        await navigator.clipboard.writeText(text);
        button.textContent = "Copied";
      } catch { // the clipboard requires HTTPS or localhost
        if (title === "Copy") button.textContent = "Copy it manually";
        else button.replaceWith(h("code", {}, text));
      }
    },
  }, title);
  return button;
}

/**
 * A button for a destructive action, which requires a confirmation.
 * @param {string} title
 * @param {string} question
 * @param {string} detail
 * @param {() => void} act
 * @param {string} [look] its class
 */
export const sureButton = (title, question, detail, act, look = "danger") => h("button", {
  type: "button", class: look,
  onclick: async () => {
    if (await confirmed(question, detail, title)) act();
  },
}, title);

/**
 * Asks a question in a dialog, and resolves to whether the user agreed. Cancel has the focus, so a repeated key does not agree.
 * @param {string} question
 * @param {string} detail
 * @param {string} verb the label of the button that agrees
 * @returns {Promise<boolean>}
 */
export function confirmed(question, detail, verb) {
  const box = dialog(question, h("p", { class: "subject" }, detail), h("div", { class: "row" },
    afterDoubleClick(h("button", { type: "button", class: "danger", onclick: () => box.close("agreed") }, verb)),
    h("button", { type: "button", autofocus: true, onclick: () => box.close() }, "Cancel")));
  return new Promise((resolve) => box.addEventListener("close", () => resolve(box.returnValue === "agreed")));
}

/** Disables a new button for as long as a double click may take, since it may appear under the pointer. @param {HTMLButtonElement} button */
export function afterDoubleClick(button) {
  button.disabled = true;
  setTimeout(() => {
    button.disabled = false;
  }, 600);
  return button;
}

/**
 * Opens a modal dialog. Escape or close() closes it.
 * @param {string} title
 * @param {...Child} children
 */
export function dialog(title, ...children) {
  const box = h("dialog", {
    "aria-label": title,
    onclose: () => {
      box.remove();
      if (document.activeElement === document.body) document.getElementById("main")?.focus({ preventScroll: true }); // the previously focused element was removed
    },
  }, h("h2", {}, title), ...children);
  document.body.append(box);
  box.showModal();
  return box;
}
