package state

import (
	"slices"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A Subscriber maintains state that is derived from a store, such as an index. It receives one list of events for each log entry, split,
// merge or restore that has changed keys, before any reader can see the result. It never sees what was rolled back, or what an attempt
// did before it missed.
//
// st has the result of all the events, so the subscriber reads the current values of their keys. It runs under the write lock, and must
// not block or modify the store. Reading a cold value would block; see store.Store.Peek.
type Subscriber func(st *store.Store, events []store.Event)

// DerivedMemory counts the bytes that subscribers use, as in store.Usage. They count toward the node's memory limit, but never toward
// anything that decides how an entry applies.
type DerivedMemory struct{ Live, Garbage atomic.Int64 }

// AddTo returns a store's usage with the derived memory.
func (d *DerivedMemory) AddTo(u store.Usage) store.Usage {
	u.Live, u.Garbage = u.Live+d.Live.Load(), u.Garbage+d.Garbage.Load()
	return u
}

type subscription struct {
	Subscriber
	queue *store.EventQueue
}

// Subscribe calls f with a store.ChangeReset, and then with all committed changes until cancel is called. An owner that replaces its
// Store, or gets one from a split, subscribes again.
func (s *Store) Subscribe(f Subscriber) (cancel func()) {
	sub := &subscription{Subscriber: f}
	s.Update(func(st *store.Store) {
		f(st, []store.Event{{Change: store.Change{Kind: store.ChangeReset, Revision: st.Revision()}}})
		sub.queue, s.subscriptions = st.Feed.Open(nil), append(s.subscriptions, sub)
	})
	return func() {
		s.Update(func(*store.Store) {
			sub.queue.Close()
			s.subscriptions = slices.DeleteFunc(s.subscriptions, func(other *subscription) bool { return other == sub })
		})
	}
}

// unlock publishes the changes since lock, and releases the write lock. Nothing can be rolled back any more.
func (s *Store) unlock() {
	for _, sub := range s.subscriptions {
		if events := sub.queue.Take(); len(events) > 0 {
			sub.Subscriber(s.data, events)
		}
	}
	s.mu.Unlock()
}
