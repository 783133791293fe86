// Bee-Queue: a job queue.

import Queue from "bee-queue";
import { address, jobs, rounds } from "./rounds.js";

const options = { redis: { url: address }, stallInterval: 1000, removeOnSuccess: true };
const producer = new Queue("sums", { ...options, isWorker: false });
const worker = new Queue("sums", { ...options, getEvents: false });
const done = new Set();
for (const queue of [producer, worker]) queue.on("error", () => {}); // the client reconnects
await Promise.all([producer.ready(), worker.ready()]);
worker.process(5, async (job) => done.add(job.data.name).size);
worker.checkStalledJobs(1000).catch(() => {});

await rounds(async (round) => {
  await jobs(round, (name) => producer.createJob({ name }).retries(3).save(), done);
});
