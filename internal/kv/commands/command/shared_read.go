package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file has what a read across partitions needs from its Context; see twophase.Snapshot.

// ChangedSince reports whether a key may have changed or expired since a stamp that was taken at the time then, in Unix milliseconds.
func (c *Context) ChangedSince(key []byte, since store.Stamp, then int64) bool {
	it, changed := c.Store.Stamps.Head(key, since)
	c.checkExpiry(key, it)
	if changed || it.Expired(then) != it.Expired(c.Now) {
		return true
	}
	if it.Kind != store.Hash || it.NextExpiry() == 0 {
		return false
	}
	before, after := keyspace.OpenHash(c.Store, key, it, then), keyspace.OpenHash(c.Store, key, it, c.Now)
	return before.NumExpired() != after.NumExpired()
}

// RunIfReady runs one of the independent reads of a call with StepFetch, unless that would delay the others. If the read would wait for a
// lock, a write or the disk, would take long, or would grow the reply beyond limit, it adds nothing and returns false.
func (c *Context) RunIfReady(keys [][]byte, r *Reply, limit int, read func()) bool {
	hasLocks, hasCold := c.Store.MetadataCount(store.Transactions) > 0, c.Store.Tiering.HasCold()
	if slices.ContainsFunc(keys, func(key []byte) bool {
		return hasLocks && blocksRead(c.Store, c.Partition, key) || hasCold && c.mayBeCold(key)
	}) {
		return false
	}
	inline, lookups := c.inline, c.Lookups
	c.inline, c.checkLocks = true, hasLocks
	from := len(r.Buf)
	isDone := r.capped(limit, read) && !c.hitLock && !c.needsOffload
	if c.inline, c.checkLocks, c.hitLock, c.needsOffload = inline, false, false, false; !isDone {
		r.Buf, c.Lookups = r.Buf[:from], lookups
	}
	return isDone
}

func (c *Context) mayBeCold(key []byte) bool {
	it, _ := c.Store.Head(key)
	return it.IsCold() || it.HasTrees()
}
