// Redlock: mutual exclusion.

import Redis from "ioredis";
import Redlock from "redlock";
import { setTimeout as sleep } from "node:timers/promises";
import { address, again, rounds } from "./rounds.js";

const client = new Redis(address, { maxRetriesPerRequest: null });
client.on("error", () => {}); // the client reconnects
const locks = new Redlock([client], { retryCount: 100, retryDelay: 20, retryJitter: 10 });

await rounds(async (round) => {
  let inside = 0;
  const visit = async () => {
    const lock = await again(() => locks.lock(`lock:${round}`, 10_000));
    if (++inside !== 1) throw new Error(`${inside} have the lock`);
    await sleep(2);
    inside--;
    await lock.unlock().catch(() => {}); // the lock is already released, or will expire
  };
  await Promise.all(Array.from({ length: 5 }, visit));
});
