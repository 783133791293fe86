// The Users page. Users with permission to make changes get buttons; others get the equivalent kvctl commands.

import { json, login, send } from "./api.js";
import { afterDoubleClick, command, confirmed, copyButton, dialog, h, operands, sureButton } from "./dom.js";
import { count, plural } from "./format.js";
import { keep, missing, table } from "./live.js";

/** @typedef {import("./types.js").Users} Users */
/** @typedef {import("./types.js").User} User */

const modes = {
  Open: "Authentication is disabled. Any client that can connect has full access.",
  Optional: "Authentication is optional. Passwords are checked, but clients without credentials have full access.",
  Required: "Authentication is required.",
};

/** @param {string} name */
const at = (name) => `v1/users/${encodeURIComponent(name)}`;

/** @type {import("./main.js").Page} */
export function usersPage(into, signal) {
  const mode = h("h2"), state = h("p", { class: "hint", role: "status" }, "Loading…"), body = h("tbody"), result = h("p", { class: "problem", role: "alert" });
  const last = h("th", { scope: "col" }), list = h("div", { hidden: true }, mode, table("Users", ["User", "Passwords", "Connections", "ACL rules", ""], body, "cards"));
  list.querySelector("thead td")?.replaceWith(last);
  const saved = h("p", { class: "hint", role: "status" });
  let seen = "";
  const load = async (changed = false) => {
    /** @type {Users} */
    const users = { ...await json("users", signal), you: (await json("session", signal)).user ?? "default" };
    add.show(users);
    list.hidden = false;
    mode.textContent = modes[users.mode];
    last.textContent = users.mayChange ? "Actions" : "Copy command";
    const now = JSON.stringify([users.mode, users.mayChange, users.users, users.logins]);
    if (changed || now !== seen && !body.contains(document.activeElement)) { // do not replace a button that has focus
      seen = now;
      body.replaceChildren(...(users.users ?? []).map((u) => userRow(u, users, act)));
    }
    return missing(users.silent);
  };
  let isBusy = false;
  /** Runs a change, and shows the new password or the error. @type {Act} */
  const act = async (name, make, problem = result, end = "") => {
    if (isBusy) return false;
    isBusy = true;
    problem.textContent = saved.textContent = "";
    try {
      const { password } = await make();
      saved.textContent = "Saved.";
      if (password) tell(name, password, end);
      await refresh(name === "default" ? password : undefined);
      return true;
    } catch (error) {
      problem.textContent = /** @type {Error} */ (error).message;
      return false;
    } finally {
      isBusy = false;
    }
  };
  /** Shows the users after a change, which may have taken away the permission to see them. @param {string} [password] a new one of the default user */
  const refresh = async (password) => {
    try {
      if (password) await stay(password);
      if (!signal.aborted) await load(true);
    } catch (error) {
      state.textContent = /** @type {Error} */ (error).message;
      list.hidden = add.element.hidden = true;
    }
  };
  const add = newUser(act);
  into.append(h("h1", {}, "Users"), h("section", { class: "card" }, saved, state, result, list), add.element);
  keep(signal, state, () => load());
}

/** @typedef {(name: string, make: () => Promise<{password?: string}>, problem?: HTMLElement, end?: string) => Promise<boolean>} Act */

/** Logs in as the default user if its new password has just made authentication mandatory. @param {string} password */
async function stay(password) {
  if (!(await json("session")).needed) return;
  await send("POST", "session", { user: "default", password });
  login.done();
}

/** Shows a password once. @param {string} name @param {string} password @param {string} end the command that revokes older passwords, if any */
function tell(name, password, end) {
  const box = dialog(`New password for ${name}`,
    h("p", {}, h("code", { class: "secret" }, password), " ", copyButton(password)),
    h("p", { class: "hint" }, "Copy this password now. It will not be shown again."),
    end && h("p", { class: "commands" }, "The old password remains valid. Revoke it once all applications use the new one: ", h("code", {}, end), " ", copyButton(end)),
    h("div", { class: "row" }, afterDoubleClick(h("button", { type: "button", class: "main", onclick: () => box.close() }, "Done"))));
}

/** @param {User} u @param {Users} all @param {Act} act */
function userRow(u, all, act) {
  const logins = all.logins.filter((l) => l.user === u.name), clients = logins.reduce((sum, l) => sum + l.clients, 0);
  const old = [...new Set(logins.flatMap((l) => l.oldHosts ?? []))];
  return h("tr", {}, h("th", { scope: "row" }, u.name, !u.enabled && h("strong", { class: "state" }, "disabled"), u.owner && h("span", { class: "zone" }, `managed by ${u.owner}`)),
    h("td", { "data-title": "Passwords" }, needsNone(u) ? "not required" : count(u.passwords)),
    h("td", { "data-title": "Connections" }, clients === 0 ? "–" : plural(clients, "client"), old.length > 0 && h("span", { class: "why" }, `old password used by ${old.join(", ")}`)),
    h("td", { class: "words whole" }, rightsOf(u)),
    h("td", { class: "whole" }, ...(u.owner ? ["Edit its manifest to make changes."] : all.mayChange ? buttons(u, all, act)
      : changes(u).map(([title, verb, ...words]) => copyButton(command(all.program, "user", verb, ...operands(...words)), title)))));
}

/** Reports whether a user needs no password. @param {User} u */
const needsNone = (u) => u.rules.split(" ").includes("nopass");

/** A user's rules, without defaults and those shown in other columns. @param {User} u */
const rightsOf = (u) => u.rules.split(" ").filter((word) => !["on", "off", "nopass", "sanitize-payload", "skip-sanitize-payload", "resetchannels"].includes(word)).join(" ");

