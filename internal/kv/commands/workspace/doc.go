// Package workspace executes calls whose keys span partitions as if all keys were in one store.
//
// The coordinator runs the calls in a temporary, partial store (store.NewPartial). A key's record is fetched from its partition
// when a command first names it, and a tree node when a command first visits it (cache.go). Each write is also recorded as
// commands for the partitions that own its keys (log.go). The cost of a call, in memory, on the network and in the logs, therefore
// follows what it reads and changes, not the size of its keys. A large value that moves to another partition is sent in blocks
// (transfer.go).
//
// A Result is speculative, because fetches take no locks. The coordinator (package node/txn) locks the keys that were used and
// checks that they have not changed. Then it commits the recorded commands, or else executes the calls again.
package workspace
