// Formatting of numbers, sizes and times.

const grouped = new Intl.NumberFormat("en");

/** @param {number} n */
export const count = (n) => grouped.format(n);

/** @param {number} n @param {string} one the singular noun */
export const plural = (n, one) => `${count(n)} ${n === 1 ? one : /[^aeiou]y$/.test(one) ? one.slice(0, -1) + "ies" : one + "s"}`;

/** @param {number} n */
export function bytes(n) {
  let unit = 0;
  while (n >= 1023.95 && unit < 6) {
    n /= 1024;
    unit++;
  }
  return unit === 0 ? `${n} B` : `${n.toFixed(n < 99.95 ? 1 : 0)} ${"KMGTPE"[unit - 1]}iB`;
}

/** @param {number} n per second */
export const rate = (n) => n >= 9950 ? `${(n / 1000).toFixed(n >= 99500 ? 0 : 1)}k` : n >= 9.95 || n === 0 ? count(Math.round(n)) : n.toFixed(1);

/** @param {number} ms */
export const millis = (ms) => ms === 0 ? "–" : ms >= 995 ? `${(ms / 1000).toFixed(1)} s` : ms >= 9.95 ? `${Math.round(ms)} ms` : `${Number(ms.toPrecision(2))} ms`;

/** @param {number} part a fraction of 1 */
export const percent = (part) => `${Math.round(100 * part)}%`;

/** @param {Date} date */
export const time = (date) => date.toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", second: "2-digit", hour12: false });

/** An approximate duration. @param {number} seconds */
export const lasting = (seconds) => seconds < 100 ? plural(Math.max(1, Math.round(seconds)), "second")
  : seconds < 100 * 60 ? plural(Math.round(seconds / 60), "minute") : `${count(Math.round(seconds / 3600))} hours`;

/** A point in time, without the day if it is today. @param {number} at Unix milliseconds */
export function moment(at) {
  const date = new Date(at), today = date.toDateString() === new Date().toDateString();
  return today ? time(date) : `${date.toLocaleDateString("en-CA")} ${time(date).slice(0, 5)}`;
}

/** The time left until an instant, such as "5 min". @param {number} at Unix milliseconds */
export function remaining(at) {
  const seconds = Math.max(0, Math.round((at - Date.now()) / 1000));
  for (const [unit, size] of /** @type {[string, number][]} */ ([["d", 86400], ["h", 3600], ["min", 60]])) {
    if (seconds >= 2 * size) return `${Math.floor(seconds / size)} ${unit}`;
  }
  return `${seconds} s`;
}

/** @param {string} type as the HTTP API names it */
export const typeName = (type) => type.replace("_", " ");

/**
 * The hue of node i, which does not depend on the number of nodes. The first three divide the color wheel evenly, and each
 * further three bisect the widest gaps.
 * @param {number} i
 */
export function hue(i) {
  let between = 0;
  for (let round = Math.floor(i / 3), gap = 60; round > 0; round >>= 1, gap /= 2) between += gap * (round & 1);
  return (210 + 120 * (i % 3) + between) % 360;
}
