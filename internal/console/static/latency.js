// The Latency page: percentiles per command, and the slow log.

import { json } from "./api.js";
import { h } from "./dom.js";
import { count, millis, time } from "./format.js";
import { keep, missing, table } from "./live.js";

/** @typedef {import("./types.js").Speed} Speed */

/** @type {import("./main.js").Page} */
export function latencyPage(into, signal) {
  const commands = h("tbody"), slow = h("tbody");
  const state = h("p", { class: "hint", role: "status" }), slowState = h("p", { class: "hint", role: "status" });
  into.append(h("h1", {}, "Latency"),
    h("section", { class: "card" }, h("h2", {}, "By command"),
      h("p", { class: "hint" }, "Server-side latency since the nodes started, from reading a command until its reply is ready. Histogram buckets start at 1 µs and double from left to right."),
      state, table("By command", ["Command", "Calls", "Errors", "p50", "p99", "Histogram"], commands, "cards")),
    h("section", { class: "card" }, h("h2", {}, "Slow log"), h("p", { class: "hint" }, "Entries from all nodes, newest first. Set the threshold, in microseconds, with ",
      h("code", {}, "CONFIG SET slowlog-log-slower-than"), "."),
    slowState, table("Slow log", ["Time", "Duration", "Node", "Command", "Client"], slow, "cards")));

  keep(signal, state, async () => {
    /** @type {{commands: Speed[], silent: string[]}} */
    const { commands: all, silent } = await json("commands", signal);
    commands.replaceChildren(...all.map((c) => h("tr", {}, h("th", { scope: "row" }, nameOf(c.name)),
      h("td", { "data-title": "Calls" }, count(c.calls)), h("td", { "data-title": "Errors", class: c.failed > 0 ? "some" : "" }, count(c.failed)),
      h("td", { "data-title": "p50" }, millis(c.p50)), h("td", { "data-title": "p99" }, millis(c.p99)), h("td", { class: "whole" }, bars(c.times)))));
    return all.length === 0 ? "No commands yet." : missing(silent);
  });
  keep(signal, slowState, async () => {
    /** @type {{slow: import("./types.js").SlowCommand[], silent: string[]}} */
    const { slow: all, silent } = await json("slow", signal);
    slow.replaceChildren(...all.map((s) => h("tr", {}, h("td", {}, time(new Date(s.at * 1000))), h("td", { "data-title": "Duration" }, millis(s.micros / 1000)), h("td", { "data-title": "Node" }, s.node),
      h("td", { class: "words" }, h("div", {}, s.words.join(" "))), h("td", { "data-title": "Client" }, s.address))));
    return all.length === 0 ? "The slow log is empty." : missing(silent);
  });
}

/** @type {Record<string, string>} */
const protocols = { http: "HTTP", grpc: "gRPC", "grpc-web": "gRPC-Web", connect: "Connect" };

/** Formats a Redis command in upper case, and an API call with its protocol. @param {string} name */
function nameOf(name) {
  const [protocol, call] = name.split(" ");
  return call ? `${protocols[protocol] ?? protocol} ${call}` : name.replace("|", " ").toUpperCase();
}

/** @param {number[]} times */
function bars(times) {
  const most = Math.max(1, ...times);
  return h("span", { class: "bars", role: "img", "aria-label": "Latency histogram" }, ...Array.from({ length: 24 }, (_, i) => {
    const bar = h("span", { title: `Up to ${millis(2 ** i / 1000)}: ${count(times[i] ?? 0)}` });
    bar.style.blockSize = `${times[i] ? Math.max(8, 100 * times[i] / most) : 0}%`;
    return bar;
  }));
}