/** The actions for a user, each a label and the arguments of a kvctl command. @param {User} u */
const changes = (u) => [["New password", "rotate", u.name],
  ...(u.name === "default" ? [] : [u.enabled ? ["Disable", "set", u.name, "off"] : ["Enable", "set", u.name, "on"], ["Delete", "delete", u.name]])];

/** The actions for a user, as buttons. @param {User} u @param {Users} all @param {Act} act */
function buttons(u, all, act) {
  const change = (/** @type {object} */ body) => () => act(u.name, () => send("POST", at(u.name), body));
  const plain = (/** @type {string} */ title, /** @type {() => void} */ onclick) => h("button", { type: "button", class: "quiet", "aria-label": `${title}: ${u.name}`, onclick }, title);
  /** @type {typeof sureButton} */
  const sure = (title, question, detail, confirm, look = "quiet") => Object.assign(sureButton(title, question, detail, confirm, look), { ariaLabel: `${title}: ${u.name}` });
  const end = u.passwords > 0 ? command(all.program, "user", "rotate", "--finish", ...operands(u.name)) : "";
  const renew = () => act(u.name, () => send("POST", at(u.name), { newPassword: true }), undefined, end);
  const closes = u.name === "default" && all.mode === "Open"; // clients without a password are refused from then on
  return [
    closes ? sure("Set a password", "Set a password for default?", "All clients must then authenticate. Those without the password are refused.", renew)
      : sure("New password", `Add a password for ${u.name}?`, needsNone(u) ? "Clients of this user must then send it." : "Its other passwords stay valid.", renew),
    plain("Edit rules", () => editRules(u, all.you, act)),
    ...(u.name === "default" ? [] : [
      u.enabled ? sure("Disable", `Disable ${u.name}?`, "Its connections and sessions end.", change({ rules: ["off"] })) : plain("Enable", change({ rules: ["on"] })),
      sure("Delete", `Delete ${u.name}?`, "Its connections and sessions end.", () => act(u.name, () => send("DELETE", at(u.name))), "quiet danger"),
    ]),
  ];
}

/** Opens the editor for a user's ACL rules. @param {User} u @param {string} you the user of this session @param {Act} act */
function editRules(u, you, act) {
  const text = h("textarea", { rows: 4, "aria-label": "Rules", spellcheck: "false", autocapitalize: "none" }), problem = h("p", { class: "problem", role: "alert" });
  let opened = text.value = rightsOf(u);
  const write = async () => {
    /** @type {{users: User[]}} */
    const { users } = await json("v1/users");
    const now = users.find((other) => other.name === u.name);
    if (!now) throw new Error("Not saved: this user has been deleted.");
    if (rightsOf(now) !== opened) {
      opened = rightsOf(now);
      throw new Error(`Not saved: someone has changed the rules to: ${opened}. Save again to replace them with yours.`);
    }
    const rules = ["resetkeys", "resetchannels", "alldbs", "clearselectors", "-@all", ...text.value.split(/[ \t\n]+/).filter(Boolean)];
    return send("POST", at(u.name), { rules });
  };
  const save = async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (u.name === you && !await confirmed("Change your own rules?", "They apply at once. If they forbid ACL SETUSER, you cannot change them back.", "Save")) return;
    text.readOnly = true;
    if (await act(u.name, write, problem)) box.close();
    text.readOnly = false;
  };
  const form = h("form", { onsubmit: save }, text, problem,
    h("div", { class: "row" }, h("button", { class: "main" }, "Save"), h("button", { type: "button", onclick: () => box.close() }, "Cancel")));
  const box = dialog(`ACL rules for ${u.name}`,
    h("p", { class: "hint" }, "Use ACL SETUSER syntax: ~cart:* allows keys, %R~price:* allows reading keys, &news allows a channel, and +@read or -flushall allows or denies commands."), form);
}

/** Permission presets. @type {Record<string, {title: string, keys: string, rules: string[]}>} */
const rights = {
  write: { title: "Read and write", keys: "~", rules: ["&*", "+@all", "-@admin"] },
  read: { title: "Read only", keys: "%R~", rules: ["+@read", "+@connection", "-@admin"] },
};

/** A form that adds a user, or writes the command for it. @param {Act} act */
function newUser(act) {
  const name = h("input", { id: "name", autocapitalize: "none", spellcheck: "false", placeholder: "shop", required: true, oninput: () => show() });
  const prefix = h("input", { id: "prefix", autocapitalize: "none", spellcheck: "false", placeholder: "all keys", oninput: () => show() });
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
      hint.textContent = users.mayChange ? "A random password is generated and shown once." : "This command generates a password and prints it once.";
      form.hidden = false;
    }
    const all = right.value === "write" && prefix.value === ""; // the default of kvctl user add
    const text = command(program, "user", "add", ...operands(name.value || "shop", ...(all ? [] : chosen())));
    if (line.firstChild?.textContent !== text) line.replaceChildren(h("code", {}, text), " ", copyButton(text));
  };
  const form = h("form", {
    class: "card", hidden: true,
    onsubmit: async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (button.hidden) return;
      const user = name.value;
      if (await act(user, () => send("POST", at(user), { rules: chosen(), newPassword: true }, { "If-None-Match": "*" }), problem)) {
        name.value = prefix.value = "";
        show();
      }
    },
  }, h("h2", {}, "Add a user"), hint,
  h("div", { class: "row" }, h("label", { for: "name" }, "Name"), name, h("label", { for: "right" }, "Access"), right, h("label", { for: "prefix" }, "Key prefix"), prefix, button), problem, line);
  return { show, element: form };
}
