// Package waiters holds the blocking commands of a partition.
//
// Blocking commands wait at the partition's leader, which sees every write. A write that may add elements to a key is
// immediately followed, in the same batch, by the commands blocked on that key:
//
//	batch  RPUSH jobs a b
//	       RINGKV.TAKE 7 BLPOP jobs 0      the oldest waiter
//	       RINGKV.TAKE 9 BLPOP jobs 5      the next one
//
// Waiters pop through the log like any write, so each element is delivered once. A waiter that finds nothing gets a
// null reply internally and stays blocked. A leader that steps down returns all waiters to their clients' nodes, which
// retry with the next leader.
//
// Stream entries go to every consumer group, so each group has its own queue. These waiters must also wake when their
// group is deleted or the key changes type, so the changes of every batch are inspected (see serveChanged).
//
// A client with keys in several partitions only watches its keys here, and its node pops when the watch is called (turns.go). The key
// is reserved in the meantime (reservations.go). So are the keys of a chain of moves that may need several batches (chains.go).
//
// After a leader change, waiters arrive in arbitrary order. The new leader therefore allows a short grace period before
// it hands out newly added elements.
//
// No wakeup is lost: a waiter that finds nothing retries if a key was signaled meanwhile, and a served waiter wakes the
// next one if elements remain.
package waiters
