package store

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Feed is the only way to observe the changes of a store. It passes each change to the history, which keeps the latest for readers that
// come later, and to every open EventQueue. Store.Rollback removes the changes that it undoes from both, so outside Begin and an attempt,
// they hold only what has been committed. Package state builds its subscriptions on that.
type Feed struct {
	revision *uint64  // of the store
	history  *history // nil if disabled
	queues   []*EventQueue
	events   uint64 // numbers the events, because some have no revision of their own
}

// ChangeKind is the kind of a change.
type ChangeKind uint8

// The kinds of changes.
const (
	ChangeSet      ChangeKind = iota + 1 // a key was set
	ChangeDelete                         // a key was deleted
	ChangeExpire                         // a key was deleted because it expired
	ChangeClear                          // all keys were deleted
	ChangeSplit                          // some keys moved to a new store, which records their further changes
	ChangeMerge                          // a child's keys moved into this store; see Absorbed
	ChangeHandover                       // follows a child's last change: its parent records the further ones
	ChangeLoad                           // a key arrived with its version, from a standby's primary; only in events
	ChangeReset                          // any key may have changed, as when a snapshot is restored or the layout changes; only in events
)

// IsOfOneKey reports whether the change sets, deletes or expires a key.
func (k ChangeKind) IsOfOneKey() bool { return k <= ChangeExpire }

// MovesKeys reports whether keys have come from or gone to another store, and have not changed themselves.
func (k ChangeKind) MovesKeys() bool { return k >= ChangeSplit }

// Change is one modification of a store.
type Change struct {
	Kind ChangeKind
	// Type is the type of the value. Values of collections are not kept.
	Type     Kind
	Revision uint64
	// Key and Value are read-only. In the history, they alias the store's memory and are valid only while the lock is held. The key
	// of a ChangeClear is the ring.Anchor of a database, or empty for all of them.
	Key, Value []byte
	ExpireAt   int64
	// Omitted is true if the value was not kept, because it is too long, is a collection, or is not wanted by an EventQueue.
	Omitted bool
	// Into is the other partition of a split, merge or handover. After a split, its first change has the next revision.
	Into uint32
	// First is true for the first change of a batch in the history; see Feed.BeginChanges.
	First bool
}

// Event is a change with more detail than the history keeps. It owns its slices.
type Event struct {
	Change
	// Before is the key's item before a set, delete or expiry. It lacks its value, like a cold one, except for the record of a stream
	// and for a string whose values the queue wants.
	Before Item
	// Slots are the slots that a split has removed or a merge has added.
	Slots ring.Range

	number uint64
}

// EventQueue collects the events of a Feed for one reader. Its methods need the write lock.
type EventQueue struct {
	feed        *Feed
	wantsValues func(key []byte) bool
	events      []Event
}

// Open returns a queue of the events from now on. They have copies of the old and new strings of the keys that wantsValues selects, for
// which a write may have to read the disk. It may be nil. The caller must hold the write lock.
func (f *Feed) Open(wantsValues func(key []byte) bool) *EventQueue {
	f.queues = append(f.queues, &EventQueue{feed: f, wantsValues: wantsValues})
	return f.queues[len(f.queues)-1]
}

// Take removes and returns the queued events, oldest first. Those taken between Begin and Commit may still be rolled back.
func (q *EventQueue) Take() (events []Event) {
	events, q.events = q.events, nil
	return events
}

// Close stops collecting events.
func (q *EventQueue) Close() {
	q.feed.queues = slices.DeleteFunc(q.feed.queues, func(other *EventQueue) bool { return other == q })
}

func (q *EventQueue) wants(key []byte) bool { return q.wantsValues != nil && q.wantsValues(key) }

// recordChange is called before every change, after the revision has been incremented. kind may include valueOmitted.
func (s *Store) recordChange(kind ChangeKind, valueType Kind, key, value []byte, expireAt int64) {
	if len(s.Feed.queues) > 0 {
		c := Change{Kind: kind &^ valueOmitted, Type: valueType, Key: key, Value: value, ExpireAt: expireAt}
		c.Omitted = kind&valueOmitted != 0 || valueType != String
		s.announce(c, ring.Range{})
	}
	s.Feed.keep(kind, valueType, key, value, expireAt)
}

// keep adds a change to the history.
func (f *Feed) keep(kind ChangeKind, valueType Kind, key, value []byte, expireAt int64) {
	if f.history != nil {
		f.history.add(kind, valueType, *f.revision, key, value, expireAt)
	}
}

// announce adds a change to the queues. If it is that of one key, the key must still have its previous value.
func (s *Store) announce(c Change, slots ring.Range) {
	s.Feed.events++
	for _, q := range s.Feed.queues {
		// Only copies reach the queue, so the key and value of a write can stay on its caller's stack.
		e := Event{Change: Change{Kind: c.Kind, Type: c.Type, Key: append([]byte{}, c.Key...), ExpireAt: c.ExpireAt, Into: c.Into}}
		wanted := q.wants(e.Key)
		e.Revision, e.Omitted, e.Slots, e.number = s.revision, c.Omitted || !wanted, slots, s.Feed.events
		if !e.Omitted {
			e.Value = append([]byte{}, c.Value...)
		}
		if c.Kind.IsOfOneKey() {
			e.Before = s.itemBefore(e.Kind, e.Key, wanted)
		}
		if wanted && c.Omitted && c.Type == String { // a cold string gets a new expiry time
			e.Value, e.Omitted = e.Before.Value, false
		}
		q.events = append(q.events, e)
	}
}

// itemBefore returns Event.Before.
func (s *Store) itemBefore(kind ChangeKind, key []byte, wantsString bool) Item {
	it, _ := s.Head(key)
	if it.IsCold() && (it.Kind == String && wantsString || it.Kind == Stream && s.Tiering.loads != nil && kind == ChangeSet) {
		it, _ = s.Get(key)
	}
	if it.Kind == Stream || it.Kind == String && wantsString {
		it.Value = bytes.Clone(it.Value)
	} else {
		it.Value, it.coldLength = nil, uint32(it.Len())
	}
	return it
}

// restartFeed records that the store's content does not follow from its earlier changes.
func (s *Store) restartFeed() {
	if h := s.Feed.history; h != nil {
		s.Feed.KeepHistory(h.limit)
	}
	s.Stamps.reset()
	s.announce(Change{Kind: ChangeReset}, ring.Range{})
}

// truncate discards the changes after a revision, and the events after the one with a number.
func (f *Feed) truncate(revision, number uint64) {
	if f.history != nil {
		f.history.truncateAfter(revision)
	}
	for _, q := range f.queues {
		for n := len(q.events); n > 0 && q.events[n-1].number > number; n-- {
			q.events = q.events[:n-1]
		}
	}
}
