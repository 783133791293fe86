package main

const introduction = `# Commands

Every node takes these commands from any Redis client. Replies are those of Redis 7.2, byte for byte, except where the last
column says otherwise.

- There are databases 0 to 15. 1 to 15 are whole: all keys of one lie in one partition, as if it were a Redis of its own. Database
  0 is spread over all nodes. Cluster clients have number 0 only.
- A reply to a write means that the write is on disk on most copies of the key. Reads see every answered write, unless the
  connection has sent READONLY.
- Arguments and values can have up to 64 MiB.
- Keys may lie in any slots. Commands whose keys depend on each other, and MSET, are atomic wherever these lie; DEL, MGET and
  others deal with each partition for itself. Cluster clients (port 6380) need the same ` + "`{hash tag}`" + ` in the names of all keys
  of a command, or the answer is CROSSSLOT, as in Redis Cluster.
- CLUSTERDOWN: the command was not executed, send it again. UNKNOWNRESULT: it may have been; read before you write again. OOM,
  DISKFULL: no room for more; reads and deletes go on.

` + "`make generate`" + ` makes this page from the table of commands, and a test compares random commands with a real Redis.`

// missing are the commands of Redis 7.2 that the table may lack, and why.
var missing = []struct{ commands, why string }{
	{"EVAL EVALSHA EVALSHA_RO EVAL_RO FCALL FCALL_RO", "There is no Lua. Conditional writes: SET IFEQ, DELIFEQ, MSETEX NX, and transactions with WATCH."},
	{"MULTI EXEC DISCARD WATCH UNWATCH WAIT WAITAOF", "Every acknowledged write is on stable storage on a majority of its replicas already."},
	{"BGREWRITEAOF BGSAVE LASTSAVE SAVE", "Every write is durable when it is acknowledged; there is nothing to save."},
	{"FAILOVER PSYNC REPLCONF REPLICAOF RESTORE-ASKING SLAVEOF SYNC", "Replication, failover and rebalancing are automatic. Use DUMP and RESTORE to copy keys to or from Redis."},
	{"ACL", "There is one user, default, without a password."},
	{"DEBUG LATENCY LOLWUT MODULE MONITOR SHUTDOWN SLOWLOG", "Monitor and manage nodes with metrics, kvctl and Kubernetes."},
}
