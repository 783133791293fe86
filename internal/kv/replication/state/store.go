package state

import (
	"io"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Store is a store.Store that several goroutines share. It owns the lock, and gives access to the data only while the
// lock is held.
type Store struct {
	mu            sync.RWMutex
	data          *store.Store // guarded by mu
	locker        timedLocker
	contexts      command.ContextPool
	writes        uint64          // times that the write lock was taken
	subscriptions []*subscription // guarded by mu
	readers       store.Readers   // for a store with cold values

	// Derived is the memory of the state that subscribers keep.
	Derived DerivedMemory
}

// NewStore takes ownership of data. While other goroutines use the result, data must not be accessed directly.
func NewStore(data *store.Store) *Store { return &Store{data: data} }

// View calls f under the read lock. f must not modify the store or lock it again, and must not retain it or any slice
// that aliases it.
func (s *Store) View(f func(*store.Store)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f(s.data)
}

// TryView is like View, but does nothing if it would have to wait for the lock.
func (s *Store) TryView(f func(*store.Store)) {
	if s.mu.TryRLock() {
		defer s.mu.RUnlock()
		f(s.data)
	}
}

// Update calls f under the write lock. It is for local changes, such as compaction: only Machine.Apply may change the
// replicated state.
func (s *Store) Update(f func(*store.Store)) {
	s.lock()
	defer s.unlock()
	f(s.data)
}

func (s *Store) lock() {
	s.mu.Lock()
	s.writes++
}

// Read runs a read command; see command.ContextPool.Read. If the call is inline and a long command holds the lock, Read
// sets Call.NeedsOffload instead of waiting. It never waits for the disk either; see command.Call.Missed.
func (s *Store) Read(c *command.Call, now int64, partition, partitions uint32, databases ring.Layout) {
	if !c.Inline {
		s.mu.RLock()
	} else if !s.locker.rLock(&s.mu) {
		c.NeedsOffload = true
		c.Out.Reset()
		return
	}
	if s.data.Tiering.HasCold() {
		s.readCold(c, now, partition, partitions, databases)
		return
	}
	c.DropLoads()
	s.contexts.Read(c, s.data, now, partition, partitions, databases)
	s.mu.RUnlock()
}

// Prefetch prepares for reads of the keys; see store.Store.Prefetch. It does nothing if it would have to wait for the lock.
func (s *Store) Prefetch(keys [][]byte) {
	if s.mu.TryRLock() {
		s.data.Prefetch(keys)
		s.mu.RUnlock()
	}
}

// Revision returns the store's current revision.
func (s *Store) Revision() (revision uint64) {
	s.View(func(st *store.Store) { revision = st.Revision() })
	return revision
}

// Len returns the number of keys, including expired keys that have not been deleted yet.
func (s *Store) Len() (keys int) {
	s.View(func(st *store.Store) { keys = st.Len() })
	return keys
}

// Users returns the encoded user list and its revision; see store.Store.Users. The list is never modified in place.
func (s *Store) Users() (revision uint64, encoded []byte) {
	s.View(func(st *store.Store) { revision, encoded = st.Users() })
	return revision, encoded
}

// HasLocks reports whether a cross-partition transaction has locked any keys.
func (s *Store) HasLocks() (locked bool) {
	s.View(func(st *store.Store) { locked = st.MetadataCount(store.Transactions) > 0 })
	return locked
}

// IsPinned reports whether a snapshot keeps the store's data in memory.
func (s *Store) IsPinned() (pinned bool) {
	s.View(func(st *store.Store) { pinned = st.HasSnapshots() })
	return pinned
}

// Snapshot is a point-in-time view of a Store. It pins memory until Release.
type Snapshot struct {
	// Keys, Bytes and Revision describe the store at the time of the snapshot.
	Keys     int
	Bytes    int64
	Revision uint64

	resident int64
	of       *Store
	data     *store.Snapshot

	// decided settles whether the snapshot is detached before anything reads it, because detaching releases data.
	decided sync.Once

	mu                    sync.Mutex // guards the fields below
	detached              *store.Detached
	isDetaching, released bool
}

// Snapshot returns a copy-on-write snapshot.
func (s *Store) Snapshot() (p *Snapshot) {
	s.Update(func(st *store.Store) {
		p = &Snapshot{Keys: st.Len(), Bytes: st.Bytes() + st.Tiering.ColdBytes(), Revision: st.Revision(), resident: st.Usage().Data, of: s}
		p.data = st.Snapshot()
	})
	return p
}

// maxImplicitDetach is the size in memory up to which WriteTo detaches a snapshot first. With more, its receiver would time out meanwhile.
const maxImplicitDetach = 1 << 30

// WriteTo serializes the snapshot, with all its values. It may be called until Release, also concurrently.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	s.decided.Do(func() {
		if s.resident <= maxImplicitDetach {
			s.detach()
		}
	})
	if s.detached != nil {
		return s.detached.WriteTo(w)
	}
	return s.data.WriteTo(w)
}

// WriteLocal serializes the snapshot for this node; see store.Snapshot.WriteLocal. It must not follow Detach or WriteTo.
func (s *Snapshot) WriteLocal(w io.Writer) (*store.Files, error) { return s.data.WriteLocal(w) }

// Sort calls store.Snapshot.Sort. It must precede Detach and WriteTo, and may overlap with Release.
func (s *Snapshot) Sort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data.Sort()
}

// Detach moves a snapshot with cold values to the volume, so that it pins no memory while they are read. It does nothing after an
// earlier Detach or WriteTo. It may overlap with all methods but WriteLocal.
func (s *Snapshot) Detach() { s.decided.Do(s.detach) }

// Pinned returns the size of the data that the snapshot keeps in memory. It is 0 from the moment that Detach starts to move it to the
// volume, because Release then frees it no sooner.
func (s *Snapshot) Pinned() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isDetaching || s.detached != nil {
		return 0
	}
	return s.resident
}

func (s *Snapshot) detach() {
	s.mu.Lock()
	s.isDetaching = !s.released && s.data.HasCold()
	proceeds := s.isDetaching
	if s.mu.Unlock(); !proceeds {
		return
	}
	detached := s.data.Detach()
	if detached != nil {
		s.of.Update(func(*store.Store) { s.data.Release() })
	}
	s.mu.Lock()
	s.detached, s.isDetaching = detached, false
	released := s.released
	if s.mu.Unlock(); released {
		s.Release()
	}
}

// Release frees the pinned memory. It takes the store's write lock. Calls after the first do nothing.
func (s *Snapshot) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.released = true; s.isDetaching {
		return // Detach calls it again
	}
	if s.detached != nil {
		s.detached.Close()
	}
	s.of.Update(func(*store.Store) { s.data.Release() })
}
