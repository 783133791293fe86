// Package node implements a kvnode process. A node owns a volume with the log and the replicas on it, routes every
// command to the leader of its partition, and reports its status to the coordinator. It makes no placement decisions,
// and does not need the coordinator to serve clients, elect leaders or restart.
//
// # The write path
//
// A write travels from a connection to the disks of a majority and back:
//
//	resp                     reads commands and submits them in batches
//	Node.Submit              splits a call into one part per partition
//	 batch.add               collects writes for partitions that this node leads
//	 batch.send
//	  writeOrder.admit       queues a write if earlier ones await a leader
//	  Node.propose           rejects a write that follows a rejected one
//	   Replica.Submit        appends to the replica's queue
//	shard.round              processes the events for its replicas
//	 Replica.Flush           proposes the queue as one entry
//	 shard.flush             passes entries to the log and messages to peers
//	wal                      one write and one sync for all partitions
//	Replica.apply            executes the commands once they are committed
//	 shard.Finish
//	  Node.onReplicaOutcome
//	   Node.handleOutcome    replies or retries
//	    Node.reply           completes the client's call
//
// If another node leads the partition, the write goes through Node.send and Node.forward instead of the batch. The
// leader receives it in Node.Forward and continues at Node.propose. Its Node.handleOutcome sends the reply back to
// Node.ForwardReply on the first node. If there is no leader, the write is queued (Node.retryOrFail) until one is
// elected, its deadline passes or its client disconnects.
//
// A leader with a lease answers reads immediately (Node.tryLeaseRead). Other reads follow the write path, but bypass
// the log.
package node
