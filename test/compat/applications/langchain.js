// LangChain: both vector stores, with filters.

import assert from "node:assert/strict";
import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text } from "@langchain/redis";
import { createClient } from "redis4";
import { embeddings } from "./embeddings.js";
import { address, rounds } from "./rounds.js";

const redisClient = await createClient({ url: address }).connect();

const documents = [
  { pageContent: "cat", metadata: { kind: "indoor", age: 1, about: "sleeps all day", home: [10, 50] } },
  { pageContent: "cat and dog", metadata: { kind: "outdoor", age: 5, about: "playing in gardens", home: [10.1, 50] } },
  { pageContent: "fish", metadata: { kind: "indoor", age: 9, about: "swims all night", home: [-70, -33] } },
];

const contents = (found) => found.map((document) => document.pageContent);

async function basicStore(indexName) {
  const store = new RedisVectorStore(embeddings, { redisClient, indexName });
  // The library numbers new keys by the count in FT.INFO, so a count that lags would overwrite documents.
  for (const document of documents) await store.addDocuments([document]);
  const found = await store.similaritySearchWithScore("cat", 10);
  assert.deepEqual(found.map(([{ pageContent, metadata }]) => ({ pageContent, metadata })), documents);
  assert.ok(Math.abs(found[0][1]) < 1e-6 && Math.abs(found[1][1] - 0.286) < 1e-3, `distances ${found.map(([, distance]) => distance)}`);
  assert.deepEqual(contents(await store.similaritySearch("cat", 10, ["all", "none"])), ["cat", "fish"]);
  await store.delete({ deleteAll: true });
  assert.equal(await store.checkIndexExists(), false);
  assert.deepEqual(await redisClient.keys(`doc:${indexName}:*`), []);
}

async function fluentStore(indexName) {
  const customSchema = Object.entries({ kind: "tag", age: "numeric", about: "text", home: "geo" }).map(([name, type]) => ({ name, type }));
  const store = await FluentRedisVectorStore.fromDocuments(documents, embeddings, { redisClient, indexName, customSchema });
  const finds = async (filter, expected) =>
    assert.deepEqual(contents(await store.similaritySearch("cat", 2, filter)), expected, `${filter}`);
  await finds(undefined, ["cat", "cat and dog"]);
  await finds(Tag("kind").eq("indoor"), ["cat", "fish"]);
  await finds(Tag("kind").ne("indoor").or(Num("age").gt(5)), ["cat and dog", "fish"]);
  await finds(Num("age").between(2, 9).and(Text("about").match("all")), ["fish"]);
  await finds(Text("about").eq("all day"), ["cat"]);
  await finds(Text("about").wildcard("gard*"), ["cat and dog"]);
  await finds(Text("about").fuzzy("nihgt"), ["fish"]);
  await finds(Geo("home").outside(10, 50, 20, "km"), ["fish"]);
  assert.deepEqual((await store.similaritySearch("fish", 1))[0].metadata, documents[2].metadata);
  assert.equal(await store.dropIndex(true), true);
}

await rounds(async (round) => {
  await basicStore(`${round}basic`);
  await fluentStore(`${round}fluent`);
});
