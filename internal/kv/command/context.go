package command

import (
	"bytes"
	"math/rand/v2"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Context is the execution environment of a command. The caller holds the store's lock while the command runs,
// exclusively if the command writes.
type Context struct {
	Store *store.Store
	// Now is the time in milliseconds since the Unix epoch. For a write it is
	// the leader's, taken from the batch by Begin.
	Now int64
	// Partition is the store's partition, and Partitions the total number of partitions.
	Partition, Partitions uint32
	// Databases specifies which databases of the cluster are single-partition.
	Databases ring.Layout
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
	// Fed, if set, is called for each key to which a script may have added elements.
	OnKeyReady func(key []byte)
	// Messages holds the messages published by commands. The context's owner delivers them if it was the leader at the
	// time, and clears the slice.
	Messages []Message
	// Published is set if a script published a message during the last Apply.
	Published bool
	// Executed, if set, is called after each command that Execute ran, with its reply.
	Executed func(spec *Spec, args [][]byte, reply []byte)

	// Split is the partition split requested by a command, if any. The context's owner clears it.
	Split *SplitRequest

	// TxnProgressed is set when a step of a cross-partition transaction has run, so waiting calls may be able to
	// proceed. Unlocked lists the keys that were unlocked; they alias the command's arguments. The context's owner
	// clears both.
	TxnProgressed bool
	Unlocked      [][]byte

	scanned uint32 // the partition named by the last cursor passed to Cursor

	gathered map[string]struct{} // see CanAccess
	missing  [][]byte            // see CanAccess
	listed   map[string]struct{} // see HasKeysMatching
	unlisted [][]byte            // see HasKeysMatching

	serverQueries *ServerQueries // see QueryServer

	inline, needsOffload bool // see ShouldOffload

	// checkLocks is set while a read runs in a partition that has transaction locks. hitLock is set when the read
	// encounters a key that it must wait for.
	checkLocks, hitLock bool
	inFlightSince       int64 // see Call.InFlightSince

	unchanged bool // see MarkUnchanged

	hasRead bool // see recordRead
	readAt  uint64
	reads   *ReadSet // see CollectReads

	grown int64 // see Grown

	random rand.PCG // see Random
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
// In a gathered store, a key that has not been fetched is recorded as missing and treated as absent; the current
// attempt is then discarded and repeated with that key.
func (c *Context) CanAccess(key []byte) bool {
	if c.gathered != nil {
		if _, here := c.gathered[string(key)]; !here && key != nil {
			c.gathered[string(key)] = struct{}{}
			c.missing = append(c.missing, bytes.Clone(key))
		}
		return key != nil
	}
	if c.checkLocks && blocksRead(c.Store, c.Partition, key) {
		c.hitLock = true
		return false
	}
	return c.Partitions <= 1 || c.Store.Owns(key)
}

// IsGathered reports whether the store is a temporary one that holds copies of keys from several partitions.
func (c *Context) IsGathered() bool { return c.gathered != nil }

// Grown returns the number of bytes that large scripts have added since the start of the batch.
func (c *Context) Grown() int64 { return c.grown }

// AddGrown records bytes added by a large script; see Grown.
func (c *Context) AddGrown(bytes int64) { c.grown += bytes }

// MarkUnchanged records that the command rewrote the existing value, which does not count as a change.
func (c *Context) MarkUnchanged() { c.unchanged = true }

// Buffer returns an uninitialized buffer of n bytes, valid until the scratch buffer is next used.
func (c *Context) Buffer(n int) []byte {
	if n > cap(c.scratch) {
		if n > maxScratch {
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

// ContextPool is a pool of contexts that lets reads run without allocating. The zero value is ready to use, and it is safe
// for concurrent use.
type ContextPool struct {
	pool   sync.Pool
	locker timedLocker
}

// Read runs a read under the store's read lock and writes the reply to c.Out without completing the call. now is in
// milliseconds since the Unix epoch. If a cross-partition transaction has locked one of the keys, or the partition has
// split since the call was routed, Read only sets Call.Locked or Call.WrongPartition.
func (p *ContextPool) Read(c *Call, st *store.Store, now int64, partition, partitions uint32, databases ring.Layout) {
	ctx, ok := p.pool.Get().(*Context)
	if !ok {
		ctx = new(Context)
	}
	ctx.Store, ctx.Now, ctx.Partition, ctx.Partitions, ctx.Databases = st, now, partition, partitions, databases
	ctx.inline, ctx.needsOffload = c.Inline, false
	if c.Inline {
		ctx.needsOffload = !p.locker.rLock(&st.RWMutex)
	} else {
		st.RLock()
	}
	if !ctx.needsOffload {
		c.readLocked(ctx)
		st.RUnlock()
	}
	if c.NeedsOffload = ctx.needsOffload; ctx.needsOffload {
		c.Out.Reset() // a transaction may have written part of its reply
	}
	ctx.Store = nil
	p.pool.Put(ctx)
}

// readLocked runs a read while the caller holds the lock of the context's store.
func (c *Call) readLocked(ctx *Context) {
	st, partition := ctx.Store, ctx.Partition
	if c.WrongPartition = ctx.Partitions > 1 && c.IsWrongPartition(st); c.WrongPartition {
		return
	}
	if c.Locked = st.MetadataCount(store.Transactions) > 0 && c.blockedByLock(st, partition); !c.Locked {
		ctx.checkLocks, ctx.hitLock = !c.ReadAny && st.MetadataCount(store.Transactions) > 0, false
		ctx.CollectReads(c.ReadSet())
		ctx.inFlightSince = c.InFlightSince
		c.runRead(ctx)
		ctx.CollectReads(nil)
		c.ReadAt = Position{Known: true, Partition: partition, Revision: st.Revision()}
		if c.Locked = ctx.hitLock; c.Locked {
			c.Out.Reset()
		} else if c.Observer != nil {
			c.Observer.Executed(partition, Revisions{st.Revision(), st.Revision(), st.Revision()})
		}
	}
}
