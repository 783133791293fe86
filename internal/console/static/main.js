// Routing and login.

import { ask, json, login } from "./api.js";
import { backupsPage } from "./backups.js";
import { dataPage } from "./data.js";
import { h } from "./dom.js";
import { heatPage } from "./heat.js";
import { latencyPage } from "./latency.js";
import { overviewPage } from "./overview.js";
import { planPage } from "./plan.js";
import { searchPage } from "./search.js";
import { hasUnsaved, mayDiscard } from "./unsaved.js";
import { usagePage } from "./usage.js";
import { usersPage } from "./users.js";

/**
 * A page fills an element, and stops its requests and timers when signal is aborted.
 * @typedef {(into: HTMLElement, signal: AbortSignal, query: URLSearchParams) => void} Page
 */

/** @type {Record<string, {title: string, page: Page}>} */
const pages = {
  "#/": { title: "Overview", page: overviewPage },
  "#/data": { title: "Data", page: dataPage },
  "#/search": { title: "Search", page: searchPage },
  "#/memory": { title: "Memory", page: usagePage },
  "#/heat": { title: "Heat map", page: heatPage },
  "#/latency": { title: "Latency", page: latencyPage },
  "#/plan": { title: "Plan", page: planPage },
  "#/users": { title: "Users", page: usersPage },
  "#/backups": { title: "Backups", page: backupsPage },
};

const main = /** @type {HTMLElement} */ (document.getElementById("main"));
const who = /** @type {HTMLElement} */ (document.getElementById("who"));
let shown = new AbortController();

function show() {
  const [path, query] = (location.hash || "#/").split("?");
  const { title, page } = pages[path] ?? pages["#/"];
  shown.abort();
  shown = new AbortController();
  document.title = `${title} · ringkv`;
  for (const link of document.querySelectorAll("nav a")) {
    if (link.getAttribute("href") === path) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  main.replaceChildren();
  page(main, shown.signal, new URLSearchParams(query));
}

let locked = false; // nothing is shown without a login
/** @type {string | undefined} */
let loggedIn;
/** @type {{user?: string, title: string, url: string, nodes: Node[]} | undefined} a page with unsaved input that waits for its user to log in again */
let suspended;

/** Shows the page that a login interrupted, or else the page in the URL. */
function resume() {
  const page = suspended;
  suspended = undefined;
  if (!page || (page.user !== undefined && page.user !== loggedIn)) {
    show();
    return;
  }
  document.title = page.title;
  history.replaceState(null, "", page.url);
  main.replaceChildren(...page.nodes);
}

/** @param {boolean} needed */
function askForLogin(needed) {
  locked = needed;
  if (hasUnsaved()) suspended = { user: loggedIn, title: document.title, url: location.href, nodes: [...main.childNodes] };
  if (!suspended) shown.abort();
  who.replaceChildren();
  document.title = "Log in · ringkv";
  const problem = h("p", { class: "problem", role: "alert" });
  const user = h("input", { id: "user", name: "user", autocomplete: "username", autocapitalize: "none", spellcheck: "false", placeholder: "default" });
  const password = h("input", { id: "password", name: "password", type: "password", autocomplete: "current-password" });
  const button = h("button", { class: "main" }, "Log in");
  main.replaceChildren(h("form", {
    class: "card login",
    onsubmit: async (/** @type {SubmitEvent} */ event) => {
      event.preventDefault();
      button.disabled = true;
      problem.textContent = "";
      try {
        await ask("session", { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ user: user.value, password: password.value }) });
        begin();
      } catch (error) {
        problem.textContent = /** @type {Error} */ (error).message;
        password.select();
      }
      button.disabled = false;
    },
  },
  h("h1", {}, "Log in"),
  suspended && h("p", {}, "Your changes have not been saved. They return when you log in again."),
  h("label", { for: "user" }, "User"), user,
  h("label", { for: "password" }, "Password"), password,
  h("div", { class: "row" }, button, !needed && h("button", { type: "button", onclick: begin }, "Cancel")), problem,
  h("p", { class: "hint" }, "Use the same credentials as for Redis clients. The initial password of a KVCluster is in the Secret ",
    h("code", {}, "NAME-access"), ". With ", h("code", {}, "kvctl local --secure"), ", it is in ", h("code", {}, "secure/password"), " in the cluster's directory.")));
  user.focus();
}

async function begin() {
  try {
    const { user, needed, possible } = await json("session");
    locked = needed;
    if (needed) {
      askForLogin(true);
      return;
    }
    who.replaceChildren(...(user ? [h("span", {}, user), h("button", {
      type: "button", class: "quiet",
      onclick: async () => {
        if (!await mayDiscard()) return;
        await ask("session", { method: "DELETE" });
        main.replaceChildren();
        begin();
      },
    }, "Log out")] : possible ? [h("button", { type: "button", class: "quiet", onclick: () => askForLogin(false) }, "Log in")] : []));
    loggedIn = user;
    resume();
  } catch (error) {
    main.replaceChildren(h("p", { class: "problem", role: "alert" }, /** @type {Error} */ (error).message));
    setTimeout(begin, 2000);
  }
}

login.needed = () => askForLogin(true);
login.done = begin;
addEventListener("hashchange", async (event) => {
  if (!location.hash.startsWith("#/") || locked) return;
  if (suspended) begin(); // the login was optional
  else if (await mayDiscard()) show();
  else history.replaceState(null, "", event.oldURL);
  main.focus({ preventScroll: true });
});
begin();
