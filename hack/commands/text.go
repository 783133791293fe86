package main

const introduction = `# Commands

This page lists the Redis commands that ringkv supports. Replies are identical to Redis 7.2 unless the last column notes a difference.
"Since" is the Redis or Valkey version that introduced the command.

These rules apply to all commands:

- A write is acknowledged once a majority of replicas have it on disk, and reads see every acknowledged write. See
  [Guarantees](guarantees.md), which also explains which errors are [safe to retry](guarantees.md#errors).
- On the standard port (6379), a command can use keys from any slots. Most multi-key commands are [atomic](guarantees.md#atomicity)
  across partitions; DEL, EXISTS and MGET are atomic only within each partition.
- On the [cluster port](clients.md#cluster-mode) (6380), all keys of a command must be in one slot, and only
  [database](databases.md) 0 is available.
- An argument or value can be up to 64 MiB. See [Limits](limits.md).

This page is generated from the server's command table. The test suite compares replies to random commands with a real Redis server.`

// unsupported lists the Redis 7.2 commands that may be absent from the command table, with the reason.
var unsupported = []struct{ commands, why string }{
	{"EVAL EVALSHA EVALSHA_RO EVAL_RO FCALL FCALL_RO", "There is no Lua. Conditional writes: SET IFEQ, DELIFEQ, MSETEX NX, and transactions with WATCH."},
	{"MULTI EXEC DISCARD WATCH UNWATCH WAIT WAITAOF", "Every acknowledged write is on stable storage on a majority of its replicas already."},
	{"BGREWRITEAOF BGSAVE LASTSAVE SAVE", "Every write is durable when it is acknowledged; there is nothing to save."},
	{"FAILOVER PSYNC REPLCONF REPLICAOF RESTORE-ASKING SLAVEOF SYNC", "Replication, failover and rebalancing are automatic. Use DUMP and RESTORE to copy keys to or from Redis."},
	{"ACL", "There is one user, default, without a password."},
	{"DEBUG LATENCY MODULE MONITOR SHUTDOWN SLOWLOG", "Monitor and manage nodes with metrics, kvctl and Kubernetes."},
	{"LOLWUT", "It only prints artwork. Use INFO server for the version."},
}
