// Package state implements the state machine of a partition. A Machine applies one log entry at a time to a store and
// returns the entry's Effects. Replicas use it for committed entries, and restores for the archived log.
//
// Applying an entry is deterministic. Commands take their time and random numbers from the entry, so machines that apply
// the same entries to equal stores end with equal stores.
//
// This is the only package that locks a store. A store.Store has no lock of its own: code that shares one wraps it in a
// Store, which provides reads, snapshots and scoped access.
//
// Subscribers receive the committed changes of a Store as one feed, from which they can derive state such as an index.
//
// A Machine knows nothing of Raft, and leaves reading cold values to an owner that must not block.
// Its owner decides which entries to apply, and acts on their
// effects after the store is unlocked: for example, a leader publishes an entry's messages, while followers and restores
// discard them.
package state
