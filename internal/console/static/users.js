// Who may use the cluster. Who may change that finds buttons, everybody else the commands for somebody who may.

import { json, login, send } from "./api.js";
import { command, copyButton, dialog, h, operands, sureButton } from "./dom.js";
import { count, plural } from "./format.js";
import { keep, missing, table } from "./live.js";

/** @typedef {import("./types.js").Users} Users */
/** @typedef {import("./types.js").User} User */

const modes = {
  Open: "Nobody needs a password: whoever reaches this cluster may do everything.",
  Optional: "Passwords are checked, but clients that send none may do everything, too.",
  Required: "Everybody has to log in.",
};

/** @param {string} name */
const at = (name) => `v1/users/${encodeURIComponent(name)}`;

/** @type {import("./main.js").Page} */
export function usersPage(into, signal) {
  const mode = h("h2"), state = h("p", { class: "hint", role: "status" }, "Looking …"), body = h("tbody"), result = h("p", { class: "problem", role: "alert" });
  const last = h("th", { scope: "col" }), list = h("div", { hidden: true }, mode, table("Users", ["User", "Passwords", "Connected", "Rules", ""], body, "cards"));
  list.querySelector("thead td")?.replaceWith(last);
  let seen = "";
  const load = async (changed = false) => {
    /** @type {Users} */
    const users = await json("users", signal);
    add.show(users);
    list.hidden = false;
    mode.textContent = modes[users.mode];
    last.textContent = users.mayChange ? "Change" : "Commands to copy";
    const now = JSON.stringify([users.mode, users.mayChange, users.users, users.logins]);
    if (changed || now !== seen && !body.contains(document.activeElement)) { // or a button would be gone while somebody uses it
      seen = now;
      body.replaceChildren(...(users.users ?? []).map((u) => userRow(u, users, act)));
    }
    return missing(users.silent);
  };
  /** Makes a change, shows the password that came of it, and says what is wrong. @type {Act} */
  const act = async (name, make, problem = result, end = "") => {
    problem.textContent = "";
    try {
      const { password } = await make();
      if (password) {
        if (name === "default") await stay(password);
        tell(name, password, end);
      }
      if (!signal.aborted) await load(true);
      return true;
    } catch (error) {
      if (!signal.aborted) problem.textContent = /** @type {Error} */ (error).message;
      return false;
    }
  };
  const add = newUser(act);
  into.append(h("h1", {}, "Users"), h("section", { class: "card" }, state, result, list), add.element);
  keep(signal, state, () => load());
}

/** @typedef {(name: string, make: () => Promise<{password?: string}>, problem?: HTMLElement, end?: string) => Promise<boolean>} Act */

/** Logs in who has just closed the cluster by the password that it had lacked. @param {string} password */
async function stay(password) {
  if (!(await json("session")).needed) return;
  await send("POST", "session", { user: "default", password });
  login.done();
}

/** Shows a password once. @param {string} name @param {string} password @param {string} end ends the ones before, if there are any */
function tell(name, password, end) {
  const box = dialog(`The new password of ${name}`,
    h("p", {}, h("code", { class: "secret" }, password), " ", copyButton(password)),
    h("p", { class: "hint" }, "It is shown only now."),
    end && h("p", { class: "commands" }, "The old one stays right. When all applications have this one, end it: ", h("code", {}, end), " ", copyButton(end)),
    h("div", { class: "row" }, h("button", { type: "button", class: "main", onclick: () => box.close() }, "I have it")));
}

/** @param {User} u @param {Users} all @param {Act} act */
function userRow(u, all, act) {
  const logins = all.logins.filter((l) => l.user === u.name), clients = logins.reduce((sum, l) => sum + l.clients, 0);
  const old = [...new Set(logins.flatMap((l) => l.oldHosts ?? []))];
  return h("tr", {}, h("th", { scope: "row" }, u.name, !u.enabled && h("strong", { class: "state" }, "off"), u.owner && h("span", { class: "zone" }, `declared by ${u.owner}`)),
    h("td", { "data-title": "Passwords" }, u.rules.split(" ").includes("nopass") ? "not needed" : count(u.passwords)),
    h("td", { "data-title": "Connected" }, clients === 0 ? "–" : plural(clients, "client"), old.length > 0 && h("span", { class: "why" }, `with an old password from ${old.join(", ")}`)),
    h("td", { class: "words whole" }, rightsOf(u)),
    h("td", { class: "whole" }, ...(u.owner ? ["Change its manifest."] : all.mayChange ? buttons(u, all, act)
      : changes(u).map(([title, verb, ...words]) => copyButton(command(all.program, "user", verb, ...operands(...words)), title)))));
}

/** The rules of a user that are not shown elsewhere, or by default. @param {User} u */
const rightsOf = (u) => u.rules.split(" ").filter((word) => !["on", "off", "nopass", "sanitize-payload", "resetchannels"].includes(word)).join(" ");

