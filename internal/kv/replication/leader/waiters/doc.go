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
//
// # Why reservations cannot deadlock
//
//   - A node may not take its turn, so calls and reservations lapse after maxTurn, or when its connection breaks. A write that has waited
//     for maxDelay ignores further reservations.
//   - A called client may need locks that the writer holds, so the steps of transactions ignore reservations. A step that reserves a key
//     says so in its reply, and its coordinator waits with RINGKV.SERVED after it has released all locks.
//   - Moves can form chains and cycles. A move ends its turn after its own reply, so the first write waits for the whole chain. A
//     transaction waits only for clients that were called after its commit.
//   - Two clients may be called on each other's keys. A pop waits only for older clients, and a ticket gives a client the same rank in all
//     partitions.
//
// For throughput, the pushes that have waited for one reservation share the next, and their clients are called together. A pipeline of up
// to 32 commands that could notice the difference does not run as a transaction on keys with blocked clients: its locks are refused, and it
// runs in stages.
package waiters
