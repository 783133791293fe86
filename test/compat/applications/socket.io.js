// Socket.IO: two servers share their rooms, and clients of one send messages to clients of the other.

import { createServer } from "node:http";
import { createAdapter } from "@socket.io/redis-adapter";
import { createClient } from "redis";
import { Server } from "socket.io";
import { io } from "socket.io-client";
import { address, again, rounds, until } from "./rounds.js";

async function serve() {
  const pub = createClient({ url: address }), sub = pub.duplicate();
  for (const client of [pub, sub]) client.on("error", () => {}); // the client reconnects
  await Promise.all([pub.connect(), sub.connect()]);
  const http = createServer();
  const server = new Server(http, { adapter: createAdapter(pub, sub, { requestsTimeout: 1000 }) });
  server.on("connection", (socket) => socket.on("enter", (room, entered) => entered(socket.join(room))));
  await new Promise((listening) => http.listen(0, "127.0.0.1", listening));
  return { server, url: `http://127.0.0.1:${http.address().port}` };
}

const [one, other] = await Promise.all([serve(), serve()]);
const heard = new Set();
const client = io(one.url, { transports: ["websocket"] });
client.on("news", (text) => heard.add(text));
await new Promise((connected) => client.on("connect", connected));

await rounds(async (round) => {
  await again(() => client.timeout(1000).emitWithAck("enter", round));
  // A message that is published while a subscriber reconnects is lost, so it is sent again.
  for (let i = 0; i < 5; i++) {
    await until(async () => {
      other.server.to(round).emit("news", `${round}-${i}`);
      await new Promise((later) => setTimeout(later, 10));
      return heard.has(`${round}-${i}`);
    }, () => `the other server's message ${i} never arrived`);
  }
  const everywhere = await again(() => other.server.in(round).fetchSockets());
  if (everywhere.length !== 1) throw new Error(`${everywhere.length} sockets in the room`);
});
