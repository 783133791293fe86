package state

import (
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Entry is a log entry to apply. Only Batch affects the store; the other fields may differ between replicas.
type Entry struct {
	Batch batch.Batch
	// Notify adds the keyspace notifications that the store's settings enable to Effects.Messages, and counts keyspace hits.
	Notify bool
	// OnKeyReady, if not nil, is called for each key to which a script or SWAPDB may have added elements. The store's
	// write lock is held.
	OnKeyReady func(key []byte)
	// OnAppended, if not nil, is called after each command that has set Context.Appended. It may read the context's store, whose write
	// lock is held. If the entry misses, it is called again in the next attempt.
	OnAppended func(*command.Context)
	// Time, if not nil, is told if the entry resets the partition's time.
	Time Time
	// MayMiss makes Apply return Effects.Missed instead of waiting for cold values. Loads is what the last attempt returned, or nil.
	MayMiss bool
	Loads   *store.Loads
	// CopyRoom, unless it is 0, is the memory that the entry may take before it revokes the open snapshots; see store.Store.LimitCopies.
	CopyRoom int64
}

// Time is the time that the readers of a store use.
type Time interface {
	// Rewind takes it back to a Unix time in milliseconds. The store's write lock is held.
	Rewind(to int64)
}

// Effects describes what an entry did, and the work that it leaves to the machine's owner.
type Effects struct {
	// Missed is set if the entry needs cold values. It has had no effect: the owner fetches them, and applies the entry again.
	Missed *store.Loads
	// Commands is the number of commands executed.
	Commands int
	// RevisionBefore and RevisionAfter are the store's revisions before and after the entry's commands.
	RevisionBefore, RevisionAfter uint64
	// Served lists the IDs of the blocking calls that received elements. The next Apply reuses the slice.
	Served []uint64
	// Messages holds the pub/sub messages to deliver. The next Apply reuses the slice, but not the messages' contents.
	// The owner may clear it to free them earlier.
	Messages []command.Message
	// Deferred lists the commands that had no effect because of the entry's command.GrowthLimit, in order. The observer
	// sees no result for them. The next Apply reuses the slice.
	Deferred []Deferred
	// Split is the partition split that the entry requests, if any. The owner validates it and then calls Split.
	Split *command.SplitRequest
	// Merge is the step of a partition merge that the entry holds, if any. The owner calls Freeze or Absorb.
	Merge *command.MergeRequest
	// CopyFrozen is set if the entry has completed the copy of a child partition, so the leader can absorb it.
	CopyFrozen bool
	// LayoutChanged is set if the entry changed the layout of database 0.
	LayoutChanged bool
	// TimeReset is set if the entry has reset the partition's time.
	TimeReset bool
	// TxnProgressed is set if a step of a cross-partition transaction ran, so waiting calls may be able to proceed.
	TxnProgressed bool
	// Unlocked lists the keys that transactions unlocked. They alias the entry.
	Unlocked [][]byte
}

// Deferred is a command that its proposer must propose again.
type Deferred struct {
	Index int
	// Exceeded is set if the command exceeded the growth limit. Otherwise it depends on one that did.
	Exceeded bool
}

// An Observer follows an entry command by command, and connects the commands to the calls that wait for them. Its
// methods run under the store's write lock, so they must not block, lock the store or modify it.
//
// Commands are numbered from 0. The entry's list of request IDs does not count as a command.
type Observer interface {
	// Call returns the call that receives the reply and the read set of command i. If it returns nil, the machine
	// builds the reply in its own buffer, and omits the results of very large reads.
	Call(i int) *command.Call
	// Executed is called after command i.
	Executed(i int, r Result)
}

// Result is the outcome of one command. Args and Reply are valid only during the call to Observer.Executed.
type Result struct {
	Args      [][]byte
	Reply     *command.Reply
	Revisions command.Revisions
	// RequestID, if HasRequestID is set, identifies the forwarded write or the blocking call that the command completed.
	// A retry of the request has the same ID.
	RequestID    uint64
	HasRequestID bool
	// Published is set if a script in the command published a message.
	Published bool
}
