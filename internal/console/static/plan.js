// The Plan page: a preview of scaling the cluster.

import { json } from "./api.js";
import { copyButton, h, svg } from "./dom.js";
import { bytes, count, hue, lasting, plural } from "./format.js";
import { bands, marks } from "./ring.js";

/** @typedef {import("./types.js").Plan} Plan */

/** @type {import("./main.js").Page} */
export function planPage(into, signal, query) {
  const result = h("div", { "aria-live": "polite" });
  const nodes = slider("nodes", "Nodes", 1, 12), copies = slider("copies", "Replication factor", 1, 7);
  into.append(h("h1", {}, "Plan"), h("section", { class: "card" }, h("p", { class: "hint" }, "Preview the effect of changing the node count or replication factor. This page does not change the cluster."), nodes.element, copies.element), result);

  let asked = new AbortController(), waiting = 0;
  signal.addEventListener("abort", () => asked.abort());
  const look = async () => {
    asked.abort();
    const own = asked = new AbortController();
    try {
      show(result, await json(`plan?nodes=${nodes.input.value}&copies=${copies.input.value}`, own.signal));
    } catch (error) {
      if (!own.signal.aborted) result.replaceChildren(h("p", { class: "problem" }, /** @type {Error} */ (error).message));
    }
  };
  for (const { input } of [nodes, copies]) {
    input.addEventListener("input", () => {
      clearTimeout(waiting);
      waiting = setTimeout(look, 150);
    });
  }
  json("size", signal).then((/** @type {{nodes: number, copies: number}} */ now) => {
    nodes.input.max = String(Math.max(12, 2 * now.nodes));
    nodes.set(Number(query.get("nodes")) || now.nodes);
    copies.set(Number(query.get("copies")) || now.copies);
    look();
  }, (error) => signal.aborted || result.replaceChildren(h("p", { class: "problem" }, error.message)));
}

/** @param {string} id @param {string} label @param {number} least @param {number} most */
function slider(id, label, least, most) {
  const output = h("output", { for: id });
  const input = h("input", { id, type: "range", min: least, max: most, oninput: () => { output.value = input.value; } });
  const set = (/** @type {number} */ n) => {
    input.value = String(n);
    output.value = input.value;
  };
  return { input, set, element: h("div", { class: "slider" }, h("label", { for: id }, label), input, output) };
}

/** @param {HTMLElement} into @param {Plan} plan */
function show(into, plan) {
  if (plan.refused?.length) {
    into.replaceChildren(h("section", { class: "card" }, h("h2", {}, "This change would be rejected"), ...plan.refused.map((why) => h("p", { class: "problem" }, why))));
    return;
  }
  const most = Math.max(1, ...plan.nodes.flatMap((n) => [n.bytesBefore, n.bytesAfter]));
  const split = plan.partitionsAfter !== plan.partitionsBefore
    && h("p", {}, `${plural(plan.partitionsBefore, "partition")} would be split into ${count(plan.partitionsAfter)}: ${plan.splitFor?.join(", ")}.`);
  into.replaceChildren(h("section", { class: "card" }, h("h2", {}, summary(plan)), split || "",
    plan.throughput ? h("p", {}, `Throughput: ${plan.throughput.summary}.`) : "",
    ...(plan.warnings ?? []).map((warning) => h("p", { class: "problem" }, `Warning: ${warning}.`)),
    ...(plan.commands.length ? [h("ol", { class: "commands" }, ...plan.commands.map((c) => h("li", {}, h("code", {}, c), " ", copyButton(c))))] : []),
    h("div", { class: "rings" }, ring("Current", plan, (p) => p.before, plan.nodesBefore), ring("Planned", plan, (p) => p.after, plan.nodesAfter)),
    h("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": "Nodes before and after" }, h("table", {}, h("thead", {}, h("tr", {},
      ...["Node", "Current replicas", "Planned replicas", "Current data", "Planned data", "Incoming data"].map((title) => h("th", { scope: "col" }, title)))),
    h("tbody", {}, ...plan.nodes.map((n, i) => h("tr", {}, h("th", { scope: "row" }, dot(i), n.name, n.new && h("strong", { class: "state" }, "new"), n.leaves && h("strong", { class: "state" }, "removed")),
      h("td", {}, n.copiesBefore), h("td", {}, n.copiesAfter), h("td", {}, bar(n.bytesBefore / most, i), bytes(n.bytesBefore)),
      h("td", {}, bar(n.bytesAfter / most, i), bytes(n.bytesAfter)), h("td", {}, bytes(n.incoming)))))))));
}

/** Describes the data movement and its duration. @param {Plan} plan */
function summary(plan) {
  if (plan.moves === 0) return plan.nodesBefore === plan.nodesAfter && plan.copiesBefore === plan.copiesAfter ? "This is the current configuration." : "No data would move.";
  const time = plan.plusData ? `${lasting(plan.seconds)}, plus the time to transfer the data` : lasting(plan.seconds);
  return `Moving ${plural(plan.moves, "replica")} (${bytes(plan.bytes)}) would take about ${time}. The cluster remains available.`;
}

/**
 * The ring with all replicas, in the table's colors. Partitions that gain a replica are marked.
 * @param {string} title
 * @param {Plan} plan
 * @param {(p: Plan["partitions"][0]) => number[]} copies
 * @param {number} nodes
 */
const ring = (title, plan, copies, nodes) => h("figure", {}, h("figcaption", {}, h("h2", {}, title), h("span", { class: "when" }, plural(nodes, "node"))),
  svg("svg", { viewBox: "28 28 344 344", class: "ring", role: "img", "aria-label": `${title}: replica placement by partition` },
    ...bands(plan.partitions.map((p) => ({ ...p, leader: copies(p)[0] ?? -1, copies: copies(p) }))),
    marks(plan.partitions.filter((p) => copies(p).some((node) => !p.before.includes(node))))));

/** @param {number} i */
function dot(i) {
  const mark = h("span", { class: "dot", "aria-hidden": "true" });
  mark.style.setProperty("--hue", String(hue(i)));
  return mark;
}

/** @param {number} part @param {number} i */
function bar(part, i) {
  const fill = h("span", { class: "share", "aria-hidden": "true" });
  fill.style.inlineSize = `${(4 * part).toFixed(2)}em`;
  fill.style.setProperty("--hue", String(hue(i)));
  return fill;
}
