package command

import (
	"github.com/ringkv/ringkv/internal/kv/keyspace"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// The doors to what keys hold. Each is for one type: a missing key gives an empty value, and one that
// holds another type the error reply and false.

// Item returns what a key holds, whatever its type is. It does not exist (see store.Item) if there
// is no such key, or if it has expired, also field by field.
func (c *Context) Item(key []byte) store.Item {
	it, _ := c.Store.Get(key)
	if c.inFlightSince != 0 || c.checkLocks {
		c.checkExpiry(key, it)
	}
	if it.Expired(c.Now) || keyspace.IsOver(c.Store, it, c.Now) {
		return store.Item{}
	}
	return it
}

// checkExpiry makes a read wait if it finds something expired that a write in flight, or the transaction that has locked the key,
// may have found alive. Either could extend the key's life, and the key would come back after the read has reported it gone.
func (c *Context) checkExpiry(key []byte, it store.Item) {
	expired := it.Expired(c.Now)
	if !expired && (it.Kind != store.Hash || it.Due() == 0 || it.Due() >= c.Now) {
		return
	}
	inFlight := c.inFlightSince != 0 && c.inFlightSince < c.Now && !it.Expired(c.inFlightSince)
	c.metLock = c.metLock || inFlight || c.checkLocks && IsLocked(c.Store, key, nil)
}

// item returns what a key holds if it is of that kind, or does not exist.
func (c *Context) item(key []byte, kind store.Kind, r *Reply) (it store.Item, ok bool) {
	it = c.Item(key)
	if it.Exists() && it.Kind != kind {
		r.Error(ErrWrongType)
		return store.Item{}, false
	}
	return it, true
}

// String returns the string that a key holds. It is what GET consists of, so it calls as little as it
// can: an item is copied with each return.
func (c *Context) String(key []byte, r *Reply) (it store.Item, ok bool) {
	it, _ = c.Store.Get(key)
	switch {
	case it.Expired(c.Now):
		c.checkExpiry(key, it)
		it = store.Item{}
	case it.Kind != store.String:
		return c.item(key, store.String, r)
	}
	return it, true
}

// Hash opens the hash that a key holds. Who changes it saves it.
func (c *Context) Hash(key []byte, r *Reply) (h keyspace.Hash, ok bool) {
	it, ok := c.item(key, store.Hash, r)
	if ok {
		h = keyspace.OpenHash(c.Store, key, it, c.Now)
	}
	return h, ok
}

// List opens the list that a key holds. Who changes it saves it.
func (c *Context) List(key []byte, r *Reply) (l keyspace.List, ok bool) {
	it, ok := c.item(key, store.List, r)
	if ok {
		l = keyspace.OpenList(c.Store, key, it)
	}
	return l, ok
}

// Set opens the set that a key holds. Who changes it saves it.
func (c *Context) Set(key []byte, r *Reply) (s keyspace.Set, ok bool) {
	it, ok := c.item(key, store.Set, r)
	if ok {
		s = keyspace.OpenSet(c.Store, key, it)
	}
	return s, ok
}

// SortedSet opens the sorted set that a key holds. Who changes it saves it.
func (c *Context) SortedSet(key []byte, r *Reply) (s keyspace.SortedSet, ok bool) {
	it, ok := c.item(key, store.SortedSet, r)
	if ok {
		s = keyspace.OpenSortedSet(c.Store, key, it)
	}
	return s, ok
}

// Stream opens the stream that a key holds. Who changes it saves it.
func (c *Context) Stream(key []byte, r *Reply) (s keyspace.Stream, ok bool) {
	it, ok := c.item(key, store.Stream, r)
	if ok {
		s = keyspace.OpenStream(c.Store, key, it)
	}
	return s, ok
}
