package command

import (
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file has the typed accessors for values. Each returns an empty value for a missing key. For a key of another
// type, it writes a WRONGTYPE error and returns false.

// Item returns the value of a key of any type. The item does not exist (see store.Item) if the key is missing or
// expired, or if all its fields have expired.
func (c *Context) Item(key []byte) store.Item {
	it, _ := c.Store.Get(key)
	return c.ifLive(key, it)
}

// Head is like Item, but omits a cold value; see store.Store.Head.
func (c *Context) Head(key []byte) store.Item {
	it, _ := c.Store.Head(key)
	return c.ifLive(key, it)
}

func (c *Context) ifLive(key []byte, it store.Item) store.Item {
	if c.inFlightSince != 0 || c.checkLocks {
		c.checkExpiry(key, it)
	}
	if !it.Exists() || it.Expired(c.Now) || keyspace.IsExpiredHash(c.Store, it, c.Now) {
		c.misses++
		return store.Item{}
	}
	return it
}

// checkExpiry makes a read wait if it finds expired data that an in-flight write, or the transaction that locked the
// key, may have seen as live. Either could extend the TTL, and the key would reappear after the read reported it gone.
func (c *Context) checkExpiry(key []byte, it store.Item) {
	expired := it.Expired(c.Now)
	if !expired && (it.Kind != store.Hash || it.NextExpiry() == 0 || it.NextExpiry() >= c.Now) {
		return
	}
	inFlight := c.inFlightSince != 0 && c.inFlightSince < c.Now && !it.Expired(c.inFlightSince)
	c.hitLock = c.hitLock || inFlight || c.checkLocks && IsLocked(c.Store, key, nil)
}

// item returns the value of a key that is missing or has the given kind. Otherwise it writes a WRONGTYPE error and
// returns false.
func (c *Context) item(key []byte, kind store.Kind, r *Reply) (it store.Item, ok bool) {
	it = c.Item(key)
	if it.Exists() && it.Kind != kind {
		r.Error(ErrWrongType)
		return store.Item{}, false
	}
	return it, true
}

// String returns the string stored at key. It is the hot path of GET and avoids nested calls, because each return
// copies the item.
func (c *Context) String(key []byte, r *Reply) (it store.Item, ok bool) {
	it, _ = c.Store.Get(key)
	switch {
	case it.Expired(c.Now):
		c.checkExpiry(key, it)
		it = store.Item{}
		c.misses++
	case !it.Exists():
		c.misses++
	case it.Kind != store.String:
		return c.item(key, store.String, r)
	}
	return it, true
}

// Hash opens the hash stored at key. The caller must save it after modifying it.
func (c *Context) Hash(key []byte, r *Reply) (h keyspace.Hash, ok bool) {
	it, ok := c.item(key, store.Hash, r)
	if ok {
		h = keyspace.OpenHash(c.Store, key, it, c.Now)
	}
	return h, ok
}

// List opens the list stored at key. The caller must save it after modifying it.
func (c *Context) List(key []byte, r *Reply) (l keyspace.List, ok bool) {
	it, ok := c.item(key, store.List, r)
	if ok {
		l = keyspace.OpenList(c.Store, key, it)
	}
	return l, ok
}

// Set opens the set stored at key. The caller must save it after modifying it.
func (c *Context) Set(key []byte, r *Reply) (s keyspace.Set, ok bool) {
	it, ok := c.item(key, store.Set, r)
	if ok {
		s = keyspace.OpenSet(c.Store, key, it)
	}
	return s, ok
}

// SortedSet opens the sorted set stored at key. The caller must save it after modifying it.
func (c *Context) SortedSet(key []byte, r *Reply) (s keyspace.SortedSet, ok bool) {
	it, ok := c.item(key, store.SortedSet, r)
	if ok {
		s = keyspace.OpenSortedSet(c.Store, key, it)
	}
	return s, ok
}

// Document opens the JSON document stored at key.
func (c *Context) Document(key []byte, r *Reply) (d keyspace.Document, ok bool) {
	it, ok := c.item(key, store.Document, r)
	return keyspace.OpenDocument(c.Store, key, it), ok
}

// Bloom opens the Bloom filter stored at key. The caller must save it after modifying it.
func (c *Context) Bloom(key []byte, r *Reply) (f keyspace.Bloom, ok bool) {
	it, ok := c.item(key, store.Bloom, r)
	return keyspace.OpenBloom(c.Store, key, it), ok
}

// Stream opens the stream stored at key. The caller must save it after modifying it.
func (c *Context) Stream(key []byte, r *Reply) (s keyspace.Stream, ok bool) {
	it, ok := c.item(key, store.Stream, r)
	if ok {
		s = keyspace.OpenStream(c.Store, key, it)
	}
	return s, ok
}
