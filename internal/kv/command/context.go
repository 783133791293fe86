package command

import (
	"bytes"
	"math/rand/v2"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Context is what a command runs in. Whoever runs it holds the store's lock, for
// writing if the command writes.
type Context struct {
	Store *store.Store
	// Now is the time in milliseconds since the Unix epoch. For a write it is
	// the leader's, taken from the batch by Begin.
	Now int64
	// Partition and Partitions say which one the store is, out of how many.
	Partition, Partitions uint32
	// Databases says which databases of the cluster are whole.
	Databases ring.Layout
	// Database is that of commands with the flag WholeDatabase. Keys say themselves in which they are.
	// Whole: the partition has all of it.
	Database int
	Whole    bool
	// Table is what the command is from. Apply and Call.Run set it.
	Table *Table
	// Served are the calls that took elements which they may have waited for, by ID. Who runs the
	// context empties it.
	Served []uint64
	// InScript: a script has called the command.
	InScript bool
	// InLegacyScript: that script is from a batch format before 5, so commands must reply as they did then.
	InLegacyScript bool
	// Fed, if set, hears of each key that a script may have added something to.
	Fed func(key []byte)
	// Messages are what commands have published. Who runs the context sends them, if it led the partition
	// then, and empties it.
	Messages []Message
	// Published: a script of the command that Apply ran last has published a message.
	Published bool
	// Executed, if set, is called after each command that Execute ran, with its reply.
	Executed func(spec *Spec, args [][]byte, reply []byte)

	// Split is what a command has told the partition to do. Who runs the context takes it back.
	Split *SplitOff

	// Turned: a command was a step of a transaction over several partitions, so that others may be able to
	// go on. Unlocked are the keys that are not locked any more; they lie in the arguments. Who runs the
	// context takes both back.
	Turned   bool
	Unlocked [][]byte

	scanned uint32 // the partition that Cursor was asked for

	gathered map[string]struct{} // see Reaches
	missing  [][]byte            // see Reaches
	listed   map[string]struct{} // see HasNames
	unlisted [][]byte            // see HasNames

	inquiries *Inquiries // see Inquire

	brief, long bool // see TakesLong

	// checkLocks: a read runs while the partition has transaction locks. metLock: it came to a key that it has to wait for.
	checkLocks, metLock bool
	inFlightSince       int64 // see Call.InFlightSince

	same bool // see WroteSame

	hasRead bool // see noteRead
	readAt  uint64
	reads   *ReadSet // see CollectReads

	grown int64 // see Grown

	random rand.PCG // see Random
	// scratch is room to put a value together; it grows to what was needed.
	scratch []byte
}

// MaxValueBytes is the longest value that a command may make out of shorter ones.
// It is what a client can send by default, so that nothing is made that could not
// be copied. It is part of what commands mean, so it is no setting.
const MaxValueBytes = 64 << 20

// maxScratch is the room that a context keeps from one command to the next.
const maxScratch = 1 << 20

// SetString makes a key hold a string until expireAt (0: for ever), whatever it held before. What
// would be expired at once is deleted instead.
func (c *Context) SetString(key, value []byte, expireAt int64) {
	if expireAt != 0 && expireAt <= c.Now {
		c.Store.Delete(key)
		return
	}
	c.Store.Set(key, value, expireAt)
}

// Reaches tells whether the store has what a key holds. It has not if the key lies in another partition.
// Where keys of several were brought together, one that was not is noted, and taken to be absent: all will
// be done again with it, and nothing stays of what is done now.
func (c *Context) Reaches(key []byte) bool {
	if c.gathered != nil {
		if _, here := c.gathered[string(key)]; !here && key != nil {
			c.gathered[string(key)] = struct{}{}
			c.missing = append(c.missing, bytes.Clone(key))
		}
		return key != nil
	}
	if c.checkLocks && blocksRead(c.Store, c.Partition, key) {
		c.metLock = true
		return false
	}
	return c.Partitions <= 1 || c.Store.Has(key)
}

// IsGathered tells whether the store is a temporary one, in which the keys of several partitions were brought together.
func (c *Context) IsGathered() bool { return c.gathered != nil }

// Grown returns the bytes that large scripts have added since the batch began, and AddGrown adds to them.
func (c *Context) Grown() int64 { return c.grown }

// AddGrown counts what a large script has added; see Grown.
func (c *Context) AddGrown(bytes int64) { c.grown += bytes }

// WroteSame notes that a command has written what was there before, which counts as no change.
func (c *Context) WroteSame() { c.same = true }

// Room returns a buffer of n bytes of unknown content, valid until the next use.
func (c *Context) Room(n int) []byte {
	if n > cap(c.scratch) {
		if n > maxScratch {
			return make([]byte, n)
		}
		c.scratch = make([]byte, max(n, 2*cap(c.scratch)))
	}
	return c.scratch[:n]
}

// Scratch returns an empty buffer to append to, valid until the next use of the room. Keep takes it
// back.
func (c *Context) Scratch() []byte { return c.scratch[:0] }

// Keep remembers a buffer that Scratch returned, if it has grown.
func (c *Context) Keep(b []byte) {
	if cap(b) > cap(c.scratch) && cap(b) <= maxScratch {
		c.scratch = b
	}
}

// briefElements is how many elements a read may look at while others wait: some 0.1 ms.
const briefElements = 1000

// TakesLong tells whether a read of so many elements has to be executed elsewhere, since others wait
// for who does it here. Then the command returns at once. It asks before it adds to the reply.
func (c *Context) TakesLong(elements int) bool {
	c.long = c.long || c.brief && elements > briefElements
	return c.long
}

// Contexts lends contexts to reads, so that a read allocates nothing. The zero
// value is ready; any goroutine may use it.
type Contexts struct {
	pool  sync.Pool
	brief briefLocker
}

// Read runs a read on a store, whose lock it takes, and puts the reply into the
// call, which it does not complete. Now is in milliseconds since the Unix epoch. If a transaction over
// several partitions has one of the keys, or the partition has given some away, it only says so (Call.Locked,
// Call.Astray).
func (p *Contexts) Read(c *Call, st *store.Store, now int64, partition, partitions uint32, databases ring.Layout) {
	ctx, ok := p.pool.Get().(*Context)
	if !ok {
		ctx = new(Context)
	}
	ctx.Store, ctx.Now, ctx.Partition, ctx.Partitions, ctx.Databases = st, now, partition, partitions, databases
	ctx.brief, ctx.long = c.Brief, false
	if c.Brief {
		ctx.long = !p.brief.rLock(&st.RWMutex)
	} else {
		st.RLock()
	}
	if !ctx.long {
		c.readLocked(ctx)
		st.RUnlock()
	}
	if c.TakesLong = ctx.long; ctx.long {
		c.Out.Reset() // a transaction has begun with its reply
	}
	ctx.Store = nil
	p.pool.Put(ctx)
}

// readLocked runs a read while the caller holds the lock of the context's store.
func (c *Call) readLocked(ctx *Context) {
	st, partition := ctx.Store, ctx.Partition
	if c.Astray = ctx.Partitions > 1 && c.IsAstray(st); c.Astray {
		return
	}
	if c.Locked = st.Documents(store.Transactions) > 0 && c.meetsLock(st, partition); !c.Locked {
		ctx.checkLocks, ctx.metLock = !c.ReadAny && st.Documents(store.Transactions) > 0, false
		ctx.CollectReads(c.ReadSet())
		ctx.inFlightSince = c.InFlightSince
		c.runRead(ctx)
		ctx.CollectReads(nil)
		c.ReadAt = Position{Known: true, Partition: partition, Revision: st.Revision()}
		if c.Locked = ctx.metLock; c.Locked {
			c.Out.Reset()
		} else if c.Witness != nil {
			c.Witness.Executed(partition, Revisions{st.Revision(), st.Revision(), st.Revision()})
		}
	}
}
