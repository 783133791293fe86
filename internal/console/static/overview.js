// The Overview page: health, suggested fixes, data placement and load.

import { json, Refused } from "./api.js";
import { Chart } from "./chart.js";
import { copyButton, h } from "./dom.js";
import { bytes, count, hue, millis, percent, plural, rate, time } from "./format.js";
import { Ring } from "./ring.js";

/** @typedef {import("./types.js").Overview} Overview */
/** @typedef {import("./types.js").Row} Row */

const quarter = 15 * 60;
const onTheWay = 100; // replication lag, in log entries, that is normal under write load

/** @type {import("./main.js").Page} */
export function overviewPage(into, signal) {
  const sentence = h("h1", { id: "sentence", "aria-live": "polite" }, "Loading cluster status…");
  const mood = h("section", { class: "mood", "aria-labelledby": "sentence" }, sentence);
  const standby = h("p", { class: "hint", hidden: true });
  const findings = h("ul", { class: "findings", "aria-label": "Findings" });
  const ring = new Ring();
  const traffic = new Chart("Throughput (ops/s)", [{ name: "reads", of: (m) => m.reads }, { name: "writes", of: (m) => m.writes }], rate);
  const times = new Chart("Latency", [{ name: "p50", of: (m) => m.p50 }, { name: "p99", of: (m) => m.p99 }], millis);
  const rows = h("tbody");
  const foot = h("p", { class: "hint" });
  into.append(mood, standby, findings, h("div", { class: "pictures" },
    h("section", { class: "card", "aria-label": "Hash ring" }, ring.element),
    h("section", { class: "card charts", "aria-label": "Last 15 minutes" }, traffic.element, times.element),
  ), h("section", { class: "card" }, h("h2", {}, "Nodes"), h("table", { class: "cards" }, h("thead", {}, h("tr", {},
    ...["Node", "Leaders", "Keys", "Data", "Memory", "Disk", "ops/s", "p99", "Replication lag"].map((title) => h("th", { scope: "col" }, title)))), rows)), foot);

  /** @type {import("./types.js").Moment[]} */
  let history = [];
  /** @type {Overview | undefined} */
  let last;
  let seen = "";

  /** @param {Overview} o */
  const show = (o) => {
    o.partitions ??= (last?.partitions ?? []).map((p, i) => o.changed?.[i] ?? p);
    last = o;
    mood.dataset.mood = o.mood;
    if (sentence.textContent !== o.sentence) sentence.textContent = o.sentence; // otherwise screen readers repeat it
    standby.hidden = !o.standby;
    standby.textContent = o.standby ? `Role: ${o.standby}` : "";
    const told = JSON.stringify(o.findings);
    if (told !== seen) {
      seen = told;
      findings.replaceChildren(...o.findings.map(finding));
    }
    ring.show(o);
    const newest = history.length ? history[history.length - 1].at : 0;
    history = history.concat(o.history.filter((m) => m.at > newest)).filter((m) => m.at > o.at / 1000 - quarter);
    traffic.show(history, o.at / 1000 - quarter, o.at / 1000);
    times.show(history, o.at / 1000 - quarter, o.at / 1000);
    rows.replaceChildren(...o.nodes.map((n, i) => nodeRow(n, i, o)));
    foot.replaceChildren(`Reported by ${o.node} at ${time(new Date(o.at))}, version ${o.version}. Connect with `,
      h("code", {}, `redis-cli -h ${location.hostname} -p ${o.respPort}`), " or the ", h("a", { href: "/openapi.yaml" }, "HTTP API"), ".");
  };

  const watch = () => {
    const events = new EventSource("/console/api/watch");
    const stop = () => events.close();
    signal.addEventListener("abort", stop, { once: true });
    events.onmessage = (event) => show(JSON.parse(event.data));
    events.onerror = async () => {
      stop();
      signal.removeEventListener("abort", stop);
      if (signal.aborted) return;
      try { // the node ends the stream periodically, and when the permission is lost
        await json("size", signal);
        setTimeout(() => signal.aborted || watch(), 100);
      } catch (error) {
        if (signal.aborted) return;
        mood.dataset.mood = "bad";
        if (error instanceof Refused && error.status === 403) {
          sentence.textContent = error.message;
          into.replaceChildren(mood, h("p", {}, h("a", { href: "#/data" }, "Open the Data page")));
          return;
        }
        sentence.textContent = `${last ? `Node ${last.node}` : "This node"} is unreachable. The data below may be stale.`;
        findings.replaceChildren(...others(last));
        seen = "";
        setTimeout(() => signal.aborted || watch(), 1000);
      }
    };
  };
  watch();
}

/** @param {import("./types.js").Finding} f */
function finding(f) {
  const command = f.advice?.match(/(?:^|: )((?:kubectl|kvctl) [^;]+)/)?.[1];
  return h("li", { class: f.problem ? "trouble" : "" }, h("strong", {}, f.problem ? "Problem" : "Note"), " ", f.what,
    f.advice && h("div", { class: "advice" }, "→ ", f.advice, command && " ", command && copyButton(command)));
}

/** Links to the other nodes' consoles, if the browser reached this node at its advertised address. @param {Overview | undefined} o */
function others(o) {
  if (!o?.nodes.some((n) => n.name === o.node && n.http === location.host)) return [];
  return o.nodes.filter((n) => n.name !== o.node && n.http && n.state === "UP")
    .map((n) => h("li", {}, "Open the console on ", h("a", { href: `${location.protocol}//${n.http}/` }, n.name)));
}

/** @param {Row} n @param {number} i @param {Overview} o */
function nodeRow(n, i, o) {
  const up = n.state !== "DOWN";
  /** @param {string} title @param {...import("./dom.js").Child} content */
  const cell = (title, ...content) => h("td", { "data-title": title }, ...(up ? content : ["–"]));
  const dot = h("span", { class: "dot", "aria-hidden": "true" });
  dot.style.setProperty("--hue", String(hue(i)));
  return h("tr", { class: up ? "" : "down" },
    h("th", { scope: "row" }, dot, n.name, n.state !== "UP" && h("strong", { class: "state" }, n.state.toLowerCase()), n.zone && h("span", { class: "zone" }, n.zone),
      n.problem && h("span", { class: "why" }, n.problem)),
    cell("Leaders", `${n.leads} of ${o.partitions.length}`), cell("Keys", count(n.keys)), cell("Data", bytes(n.bytes)),
    cell("Memory", bytes(n.memoryUsed), n.memoryLimit > 0 && meter(n.memoryUsed / n.memoryLimit)),
    cell("Disk", `${bytes(n.diskFree)} free`, n.diskTotal > 0 && meter(1 - n.diskFree / n.diskTotal)),
    cell("ops/s", rate(n.rate)), cell("p99", millis(n.p99)), cell("Replication lag", n.lag > onTheWay ? plural(n.lag, "entry") : "–"));
}

/** A usage bar. @param {number} part */
function meter(part) {
  const fill = h("span");
  fill.style.inlineSize = percent(Math.min(part, 1));
  return h("span", { class: part > 0.85 ? "meter full" : "meter", role: "img", "aria-label": `${percent(part)} used` }, fill);
}
