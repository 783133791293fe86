// LangGraph: a graph that resumes from its checkpoints, and the store of long-term memories.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { Annotation, Command, interrupt, START, StateGraph } from "@langchain/langgraph";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { ShallowRedisSaver } from "@langchain/langgraph-checkpoint-redis/shallow";
import { RedisStore } from "@langchain/langgraph-checkpoint-redis/store";
import { dimensions, embeddings } from "./embeddings.js";
import { address, rounds } from "./rounds.js";

// The library reports a failure to create an index only on the console.
const logged = [];
console.error = (...parts) => logged.push(parts.join(" "));

const builder = new StateGraph(Annotation.Root({ steps: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) }))
  .addNode("draft", () => ({ steps: ["draft"] }))
  .addNode("review", () => ({ steps: [interrupt("approve?")] }))
  .addEdge(START, "draft")
  .addEdge("draft", "review");

// resume interrupts a graph and completes it with another connection, which it returns.
async function resume(Saver, config) {
  const [first, second] = [await Saver.fromUrl(address), await Saver.fromUrl(address)];
  await builder.compile({ checkpointer: first }).invoke({ steps: ["start"] }, config);
  await first.end();
  const graph = builder.compile({ checkpointer: second });
  assert.deepEqual((await graph.getState(config)).next, ["review"]);
  assert.deepEqual(await graph.invoke(new Command({ resume: "approved" }), config), { steps: ["start", "draft", "approved"] });
  return second;
}

async function checkpoints() {
  const config = { configurable: { thread_id: randomUUID() } };
  const saver = await resume(RedisSaver, config);
  const steps = async (options) => {
    const found = [];
    for await (const tuple of saver.list(config, options)) found.push(tuple.metadata.step);
    return found.sort((a, b) => a - b);
  };
  assert.deepEqual(await steps(), [-1, 0, 1, 2]);
  assert.deepEqual(await steps({ filter: { source: "input" } }), [-1]);
  assert.deepEqual(await steps({ filter: { step: 1 } }), [1]);
  await saver.deleteThread(config.configurable.thread_id);
  assert.deepEqual(await steps(), []);
  await saver.end();
  await (await resume(ShallowRedisSaver, { configurable: { thread_id: randomUUID() } })).end();
}

async function memories(round) {
  const store = await RedisStore.fromConnString(address, { index: { dims: dimensions, embed: embeddings, fields: ["text"] } });
  const [ann, bob] = [[round, "ann-1"], [round, "bob"]];
  await store.put(ann, "pet:1", { text: "a dog", age: 1 });
  await store.put(ann, "pet:1", { text: "a cat", age: 2 });
  await store.put(ann, "pet 2", { text: "a cat and a dog", age: 3 });
  await store.put(bob, "pet:1", { text: "a fish", age: 4 });
  assert.deepEqual((await store.get(ann, "pet:1")).value, { text: "a cat", age: 2 });
  assert.equal(await store.get(bob, "pet 2"), null);

  const ages = async (namespace, options) => (await store.search(namespace, options)).map((item) => item.value.age);
  assert.deepEqual(await ages([round]), [4, 3, 2]);
  assert.deepEqual(await ages(ann, { filter: { age: { $gt: 2 } } }), [3]);
  assert.deepEqual(await ages([round], { query: "cat", limit: 2 }), [2, 3]);
  assert.deepEqual(await store.listNamespaces({ prefix: [round] }), [ann, bob]);
  await store.delete(ann, "pet:1");
  assert.deepEqual(await ages([round], { query: "cat" }), [3, 4]);
  await store.close();
}

await rounds(async (round) => {
  await checkpoints();
  await memories(round);
  assert.deepEqual(logged, []);
});
