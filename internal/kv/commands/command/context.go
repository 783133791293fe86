package command

import (
	"math/rand/v2"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Context is the execution environment of a command. The caller holds the store's lock while the command runs,
// exclusively if the command writes.
type Context struct {
	Store *store.Store
	// Now is the time in milliseconds since the Unix epoch. For a write it is
	// the leader's, taken from the batch by Begin.
	Now int64
	// Micros is the time of the next script, in Unix microseconds, or 0 to use Now. See ScriptTime.
	Micros int64
	// Format is the format of the batch or script that is running, or 0 outside the log. See Allows.
	Format int
	// Partition is the store's partition, and Partitions the total number of partitions.
	Partition, Partitions uint32
	// HasAllSlots is set if the store belongs to the only partition with slots; see SetStore.
	HasAllSlots bool
	// Databases specifies which databases of the cluster are single-partition.
	Databases ring.Layout
	// LayoutChange is the store's latest change of layout, which overrides the cluster's initial Databases; see SetStore.
	LayoutChange ring.LayoutChange
	// Database is the database that DatabaseWide commands operate on; stored keys encode their own database.
	// SinglePartition is set if this partition holds all of that database.
	Database        int
	SinglePartition bool
	// Table is the table that the command belongs to. Apply and Call.Run set it.
	Table *Table
	// Served lists the IDs of the blocking calls that received elements. The context's owner clears it.
	Served []uint64
	// InScript is set if the command was called by a script.
	InScript bool
	// InLegacyScript is set if that script is in a batch of a format before 5, so commands must reply as they did in
	// that format.
	InLegacyScript bool
	// OnKeyReady, if set, is called for each key to which a script may have added elements.
	OnKeyReady func(key []byte)
	// Appended lists the streams that have got entries, if CollectsAppended is set. The context's owner clears it.
	Appended         []string
	CollectsAppended bool
	// Messages holds the messages published by commands. The context's owner delivers them if it was the leader at the
	// time, and clears the slice.
	Messages []Message
	// Published is set if a script published a message during the last Apply.
	Published bool
	// Executed, if set, is called after each command that Execute ran, with its reply.
	Executed func(spec *Spec, args [][]byte, reply []byte)

	// Workspace is set if the store is a temporary one that holds copies of keys from several partitions.
	Workspace Workspace
	// Equivalents is set by a write in a Workspace whose parts would do more in their partitions than it has done, as for a truncated
	// XREADGROUP, or whose results are much larger than its arguments. It holds single-key commands with the same effect. The workspace
	// clears it.
	Equivalents [][][]byte
	// EquivalentsGrowth, if set, has the bytes that each of them has added, which can be more than its size.
	EquivalentsGrowth []int64
	// ServerQueries, if set, lets scripts call commands that describe the server.
	ServerQueries *ServerQueries
	// CountReceivers, if set, lets scripts use the reply of PUBLISH, which no replica knows. Without it, they need the client's node.
	CountReceivers func(Message) int64
	// HasNodeScope is set while a workspace runs a call with a NodeScope.
	HasNodeScope bool

	// CountsLookups is set if commands add to Lookups, which only one replica may do. The context's owner clears Lookups.
	CountsLookups bool
	Lookups       Lookups

	// Split is the partition split requested by a command, if any. The context's owner clears it.
	Split *SplitRequest
	// Merge is the step of a partition merge requested by a command, if any. The context's owner clears it.
	Merge *MergeRequest
	// CopyFrozen is set when a command has completed the copy of a child partition. The context's owner clears it.
	CopyFrozen bool
	// ResetTo is the time to which a command has reset the partition, or 0. The context's owner clears it.
	ResetTo int64
	// ReplayChild applies log entries of a child partition to its copy. It is nil unless the context applies a log.
	ReplayChild func(entries [][]byte) error
	// ReplayPrimary applies a batch from the log of a primary cluster to the store. It is nil unless the context applies the
	// partition's own log.
	ReplayPrimary func(batch.Batch) error
	// FailReplica makes the entry fail on this replica, for a fault that the other replicas do not have. It is set with ReplayPrimary.
	FailReplica func(error)

	// TxnProgressed is set when a step of a cross-partition transaction has run, so waiting calls may be able to
	// proceed. Unlocked lists the keys that were unlocked; they alias the command's arguments. The context's owner
	// clears both.
	TxnProgressed bool
	Unlocked      [][]byte

	batchTime   int64 // Now, unless a transaction has set that; see RunAt
	isBorrowing bool  // the transaction's time is far ahead of it

	scanned uint32 // the partition named by the last cursor passed to Cursor

	inline, needsOffload bool // see ShouldOffload
	scripts              inlineScripts

	// checkLocks is set while a read runs in a partition that has transaction locks. hitLock is set when the read
	// encounters a key that it must wait for.
	checkLocks, hitLock bool
	inFlightSince       int64 // see Call.InFlightSince

	isRead, noTouch bool // the context belongs to a ContextPool; see Call.NoTouch
	misses          int  // lookups of the running command that found no key

	unchanged bool // see MarkUnchanged
	nonLocal  bool // see MarkNonLocal

	hasRead bool // see recordRead
	readAt  uint64
	reads   *ReadSet // see CollectReads

	// SearchSteps counts the work of paths in JSON documents, lookups in Bloom filters and digests in conditions, in the steps of package
	// document. It is the same on every replica. A script clears it before each command.
	SearchSteps int64
	// DocumentWork belongs to the last JSON command.
	DocumentWork *document.Work
	// WorkLimit belongs to the running transaction.
	WorkLimit WorkLimit
	work      int64 // see CountWork

	grown  int64         // see Grown
	growth growthAccount // see LimitGrowth

	random   rand.PCG // see Random
	choices  rand.PCG // see Choice
	hasDrawn bool     // see HasDrawnRandom
	// scratch is a reusable buffer for building values.
	scratch []byte
}

// MaxValueBytes limits the length of a value that a command builds from shorter ones. It equals the default limit on
// what a client can send, so every value can be copied. It is part of the commands' semantics and therefore not
// configurable.
const MaxValueBytes = 64 << 20

// maxScratch is the largest scratch buffer that a context retains between commands.
const maxScratch = 1 << 20

// SetString sets key to a string value, replacing any previous value. An expireAt of 0 means no expiry. If expireAt has
// already passed, the key is deleted instead.
func (c *Context) SetString(key, value []byte, expireAt int64) {
	if expireAt != 0 && expireAt <= c.Now {
		c.Store.Delete(key)
		return
	}
	c.Store.Set(key, value, expireAt)
}

// CanAccess reports whether key can be accessed in this store, which is not the case if it belongs to another partition.
func (c *Context) CanAccess(key []byte) bool {
	if c.Workspace != nil {
		return key != nil && c.Workspace.Load(key)
	}
	if c.checkLocks && blocksRead(c.Store, c.Partition, key) {
		c.hitLock = true
		return false
	}
	return c.Partitions <= 1 || c.Store.Slots.Owns(key)
}

// SetStore makes the context run commands on the store of its partition. partitions comes from the node's cluster map, which may be
// older or newer than the entry that is applied. Only the store's slots therefore decide whether there are other partitions, and
// nothing that a command writes may depend on their number. The caller must hold the store's lock.
func (c *Context) SetStore(st *store.Store, partitions uint32) {
	c.Store, c.Partitions, c.HasAllSlots = st, partitions, st.Slots.OwnsAll()
	c.LayoutChange = st.LayoutChange()
	c.Databases = c.LayoutChange.Or(c.Databases)
	if !c.HasAllSlots {
		c.Partitions = max(partitions, c.Partition+1, 2)
	}
}

// Grown returns the number of bytes that large scripts have added since the start of the batch.
func (c *Context) Grown() int64 { return c.grown }

// AddGrown records bytes added by a large script; see Grown.
func (c *Context) AddGrown(bytes int64) { c.grown += bytes }

// MarkAppended records that the command has added an entry to a stream.
func (c *Context) MarkAppended(key []byte) {
	if n := len(c.Appended); c.CollectsAppended && (n == 0 || c.Appended[n-1] != string(key)) {
		c.Appended = append(c.Appended, string(key))
	}
}

// MarkUnchanged records that the command rewrote the existing value, which does not count as a change.
func (c *Context) MarkUnchanged() { c.unchanged = true }

// Buffer returns an uninitialized buffer of n bytes, valid until the scratch buffer is next used.
func (c *Context) Buffer(n int) []byte {
	if n > cap(c.scratch) {
		if n > maxScratch {
			heapguard.Before(n)
			return make([]byte, n)
		}
		c.scratch = make([]byte, max(n, 2*cap(c.scratch)))
	}
	return c.scratch[:n]
}

// Scratch returns the empty scratch buffer for appending, valid until its next use. Pass the result to KeepScratch to
// retain its capacity.
func (c *Context) Scratch() []byte { return c.scratch[:0] }

// KeepScratch retains a buffer obtained from Scratch if it has grown.
func (c *Context) KeepScratch(b []byte) {
	if cap(b) > cap(c.scratch) && cap(b) <= maxScratch {
		c.scratch = b
	}
}

// maxInlineElements is the number of elements that an inline read may visit, which takes about 0.1 ms.
const maxInlineElements = 1000

// ShouldOffload reports whether a read of the given number of elements is too slow to run inline (see Call.Inline). If so,
// the command must return immediately. Commands call it before writing to the reply.
func (c *Context) ShouldOffload(elements int) bool {
	c.needsOffload = c.needsOffload || c.inline && elements > maxInlineElements
	return c.needsOffload
}

// OffloadsItself reports whether a call may start on a goroutine that serves other clients: it is only proposed there, or asks
// ShouldOffload. That holds for the commands with keys, and for the reads that visit all keys.
func (s *Spec) OffloadsItself() bool {
	return s.HasKeys() || (s.Flags&DatabaseWide != 0 && !s.IsWrite())
}

// ContextPool is a pool of contexts that lets reads run without allocating. The zero value is ready to use, and it is safe
// for concurrent use.
type ContextPool struct {
	pool    sync.Pool
	scripts scriptHistory
}

// Read runs a read and writes the reply to c.Out without completing the call. now is in milliseconds since the Unix epoch.
// If a cross-partition transaction has locked one of the keys, or the partition has split since the call was routed, Read
// only sets Call.Locked or Call.WrongPartition. It does not lock the store; for a shared store, use state.Store.Read.
func (p *ContextPool) Read(c *Call, st *store.Store, now int64, partition, partitions uint32, databases ring.Layout) {
	ctx, ok := p.pool.Get().(*Context)
	if !ok {
		ctx = new(Context)
	}
	ctx.Now, ctx.Micros, ctx.Partition, ctx.Databases = now, c.Micros, partition, databases
	if ctx.SetStore(st, partitions); ctx.LayoutChange.Count > 0 {
		ctx.Now = max(now, st.LayoutTime()) // the caller may have read its clock before the change was applied
	}
	ctx.inline, ctx.needsOffload, ctx.isRead, ctx.noTouch = c.Inline, false, true, c.NoTouch
	ctx.CountsLookups = true
	ctx.scripts = inlineScripts{stepsLeft: maxInlineSteps, history: &p.scripts}
	c.readLocked(ctx)
	if c.NeedsOffload = ctx.needsOffload; ctx.needsOffload {
		c.Out.Reset() // a transaction may have written part of its reply
	}
	if ctx.Store = nil; !st.Tiering.Missed() { // otherwise a command may have been interrupted
		p.pool.Put(ctx)
	}
}

// readLocked runs a read while the caller holds the lock of the context's store.
func (c *Call) readLocked(ctx *Context) {
	st, partition := ctx.Store, ctx.Partition
	if c.WrongPartition = ctx.Partitions > 1 && c.IsWrongPartition(st); c.WrongPartition {
		return
	}
	if access := st.Access(); access != store.Writable && c.stoppedByAccess(access) {
		return
	}
	if c.Locked = st.MetadataCount(store.Transactions) > 0 && c.blockedByLock(st, partition); !c.Locked {
		if c.IsWrongLayout(ctx.LayoutChange, ctx.Databases) {
			c.Out.LayoutError(ctx.LayoutChange)
			return
		}
		ctx.checkLocks, ctx.hitLock = c.respectsLocks() && st.MetadataCount(store.Transactions) > 0, false
		ctx.CollectReads(c.ReadSet())
		ctx.inFlightSince = c.InFlightSince
		if c.runRead(ctx); st.Tiering.Missed() {
			return
		}
		if !ctx.needsOffload && !ctx.hitLock {
			ctx.recordUses(c.Spec, c.Args)
			st.CountLookups(ctx.Lookups.Hits, ctx.Lookups.Misses)
		}
		ctx.CollectReads(nil)
		c.ReadAt = Position{Known: true, Partition: partition, Revision: st.Revision()}
		if c.Locked = ctx.hitLock; c.Locked {
			c.Out.Reset()
		} else if c.Observer != nil {
			c.Observer.Executed(partition, Revisions{st.Revision(), st.Revision(), st.Revision()})
		}
	}
}
