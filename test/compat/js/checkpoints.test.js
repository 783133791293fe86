// LangGraph's own suite for checkpoint savers, which needs an empty database for each test.

import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { validate } from "@langchain/langgraph-checkpoint-validation";
import { createClient } from "redis4";

const url = process.env.REDIS_URL;

validate({
  checkpointerName: "@langchain/langgraph-checkpoint-redis",
  async createCheckpointer() {
    const client = await createClient({ url }).connect();
    await client.flushDb();
    await client.quit();
    return RedisSaver.fromUrl(url);
  },
  destroyCheckpointer: (saver) => saver.end(),
});
