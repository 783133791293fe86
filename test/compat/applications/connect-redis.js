// express-session with connect-redis: a login persists across later requests.

import { createServer } from "node:http";
import { RedisStore } from "connect-redis";
import session from "express-session";
import { createClient } from "redis";
import { address, again, rounds } from "./rounds.js";

const client = createClient({ url: address });
client.on("error", () => {}); // the client reconnects
await client.connect();
const sessions = session({ store: new RedisStore({ client }), secret: "s", resave: false, saveUninitialized: false });
const server = createServer((request, response) =>
  sessions(request, response, (error) => {
    const name = request.url.slice(1);
    if (name) request.session.name = name;
    response.statusCode = error ? 500 : 200;
    response.end(error ? error.message : request.session.name);
  }),
);
await new Promise((listening) => server.listen(0, "127.0.0.1", listening));

async function visit(path, cookie) {
  const answer = await fetch(`http://127.0.0.1:${server.address().port}/${path}`, { headers: { cookie } });
  if (!answer.ok) throw new Error(await answer.text());
  return answer;
}

await rounds(async (round) => {
  for (let i = 0; i < 10; i++) {
    const name = `${round}-${i}`;
    const login = await again(() => visit(name, ""));
    const cookie = login.headers.get("set-cookie").split(";")[0];
    for (let j = 0; j < 3; j++) {
      const known = await again(async () => (await visit("", cookie)).text());
      if (known !== name) throw new Error(`${name} is known as "${known}"`);
    }
  }
});
