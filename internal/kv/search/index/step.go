package index

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// A step of the scan delays the store's writes, so it ends after that many keys, or bytes of values that it has indexed.
	scanKeys, scanBytes = 256, 256 << 10
	// fetchKeys is the number of pending keys that are read together.
	fetchKeys = 32
)

// Step does a part of the index's background work, and calls Config.OnWork if more is left. It may read the disk. With mayScan false, it
// adds no keys that the index has not seen yet. Only one goroutine may call it at a time.
func (x *Index) Step(mayScan bool) error {
	if x.pruneSome() {
		return nil
	}
	x.mergeSome()
	before := x.backlogSize()
	isSettled, err := x.addPending(mayScan)
	if isSettled && mayScan {
		x.config.Source.View(x.scanSome)
	}
	x.sealLongEntries(x.backlogSize() - before) // so a build leaves no backlog
	return err
}

func (x *Index) backlogSize() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.entries.backlog.size
}

// sealLongEntries moves the oldest entries of the backlog to the segments: at least one, and at least that much of its size.
func (x *Index) sealLongEntries(size int) {
	for left := max(size, 1); left > 0; {
		x.mu.Lock()
		e := x.entries.backlog.oldest()
		if x.mu.Unlock(); e == nil {
			return
		}
		sealed := newMember(e.segment())
		if x.mu.Lock(); x.entries.backlog.remove(e) {
			x.entries.members = append(x.entries.members, sealed)
		}
		x.unlock()
		left -= e.size
	}
}

func (x *Index) mergeSome() {
	x.mu.Lock()
	es, g := x.entries, merge{}
	var inputs []*member
	if !x.scan.inherited.isPruning() {
		inputs = chooseMerge(es.members)
	}
	for _, m := range inputs {
		g.inputs = append(g.inputs, m.share())
	}
	if x.mu.Unlock(); inputs == nil {
		return
	}
	result := newMember(g.run(es.definition))
	x.mu.Lock()
	defer x.unlock()
	if es == x.entries && !x.scan.inherited.isPruning() { // otherwise the index has been emptied or split meanwhile
		g.catchUp(result, inputs)
		es.replace(inputs, result)
	}
}

// addPending indexes some of the pending keys, and reports whether it has tried all. During a scan, it counts as a part of that.
func (x *Index) addPending(mayScan bool) (isSettled bool, err error) {
	if x.mu.Lock(); x.isScanning() && !mayScan {
		x.mu.Unlock()
		return false, nil
	}
	var keys []string
	for ; len(x.queue) > 0 && len(keys) < fetchKeys; x.queue = x.queue[1:] {
		if key := x.queue[0]; x.pending[key] && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	if isSettled = len(x.queue) == 0; isSettled {
		x.queue = nil
	}
	if x.mu.Unlock(); len(keys) == 0 {
		return true, nil
	}
	return isSettled, x.config.Source.Fetch(len(keys), func(st *store.Store) {
		x.mu.Lock()
		defer x.unlock()
		for _, name := range keys {
			if !x.pending[name] {
				continue
			}
			// After a miss, the other keys are still read, so that one fetch serves them all.
			x.addKey(st, name)
		}
	})
}

// addKey indexes a pending key, unless the store misses a cold value.
func (x *Index) addKey(st *store.Store, name string) {
	key := []byte(name)
	var entry []byte
	fits := true
	it, exists := st.Get(key)
	if exists {
		entry, fits = x.extractor.extract(st, key, it, 0, x.config.maxEntryBytes())
	}
	switch {
	case st.Tiering.Missed():
	case !fits:
		x.pending[name] = false
	case exists:
		x.entries.put(key, entry)
		delete(x.pending, name)
	default:
		delete(x.pending, name)
	}
}

// skips reports whether the index is known to have a key already.
func (s *scan) skips(st *store.Store, key []byte) bool {
	return s.slots.Len() > 0 && !s.slots.Has(ring.Slot(key)) || s.inherited != nil && !s.inherited.hasChanged(st, key)
}

func (x *Index) scanSome(st *store.Store) {
	x.mu.Lock()
	defer x.unlock()
	d := x.config.Definition
	if x.scan.inherited.isPruning() { // a split has come first
		return
	}
	if x.scan.hasBegun = !x.isClosed; x.isScanning() && (st.Database(d.Database).Keys == 0 || x.scan.cursor == store.CursorEnd) {
		x.scan.isDone = true
	}
	for keys, bytes := 0, 0; x.isScanning() && keys < scanKeys && bytes < scanBytes; keys++ {
		x.scan.cursor = st.Scan(x.scan.cursor, 1, func(key []byte, it store.Item) bool {
			switch keys++; {
			case it.Kind != d.Kind || !d.Covers(key) || x.scan.skips(st, key):
			case bytes >= scanBytes: // the scan cannot resume within a segment of the store
				x.postpone(key)
			default:
				bytes += max(it.Len(), x.refresh(st, key, it))
			}
			return true
		})
		if x.scan.cursor == 0 { // with pending keys, every query would have to index those itself
			x.scan.cursor, x.scan.isDone = store.CursorEnd, len(x.pending) == 0
			return
		}
	}
}