/** What can be done with a user: a title, and the words of the command. @param {User} u */
const changes = (u) => [["New password", "rotate", u.name],
  ...(u.name === "default" ? [] : [u.enabled ? ["Lock", "set", u.name, "off"] : ["Unlock", "set", u.name, "on"], ["Delete", "delete", u.name]])];

/** The same as buttons. @param {User} u @param {Users} all @param {Act} act */
function buttons(u, all, act) {
  const change = (/** @type {object} */ body) => () => act(u.name, () => send("POST", at(u.name), body));
  const plain = (/** @type {string} */ title, /** @type {() => void} */ onclick) => h("button", { type: "button", class: "quiet", "aria-label": `${title}: ${u.name}`, onclick }, title);
  const end = u.passwords > 0 ? command(all.program, "user", "rotate", "--finish", ...operands(u.name)) : "";
  const renew = () => act(u.name, () => send("POST", at(u.name), { newPassword: true }), undefined, end);
  const closes = u.name === "default" && all.mode === "Open"; // clients without a password are refused from then on
  return [
    closes ? sureButton("Set a password", "Yes, everybody has to log in then", renew, "quiet") : plain("New password", renew),
    plain("Rules", () => editRules(u, act)),
    ...(u.name === "default" ? [] : [
      u.enabled ? sureButton("Lock", "Yes, end its logins", change({ rules: ["off"] }), "quiet") : plain("Unlock", change({ rules: ["on"] })),
      sureButton("Delete", "Yes, delete it", () => act(u.name, () => send("DELETE", at(u.name))), "quiet danger"),
    ]),
  ];
}

/** Lets somebody type what a user may do. @param {User} u @param {Act} act */
function editRules(u, act) {
  const text = h("textarea", { rows: 4, "aria-label": "Rules", spellcheck: "false", autocapitalize: "none" }), problem = h("p", { class: "problem", role: "alert" });
  text.value = rightsOf(u);
  const box = dialog(`What ${u.name} may do`,
    h("p", { class: "hint" }, "As for ACL SETUSER: ~cart:* are keys, %R~price:* keys to read, &news channels, +@read and -flushall commands."), text, problem,
    h("div", { class: "row" }, h("button", {
      type: "button", class: "main",
      onclick: async () => {
        const anew = ["resetkeys", "resetchannels", "clearselectors", "-@all", ...text.value.split(/\s+/).filter(Boolean)];
        if (await act(u.name, () => send("POST", at(u.name), { rules: anew }), problem)) box.close();
      },
    }, "Save"), h("button", { type: "button", onclick: () => box.close() }, "Cancel")));
}

/** What somebody may do, as rules. @type {Record<string, {title: string, keys: string, rules: string[]}>} */
const rights = {
  write: { title: "read and write", keys: "~", rules: ["&*", "+@all", "-@admin"] },
  read: { title: "only read", keys: "%R~", rules: ["+@read", "+@connection", "-@admin"] },
};

/** A form that adds a user, or writes the command for it. @param {Act} act */
function newUser(act) {
  const name = h("input", { id: "name", autocapitalize: "none", spellcheck: "false", placeholder: "shop", required: true, oninput: () => show() });
  const prefix = h("input", { id: "prefix", autocapitalize: "none", spellcheck: "false", placeholder: "any", oninput: () => show() });
  const right = h("select", { id: "right", onchange: () => show() }, ...Object.entries(rights).map(([value, { title }]) => h("option", { value }, title)));
  const line = h("p", { class: "commands" }), hint = h("p", { class: "hint" }), problem = h("p", { class: "problem", role: "alert" }), button = h("button", { class: "main" }, "Add");
  const chosen = () => {
    const { keys, rules } = rights[right.value];
    return [`${keys}${prefix.value.replace(/[\\*?[\]]/g, "\\$&")}*`, ...rules];
  };
  let program = "kvctl ";
  const show = (/** @type {Users | undefined} */ users = undefined) => {
    if (users) {
      program = users.program;
      button.hidden = !users.mayChange;
      line.hidden = users.mayChange;
      hint.textContent = users.mayChange ? "The password is random, and shown once." : "The command makes the password and prints it once.";
      form.hidden = false;
    }
    const all = right.value === "write" && prefix.value === ""; // as users are without rules
    const text = command(program, "user", "add", ...operands(name.value.trim() || "shop", ...(all ? [] : chosen())));
    if (line.firstChild?.textContent !== text) line.replaceChildren(h("code", {}, text), " ", copyButton(text));
  };
  const form = h("form", {
    class: "card", hidden: true,
    onsubmit: async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (button.hidden) return;
      const user = name.value.trim();
      if (await act(user, () => send("POST", at(user), { rules: chosen(), newPassword: true }, { "If-None-Match": "*" }), problem)) {
        name.value = prefix.value = "";
        show();
      }
    },
  }, h("h2", {}, "Another user"), hint,
  h("div", { class: "row" }, h("label", { for: "name" }, "Name"), name, h("label", { for: "right" }, "may"), right, h("label", { for: "prefix" }, "keys that begin with"), prefix, button), problem, line);
  return { show, element: form };
}
