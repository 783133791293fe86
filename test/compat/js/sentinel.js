// ioredis or node-redis through Sentinel. The last argument is a sentinelConfig; see sentinel_test.go.

import { readFileSync } from "node:fs";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { serve } from "./serve.js";

const library = process.argv[2].split("-via-")[0];
const { sentinels, name, password, sentinelPassword, ca } = JSON.parse(process.argv[4]);
const tls = ca ? { ca: readFileSync(ca) } : undefined;

let client;
if (library === "ioredis") {
  client = new Redis({ sentinels, name, password, sentinelPassword, tls, sentinelTLS: tls, enableTLSForSentinelMode: !!tls });
  client.on("error", () => {}); // the test checks only command errors
} else {
  const socket = tls ? { tls: true, ...tls } : {};
  client = createSentinel({
    name,
    sentinelRootNodes: sentinels,
    nodeClientOptions: { password, socket },
    sentinelClientOptions: { password: sentinelPassword, socket },
  });
  client.on("error", () => {});
  await client.connect();
}
await serve(client);
