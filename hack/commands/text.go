package main

const introduction = `# Commands

This page lists the Redis commands that ringkv supports. Replies are identical to Redis 7.2, or to the later version that introduced a
command or option, unless the last column notes a difference. "Since" is the Redis or Valkey version that introduced the command; for a
module's command, it is the version of that module.

These rules apply to all commands:

- A write is acknowledged once a majority of replicas have it on disk, and reads see every acknowledged write. See
  [Guarantees](guarantees.md), which also explains which errors are [safe to retry](guarantees.md#errors).
- On the standard port (6379), a command can use keys from any slots. Multi-key commands are atomic across partitions,
  with [a few exceptions](guarantees.md#atomicity).
- On the [cluster port](clients.md#cluster-mode) (6380), all keys of a command must be in one slot, as in Redis Cluster, and only
  [database](key-groups.md#databases) 0 is available.
- An argument or value can be up to 64 MiB. See [Limits](limits.md).

This page is generated from the server's command table. The test suite compares replies to random commands with a real Redis server.`
