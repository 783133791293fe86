package command

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A cross-partition transaction runs at the latest time of its partitions. If one of them is dated in the future, the others borrow that
// time for the transaction's writes, and keep their own, so that their other keys do not expire. A reset of the time could not tell the
// resulting expiry times from long TTLs. The namespace store.BorrowedTimes therefore has the borrowed time for each such key.

// minBorrowedMillis is more than clocks that agree can differ.
const minBorrowedMillis = 5000

// latestBorrowed names the entry with the latest of all borrowed times. The names of the others have a prefix.
const latestBorrowed = "latest"

func borrowedName(key []byte) string { return "key " + string(key) }

// RunAt sets the time of a transaction, in Unix milliseconds, until the end of the running program.
func (c *Context) RunAt(now int64) {
	c.Now = now
	if !c.Allows(formats.BorrowedTimes) || c.batchTime == 0 || c.isRead {
		return
	}
	latest := c.borrowedTime(latestBorrowed)
	if latest != 0 && latest <= c.batchTime { // real time has caught up
		c.ForgetBorrowedTimes()
	}
	c.isBorrowing = now > c.batchTime+minBorrowedMillis
}

// noteBorrowed records the current time for those keys of a write that have times in them.
func (c *Context) noteBorrowed(spec *Spec, args [][]byte) {
	for _, k := range spec.KeyArgs(args) {
		key := args[k.Index]
		it, _ := c.Store.Head(key)
		hasFieldTimes := it.Kind == store.Hash && it.NextExpiry() != 0
		if it.ExpireAt >= c.Now || hasFieldTimes || it.Kind == store.Stream {
			c.raiseBorrowedTime(borrowedName(key))
			c.raiseBorrowedTime(latestBorrowed)
		} else if c.BorrowedTime(key) != 0 {
			c.Store.PutMetadata(store.BorrowedTimes, borrowedName(key), nil)
		}
	}
}

func (c *Context) raiseBorrowedTime(name string) {
	if c.Now > c.borrowedTime(name) {
		c.Store.PutMetadata(store.BorrowedTimes, name, binary.BigEndian.AppendUint64(nil, uint64(c.Now)))
	}
}

func (c *Context) borrowedTime(name string) int64 {
	at := c.Store.Metadata(store.BorrowedTimes, name)
	if len(at) != 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(at))
}

// HasBorrowedTimes reports whether BorrowedTime can be other than 0.
func (c *Context) HasBorrowedTimes() bool { return c.Store.MetadataCount(store.BorrowedTimes) > 0 }

// BorrowedTime returns the latest borrowed time at which a key was written, in Unix milliseconds, or 0.
func (c *Context) BorrowedTime(key []byte) int64 {
	if !c.HasBorrowedTimes() {
		return 0
	}
	return c.borrowedTime(borrowedName(key))
}

// ForgetBorrowedTimes makes BorrowedTime 0 for all keys.
func (c *Context) ForgetBorrowedTimes() {
	for name := range c.Store.AllMetadata(store.BorrowedTimes) {
		c.Store.PutMetadata(store.BorrowedTimes, name, nil)
	}
}
