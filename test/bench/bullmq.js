// Four BullMQ producers and one worker on a new queue. Prints the jobs per second and in all, or fails on any error or lost job.
// Arguments: the server's URL, the queue's name, and the duration in milliseconds.

import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const [url, name, duration] = process.argv.slice(1);
const producers = 4, maxBacklog = 100;
const connection = { url, maxRetriesPerRequest: null };
const fail = (error) => {
  console.error(error);
  process.exit(1);
};

let added = 0, completed = 0, running = true;
const queues = Array.from({ length: producers }, () => new Queue(name, { connection }));
const worker = new Worker(name, async () => {}, { connection, concurrency: 10 });
for (const part of [...queues, worker]) part.on("error", fail);
worker.on("failed", (_, error) => fail(error));
worker.on("completed", () => completed++);
await Promise.all([...queues, worker].map((part) => part.waitUntilReady()));

const adding = Promise.all(queues.map(async (queue) => {
  while (running) {
    if (added - completed >= maxBacklog) {
      await sleep(1);
    } else {
      await queue.add("job", { n: added++ }, { removeOnComplete: true });
    }
  }
})).catch(fail);
await sleep(duration / 2); // warm up
const before = completed, start = performance.now();
await sleep(Number(duration));
const rate = (1000 * (completed - before)) / (performance.now() - start);

running = false;
await adding;
for (const end = Date.now() + 30_000; completed < added; await sleep(5)) {
  if (Date.now() > end) fail(`${added - completed} of ${added} jobs did not complete`);
}
console.log(rate, completed);
process.exit(0);
