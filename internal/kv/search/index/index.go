package index

import (
	"bytes"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Source is a store that goroutines share. state.Store implements it.
type Source interface {
	// Update calls f under the write lock.
	Update(f func(*store.Store))
	// Fetch calls f under the read lock, and again as long as f misses cold values of about that many keys.
	Fetch(keys int, f func(*store.Store)) error
	// TryFetch is Fetch for a query. It may return store.ErrStalled instead of waiting.
	TryFetch(keys int, f func(*store.Store)) error
	// View calls f under the read lock.
	View(f func(*store.Store))
}

// Memory is the size of an index in bytes. Garbage is the share of deleted documents, which merges free.
type Memory struct{ Live, Garbage int64 }

// Config holds what an Index depends on.
type Config struct {
	Definition *schema.Definition
	Source     Source
	// OnResize receives every change of the index's size. OnWork reports that Step has something to do. Neither may block.
	OnResize func(growth Memory)
	OnWork   func()
	// OnSplit, if it is set, receives what the index of a child partition can start from. It must not block either.
	OnSplit func(child uint32, inherited *Inheritance)
	// WorkingBytes, if it is set, returns the memory that indexing may take now. It is called with the store locked.
	WorkingBytes func() int64
	// Inherited is what the parent's OnSplit has received for this store's partition, or nil.
	Inherited *Inheritance
}

// Index is one index of one store. It is safe for concurrent use.
type Index struct {
	config Config

	mu        sync.Mutex // guards the fields below; it is taken after the store's lock
	entries   *entries   // replaced when the index is emptied
	extractor extractor
	// pending holds the keys that have no entry yet, because making it would have held the store's lock for too long. A key is
	// false if it lacked the memory. It is then not queued until the next query.
	pending  map[string]bool
	queue    []string // the pending keys in their order, and some that are no longer pending
	scan     scan
	reported Memory
	isClosed bool
}

// scan is the progress of adding the keys that no event has announced.
type scan struct {
	hasBegun, isDone bool   // before it has begun, events do not matter
	cursor           uint64 // store.CursorEnd while only pending keys are left
	// slots, unless it is empty, restricts the scan to the keys that a merge has added.
	slots ring.Range
	// inherited is set after a split. The entries are then pruned first, and the scan skips the keys that have not changed.
	inherited *inheritedState
}

// New returns an empty index. It must get all later events of the store through Apply, and has the earlier keys once Step has added them.
func New(c Config) *Index {
	x := &Index{config: c, extractor: extractor{definition: c.Definition}}
	if x.clear(); c.Inherited != nil {
		x.inherit(c.Inherited)
	}
	return x
}

func (x *Index) clear() {
	x.entries, x.pending, x.queue = &entries{definition: x.config.Definition}, map[string]bool{}, nil
}

// Apply is a state.Subscriber.
func (x *Index) Apply(st *store.Store, events []store.Event) {
	d, isLocked := x.config.Definition, false
	for i := range events {
		e := &events[i]
		isOfOneKey := e.Kind.IsOfOneKey() || e.Kind == store.ChangeLoad
		if isOfOneKey && !d.Covers(e.Key) {
			continue
		}
		if !isLocked {
			x.mu.Lock()
			isLocked = true
		}
		switch {
		case !x.scan.hasBegun:
		case isOfOneKey && i > 0 && events[i-1].Kind.IsOfOneKey() && bytes.Equal(events[i-1].Key, e.Key): // its entry is current
		case isOfOneKey:
			it, _ := st.Head(e.Key)
			x.refresh(st, e.Key, it)
		case e.Kind == store.ChangeClear && (len(e.Key) == 0 || ring.Database(e.Key) == d.Database):
			x.clear()
			x.scan.inherited, x.scan.isDone = nil, true // no key is left to find
		case e.Kind == store.ChangeMerge && x.scan.isDone:
			x.scan = scan{hasBegun: true, slots: e.Slots}
		case e.Kind == store.ChangeSplit && x.scan.isDone:
			x.split(st, e)
		case e.Kind != store.ChangeClear:
			x.clear()
			x.scan = scan{}
		}
	}
	if isLocked {
		x.unlock()
	}
}

// refresh updates the entry of a key, and returns its size. it is the result of Store.Head. Expiry is left to the queries, so the index
// never depends on a clock.
func (x *Index) refresh(st *store.Store, key []byte, it store.Item) (size int) {
	if len(x.pending) > 0 {
		delete(x.pending, string(key))
	}
	if !it.Exists() || it.Kind != x.config.Definition.Kind {
		x.entries.remove(key)
		return 0
	}
	var entry []byte
	isComplete := false
	extract := func(st *store.Store) {
		entry, isComplete = x.extractor.extract(st, key, it, 0, x.config.maxEntryBytes())
	}
	switch {
	case it.IsCold():
	case it.HasTrees():
		coldBytes := st.Peek(extract)
		isComplete = isComplete && coldBytes == 0
	default:
		extract(st)
	}
	if isComplete {
		x.entries.put(key, entry)
	} else {
		x.postpone(key)
	}
	return len(entry)
}

// postpone leaves a key to a later step.
func (x *Index) postpone(key []byte) {
	x.entries.remove(key)
	name := string(key)
	x.pending[name], x.queue = true, append(x.queue, name)
}

// unlock reports the changes since the index was locked.
func (x *Index) unlock() {
	now := x.entries.memory()
	if h := x.scan.inherited; h.isPruning() { // the other half of the split counts the same segments
		now = Memory{Live: int64(float64(now.Live) * h.share)}
	}
	if now != x.reported {
		x.config.OnResize(Memory{now.Live - x.reported.Live, now.Garbage - x.reported.Garbage})
		x.reported = now
	}
	hasWork := x.isScanning() || len(x.queue) > 0 || x.entries.backlog.size > 0 || chooseMerge(x.entries.members) != nil
	if x.mu.Unlock(); hasWork {
		x.config.OnWork()
	}
}

func (x *Index) isScanning() bool { return !x.scan.isDone && !x.isClosed }

// Memory returns the size of the index.
func (x *Index) Memory() Memory {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.reported
}

// Progress returns the share of the store's keys that the index has seen. It is 1 only if Read can serve queries.
func (x *Index) Progress() float64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.scan.isDone {
		return 1
	}
	return min(float64(x.scan.cursor)/store.CursorEnd, 0.99)
}

// Suspend frees the index. It ignores events until a Step starts to build it again.
func (x *Index) Suspend() {
	x.mu.Lock()
	defer x.unlock()
	x.clear()
	x.scan = scan{}
}

// Close frees the index for good.
func (x *Index) Close() {
	x.mu.Lock()
	defer x.unlock()
	x.clear()
	x.scan, x.isClosed = scan{}, true
}
