// Package router takes a client's call to the leader of each partition that it touches, and brings back the reply.
//
//	Submit ── strategy.Choose ── must be atomic across partitions ──> Transactions (package txn)
//	   │              └───────── may block ──> Blocking (package blocking)
//	   │ one part per partition, merged at the end
//	 Route ── local leader ──> replica ──> OnReplicaOutcome
//	   ├───── remote leader ──> forward ──> OnReply
//	   │              └───────> cluster client: MOVED (see redirect)
//	   └───── no leader, or not executed: wait for a leader and route again
//
// The wait ends at the call's deadline or when its client disconnects. A call is retried only if it cannot be executed
// twice as a result. Otherwise it fails with UNKNOWNRESULT, which no client retries automatically. Retries preserve the
// order of writes; see writeOrder. The calls of a pipeline take effect in order across partitions; see pipeline.go.
//
// The router finds partitions in its View of the cluster map, and their leaders in Leaders, which it learns from the
// local replicas and from announcements. Neither needs the coordinator to be running.
//
// # The path of a SET
//
//	resp                       reads commands and submits them in batches
//	Router.Submit
//	 Router.start              chooses strategy.Direct
//	  Router.startParts        finds the key's partition
//	   localWrites.add         collects writes for partitions that this node leads
//	 localWrites.send
//	  writeOrder.admit         queues a write if earlier ones await a leader
//	  Router.propose           rejects a write that follows a rejected one
//	   Replica.Submit          appends to the replica's queue
//	                           (package node: the write is replicated, made durable and applied)
//	Router.OnReplicaOutcome
//	 Router.handleOutcome      replies or retries
//	  Router.reply             completes the client's call
//
// If another node leads the partition, the write goes through Router.send and Router.forward instead of localWrites. The
// leader receives it in Router.handleForwarded and continues at Router.propose. Its Router.handleOutcome sends the
// reply back to Router.OnReply on the first node. If there is no leader, Router.retryOrFail queues the write.
//
// A leader with a lease answers reads immediately (Router.tryLeaseRead). Other reads follow the path of a write, but
// bypass the log.
package router
