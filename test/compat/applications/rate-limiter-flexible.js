// rate-limiter-flexible: ten of thirty requests are allowed.

import Redis from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { address, again, rounds } from "./rounds.js";

const client = new Redis(address, { enableOfflineQueue: true });
client.on("error", () => {}); // the client reconnects
const limiter = new RateLimiterRedis({ storeClient: client, keyPrefix: "limit", points: 10, duration: 60 });

await rounds(async (round) => {
  let allowed = 0, failed = 0;
  const request = async () => {
    try {
      await limiter.consume(round);
      allowed++;
    } catch (e) {
      if (e instanceof Error) failed++; // it may have been counted, so one fewer request may be allowed
    }
  };
  for (let i = 0; i < 3; i++) await Promise.all(Array.from({ length: 10 }, request));
  if (allowed > 10 || allowed + failed < 10) throw new Error(`${allowed} allowed, ${failed} failed`);
  const state = await again(() => limiter.get(round));
  if (state.consumedPoints < allowed) throw new Error(`only ${state.consumedPoints} counted`);
});
