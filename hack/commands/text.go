package main

const introduction = `# Commands

This page lists the Redis commands that ringkv supports, with their options up to Redis 8.8. Unless a note says otherwise, their replies are
identical to Redis 7.2, or to the later version that introduced a command or option. For the arguments of a command and what it does, see
the [Redis documentation](https://redis.io/commands/), or send ` + "`COMMAND DOCS NAME`" + ` to a node.

These rules apply to all commands:

- On the standard port (6379), a command can use keys from any slots. Multi-key commands are atomic across slots and partitions,
  with [a few exceptions](guarantees.md#atomicity).
- On the [cluster port](clients.md#cluster-mode) (6380), all keys of a command must be in one slot, as in Redis Cluster, and only
  [database](key-groups.md#databases) 0 is available.
- An argument or value can be up to 64 MiB. See [Limits](limits.md).

This page is generated from the server's command table.`
