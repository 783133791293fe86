// Package node implements a kvnode process. A node owns a volume with the write-ahead log and the replicas on it, runs
// those replicas, and reports its status to the coordinator. It makes no placement decisions, and does not need the
// coordinator to serve clients, elect leaders or restart.
//
// # Services
//
// Everything that clients see is implemented by services, which Node.wire connects. None of them has access to the Node;
// see package service.
//
//	router     takes each call to the leaders of its partitions, and retries it
//	txn        cross-partition transactions, with two-phase commit
//	blocking   blocking pops and long polls
//	pubsub     carries messages between nodes
//	users      replicates the user list
//	backups    snapshots for backups, log archiving and restore
//	primary    chooses the node that Sentinel clients use
//	discovery  shares which clients have asked Sentinel for replicas
//	merges     copies a partition into its parent for a merge
//	watches    keeps the history of changes that watches read
//	tiering    moves cold values to the volume
//	role       replicates to a standby cluster, and fences a former primary
//	origin     keeps a copy of the volumes from acting for its original
//	keystats   hot keys and load
//	stall      keeps a long command from causing elections and timeouts
//
// They call the same service on other nodes through package peer.
//
// # The write path
//
// A write travels from a connection to the disks of a majority and back:
//
//	resp                       reads commands and submits them in batches
//	Router.Submit              finds the leader; package router has the details
//	 Replica.Submit            appends to the leader's queue, and wakes its shard
//	shard.round                processes the events for its replicas
//	 Replica.Flush             proposes the queue as one entry
//	 shard.flush               passes entries to the log and messages to peers
//	wal                        one write and one sync for all partitions
//	Replica.apply              runs once the entry is committed
//	 state.Machine.Apply       executes its commands
//	 shard.Finish
//	  Router.OnReplicaOutcome  replies or retries
package node
