// Helpers shared by the JavaScript applications. See application in applications_test.go.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

export const address = process.env.REDIS_URL;

// again retries an attempt until it succeeds.
export async function again(attempt) {
  for (const end = Date.now() + 30_000; ; await sleep(50)) {
    try {
      return await attempt();
    } catch (e) {
      if (Date.now() > end) throw e;
    }
  }
}

// until waits for a condition.
export async function until(condition, complaint) {
  for (const end = Date.now() + 30_000; !(await condition()); await sleep(20)) {
    if (Date.now() > end) throw new Error(complaint());
  }
}

// jobs exercises a queue. add enqueues a named job, and done contains the names of the completed jobs.
// Every job that add accepted must run.
export async function jobs(round, add, done) {
  const names = Array.from({ length: 20 }, (_, i) => `${round}-${i}`);
  await Promise.all(names.map((name) => again(() => add(name))));
  await until(() => names.every((name) => done.has(name)), () => `never ran: ${names.filter((name) => !done.has(name))}`);
}

export async function rounds(work) {
  for await (const round of createInterface({ input: process.stdin })) {
    try {
      await work(round);
      console.log("ok");
    } catch (e) {
      console.log(`error ${e.stack}`.replaceAll("\n", " "));
    }
  }
  process.exit(0);
}
