package keys

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// timeReset converts the times in a store from a clock that stood still at from, to one that shows to.
//
// The store does not say whether an expiry time was computed before the clock went wrong, or afterwards. A TTL that is shorter than the
// error is kept, so that locks and sessions end as intended. A longer one keeps its expiry time, which is either right or late by less
// than the TTL.
type timeReset struct {
	store    *store.Store
	from, to int64
	// borrowed is the current key's command.Context.BorrowedTime. The times from there on count from it, if it is later than from.
	borrowed int64
}

// RINGKV.RESETTIME from
func resetTime(c *command.Context, args [][]byte, r *command.Reply) {
	from, err := strconv.ParseInt(string(args[1]), 10, 64)
	if err != nil {
		r.Error(command.ErrNotInteger)
		return
	}
	c.ResetTo = c.Now
	t := timeReset{store: c.Store, from: max(from, c.Now), to: c.Now}
	switch {
	case c.Allows(formats.BorrowedTimes) && c.HasBorrowedTimes():
		t.convertAll(c.BorrowedTime)
		c.ForgetBorrowedTimes()
	case from > c.Now:
		t.convertAll(func([]byte) int64 { return 0 })
	}
	r.OK()
}

// convertAll visits the keys in an order that all replicas share, because a change gives a key the next version.
func (t timeReset) convertAll(borrowedTime func(key []byte) int64) {
	t.store.LimitLayoutTime(t.to)
	var page [][]byte
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		page = page[:0]
		cursor = t.store.ScanInOrder(cursor, 0, func(key []byte, it store.Item) bool {
			if borrowedTime(key) > t.from || (t.from > t.to && t.concerns(it)) {
				page = append(page, bytes.Clone(key))
			}
			return true
		})
		for _, key := range page {
			t.borrowed = borrowedTime(key)
			t.convert(key)
		}
	}
}

// concerns reports whether a key without a borrowed time may have to change.
func (t timeReset) concerns(it store.Item) bool {
	t.borrowed = 0
	return t.changes(it.ExpireAt) || it.Kind == store.Stream || (it.Kind == store.Hash && t.changes(it.NextExpiry()))
}

// oldPresent returns the time from which an expiry time has been counting down.
func (t timeReset) oldPresent(at int64) int64 {
	if at >= t.borrowed {
		return max(t.borrowed, t.from)
	}
	return t.from
}

// changes reports whether an expiry time has passed or has to move. 0 means never.
func (t timeReset) changes(expireAt int64) bool {
	from := t.oldPresent(expireAt)
	return expireAt != 0 && expireAt-from < from-t.to
}

// moved returns the time that is as far from the new present as at is from the old.
func (t timeReset) moved(at int64) int64 { return at - t.oldPresent(at) + t.to }

func (t timeReset) convert(key []byte) {
	head, _ := t.store.Head(key)
	if head.Expired(t.from) || keyspace.IsExpiredHash(t.store, head, t.from) {
		t.store.Expire(key)
		return
	}
	expireAt := head.ExpireAt
	switch {
	case head.Kind == store.Hash && (t.changes(head.NextExpiry()) || (t.borrowed > t.from && head.NextExpiry() != 0)):
		t.convertFields(key, head)
	case head.Kind == store.Stream:
		t.convertDeliveries(key)
	}
	if t.changes(expireAt) {
		t.store.SetExpiry(key, t.moved(expireAt))
	}
}

func (t timeReset) convertFields(key []byte, it store.Item) {
	h := keyspace.OpenHash(t.store, key, it, t.from)
	h.DropExpired(h.NumExpired())
	var names [][]byte
	h.Each(func(f keyspace.Field) bool {
		if t.changes(f.ExpireAt) {
			names = append(names, bytes.Clone(f.Name))
		}
		return true
	})
	for _, name := range names {
		f, _ := h.Get(name)
		f.ExpireAt = t.moved(f.ExpireAt)
		h.Put(f)
	}
	h.Save()
}

// convertDeliveries lets pending entries and consumers become idle again. The IDs of entries cannot change.
func (t timeReset) convertDeliveries(key []byte) {
	it, _ := t.store.Get(key)
	s := keyspace.OpenStream(t.store, key, it)
	s.LimitDeliveryTimes(t.to)
	s.Save()
}
