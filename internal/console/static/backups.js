// The Backups page: status, the list of backups, and commands to restore, verify and delete them.

import { json, send } from "./api.js";
import { command, copyButton, h, operands } from "./dom.js";
import { bytes, count, moment, percent, plural } from "./format.js";
import { keep, table } from "./live.js";

/** @typedef {import("./types.js").Backups} Backups */

/** @type {import("./main.js").Page} */
export function backupsPage(into, signal) {
  const state = h("p", { class: "hint", role: "status" }, "Loading backups…"), about = h("section", { class: "card" }, state), body = h("tbody");
  const list = h("section", { class: "card", hidden: true }, h("h2", {}, "Backups"), table("Backups", ["Name", "Created", "Keys", "Size", "Verified", "Restorable to", "Copy command"], body, "cards"));
  into.append(h("h1", {}, "Backups"), about, list);
  let seen = "";
  const load = async () => {
    /** @type {Backups} */
    const all = await json("backups", signal);
    const now = JSON.stringify(all);
    if (now !== seen) { // do not replace a button during a click
      seen = now;
      const focused = document.activeElement === make;
      about.replaceChildren(...outlook(all, make), result, state);
      if (focused) make.focus();
      list.hidden = !all.backups?.length;
      body.replaceChildren(...(all.backups ?? []).map((b) => backupRow(b, all)));
    }
    return "";
  };
  const result = h("p", { class: "problem", role: "alert" });
  const make = h("button", {
    type: "button", class: "main",
    onclick: async (/** @type {MouseEvent} */ event) => {
      if (event.detail > 1) return; // the second click of a double click
      result.textContent = "";
      try {
        await send("POST", "v1/backups");
        await load();
      } catch (error) {
        if (!signal.aborted) result.textContent = /** @type {Error} */ (error).message;
      }
    },
  }, "Back up now");
  keep(signal, state, load);
}

/** The latest restorable time, the schedule and any problem. @param {Backups} all @param {HTMLElement} make the button that starts a backup */
function outlook(all, make) {
  const place = all.settings?.place?.url, newest = all.backups?.find((b) => b.name === all.newest);
  if (!place) {
    const edit = all.object && command("kubectl ", "-n", all.namespace ?? "", "edit", all.object);
    return [h("h2", {}, "Backups are not configured"), edit
      ? h("p", { class: "commands" }, "To enable them, set spec.backup.url: ", h("code", {}, edit), " ", copyButton(edit))
      : h("p", {}, "To enable them, restart the cluster with ", h("code", {}, "--backup"), ", for example ", h("code", {}, "--backup file:///var/backups/ringkv"), ".")];
  }
  const { schedule, keepDays, keepAtLeast, logSeconds } = all.settings ?? {}, now = command(all.program, "backup", "now");
  const running = all.running;
  return [
    h("h2", {}, newest ? `Latest restorable time: ${moment(Math.max(newest.taken, newest.restorableTo ?? 0))}`
      : all.looked ? "No backups yet" : "The backup location has not been read yet"),
    all.problem && h("p", { class: "problem" }, all.problem.message),
    running && h("p", {}, `${running.verifying ? "Verifying" : "Creating"} ${running.name}: ${running.total ? percent(running.done / running.total) : bytes(running.done)}`),
    h("p", { class: "facts" }, [`Location: ${place}`, schedule ? `Schedule: ${schedule} (UTC)` : "Schedule: none", all.next && `Next backup: ${moment(all.next)}`,
      logSeconds ? `Point-in-time recovery: log archived every ${plural(logSeconds, "second")}` : "Point-in-time recovery: off",
      keepDays && `Retention: ${plural(keepDays, "day")}, at least ${plural(keepAtLeast ?? 0, "backup")}`].filter(Boolean).join(" · ")),
    all.mayMake ? h("p", {}, make)
      : h("p", { class: "commands" }, h("code", {}, now), " ", copyButton(now)),
  ].filter((part) => part instanceof Node);
}

/** @param {import("./types.js").Backup} b @param {Backups} all */
function backupRow(b, all) {
  const from = all.settings?.place?.url ?? "", name = all.object?.split("/")[1] ?? "";
  const restore = all.object ? command(all.program, "restore", "--from", from, "--backup", b.name, "--like", name, "--to", `${name}-b`)
    : command(all.program, "local", "--dir", "restored", "--port", "7100", "--restore", from, "--restore-backup", b.name);
  return h("tr", {}, h("th", { scope: "row" }, b.name, b.incomplete && h("strong", { class: "state" }, "incomplete"), b.damage && h("span", { class: "why some" }, `damaged: ${b.damage}`)),
    h("td", { "data-title": "Created" }, moment(b.taken)), h("td", { "data-title": "Keys" }, count(b.keys)), h("td", { "data-title": "Size" }, bytes(b.bytes)), h("td", { "data-title": "Verified" }, b.verified ? moment(b.verified) : "never"),
    h("td", { "data-title": "Restorable to" }, b.restorableTo ? moment(b.restorableTo) : "–"),
    h("td", { class: "whole", "data-title": "Copy command" }, ...(b.incomplete || b.damage ? [] : [copyButton(restore, "Restore"), copyButton(command(all.program, "backup", "verify", ...operands(b.name)), "Verify")]),
      copyButton(command(all.program, "backup", "rm", ...operands(b.name)), "Delete")));
}
