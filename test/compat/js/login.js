// ioredis and node-redis log in: with a URL, with options, and with a wrong password. Arguments:
// the URLs of a plain port and a cluster port, both with a username and password.

import assert from "node:assert";
import { Cluster, Redis } from "ioredis";
import { createClient, createCluster } from "redis";

const [plain, cluster] = process.argv.slice(2);
const url = new URL(plain);
const [username, password] = [url.username, url.password].map(decodeURIComponent);
const at = (u) => ({ host: new URL(u).hostname, port: Number(new URL(u).port) });

for (const io of [new Redis(plain), new Redis({ ...at(plain), username, password })]) {
  assert.equal(await io.call("ACL", "WHOAMI"), username);
  io.disconnect();
}
const ioCluster = new Cluster([at(cluster)], { redisOptions: { username, password } });
for (let i = 0; i < 20; i++) assert.equal(await ioCluster.set(`login:io:${i}`, i), "OK"); // on all nodes
ioCluster.disconnect();
const refused = new Redis({ ...at(plain), username, password: "wrong", retryStrategy: null, maxRetriesPerRequest: 0 });
const said = await new Promise((resolve) => refused.on("error", resolve));
assert.match(said.message, /WRONGPASS/);
refused.disconnect();

const node = await createClient({ url: plain }).connect();
assert.equal(await node.sendCommand(["ACL", "WHOAMI"]), username);
await node.close();
const nodeCluster = createCluster({ rootNodes: [{ url: cluster }], defaults: { username, password } });
await nodeCluster.connect();
for (let i = 0; i < 20; i++) assert.equal(await nodeCluster.set(`login:node:${i}`, `${i}`), "OK");
await nodeCluster.close();
const wrong = createClient({ username, password: "wrong", socket: { ...at(plain), reconnectStrategy: false } });
wrong.on("error", () => {});
await assert.rejects(wrong.connect(), /WRONGPASS/);
console.log("ok");
process.exit(0);
