// BullMQ: jobs, some delayed, with a result that the producer waits for.

import { Queue, QueueEvents, Worker } from "bullmq";
import { address, jobs, rounds } from "./rounds.js";

const connection = { url: address, maxRetriesPerRequest: null };
const done = new Set();
const queue = new Queue("mails", { connection });
const events = new QueueEvents("mails", { connection });
const worker = new Worker("mails", async (job) => `sent ${job.data.name}`, { connection, concurrency: 5, stalledInterval: 1000 });
for (const part of [queue, events, worker]) part.on("error", () => {}); // the client reconnects
// The worker emits no event if it loses its connection as a job completes. QueueEvents reads completions from a stream.
events.on("completed", ({ returnvalue }) => done.add(returnvalue.replace("sent ", "")));
await Promise.all([queue.waitUntilReady(), events.waitUntilReady(), worker.waitUntilReady()]);

await rounds(async (round) => {
  await jobs(round, (name) => queue.add("mail", { name }, { delay: name.endsWith("7") ? 100 : 0, attempts: 3 }), done);
});
