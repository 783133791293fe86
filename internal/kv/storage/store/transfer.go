package store

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// Transfer moves a batch of values between memory and files. The store is locked only to collect them and to install the result,
// which skips those that have changed meanwhile:
//
//	spill     CollectUnused  Write        Install
//	clean     CollectCold    Read, Write  Install
//	recall    CollectCold    Read         Install
//	          or CollectHot
//
// A store may have only one transfer at a time. The zero value is ready to use, and can be reused.
type Transfer struct {
	// Progress is the fraction of the store that the last collection has passed over.
	Progress float64

	owner  *Tiering // of the store, or of its copy of a child
	items  []transferItem
	data   []byte
	bytes  int      // of the items
	work   int      // in bytes scanned
	chunks []uint32 // that lose values
}

type transferItem struct {
	stubID        // its ref is zero for a value in memory
	from, to int  // in data
	isGone   bool // its file was deleted before Read
	written  valuefile.Ref
}

// These bound a transfer, so that the store is locked for about a millisecond at a time.
const (
	transferBytes = 1 << 20
	transferItems = 4 << 10
	transferWork  = 4 << 20
	// nodeWork is the cost of looking at a node or chunk.
	nodeWork = 32
	// maxSpillBytes keeps the offsets in a file below 2^32.
	maxSpillBytes = 1 << 30
)

// Reset empties the transfer, so that it does not keep its last store in memory.
func (t *Transfer) Reset() { t.reset(nil) }

func (t *Transfer) reset(owner *Tiering) {
	clear(t.items)
	if *t = (Transfer{owner: owner, items: t.items[:0], data: t.data[:0], chunks: t.chunks[:0]}); cap(t.data) > 2*transferBytes {
		t.data = nil
	}
}

func (t *Transfer) isFull() bool {
	return t.bytes >= transferBytes || len(t.items) >= transferItems || t.work >= transferWork
}

// Bytes returns the size of the collected values.
func (t *Transfer) Bytes() int64 { return int64(t.bytes) }

func (t *Transfer) add(p stubID, resident []byte) {
	p.key = bytes.Clone(p.key)
	from := len(t.data)
	t.data, t.bytes = append(t.data, resident...), t.bytes+len(resident)+int(p.ref.Length)
	t.items = append(t.items, transferItem{stubID: p, from: from, to: len(t.data)})
}

// Cursor is a position in a pass over the chunks and the node pages of a store. The zero value is the start.
type Cursor struct {
	chunk, page int
	inCopy      bool // the pass has reached the copy of a child
}

// progress returns the fractions of the chunks and of the pages that have been passed.
func (c *Cursor) progress(keys *table) (chunks, pages float64) {
	return float64(c.chunk+1) / float64(len(keys.arena.chunks)+1), float64(c.page+1) / float64(len(keys.nodes.pages)+1)
}

// walk visits chunks and pages, both at the same pace, until the transfer is full. It reports whether the pass is complete, and then
// starts the next.
func (ti *Tiering) walk(t *Transfer, c *Cursor, visitChunk, visitPage func(ti *Tiering, n int)) (complete bool) {
	parent := ti
	if c.inCopy && ti.child() != nil {
		ti = ti.child()
	}
	t.reset(ti)
	before := min(c.progress(ti.keys))
	for !t.isFull() {
		switch chunks, pages := c.progress(ti.keys); {
		case min(chunks, pages) >= 1:
			*c = Cursor{inCopy: ti == parent && ti.child() != nil}
			t.Progress = max(1-before, 1.0/(1<<10))
			return !c.inCopy
		case chunks <= pages:
			visitChunk(ti, c.chunk)
			c.chunk, t.work = c.chunk+1, t.work+nodeWork
		default:
			if ti.keys.nodes.pages[c.page].class == leafClass {
				visitPage(ti, c.page)
			}
			c.page, t.work = c.page+1, t.work+pageNodes*nodeWork
		}
	}
	t.Progress = min(c.progress(ti.keys)) - before
	return false
}

// eachRecord calls f for the records of a chunk, live or dead, until the chunk is freed.
func (tb *table) eachRecord(n int, f func(location, record)) {
	for offset := 0; offset < len(tb.arena.chunks[n].data); {
		r := record(tb.arena.chunks[n].data[offset:])
		size := r.size()
		f(makeLocation(uint32(n), offset), r)
		offset += size
	}
}

// slotAt returns the position of a record in the index. seg is nil if the record is dead or foreign.
func (tb *table) slotAt(l location, r record) (seg *segment, slot int) {
	n, i, found := tb.lookup(r.key())
	if found == nil || tb.index.segments[n].slots[i].location() != l || tb.splitLeftovers.has(r.key()) {
		return nil, 0
	}
	return &tb.index.segments[n], i
}

// isSpillable reports whether the value of a record may be replaced by a stub.
func (ti *Tiering) isSpillable(r record) bool {
	if length := r.valueLen(); r.isCold() || length < max(ti.tier.MinBytes, 1) || length > maxSpillBytes {
		return false
	}
	flags := r.storedValue()[0]
	return r.kind() == String || flags&expiryPresentFlag == 0 && (flags&treesMask == 0 || flags&treesMask == shortScores)
}

// CollectUnused starts a transfer of values that have not been used since the store's clock hand last passed them. If force is set,
// it also takes used ones, and those whose memory a snapshot pins. It reports whether the hand has completed a pass.
//
// The hand takes whole chunks, so spilling leaves no garbage to compact. The number of a freed chunk is reused first, so the newest
// records are just behind the hand. The caller must hold the write lock.
func (ti *Tiering) CollectUnused(t *Transfer, force bool) (complete bool) {
	hand := &ti.hand
	return ti.walk(t, hand, func(ti *Tiering, n int) {
		c := &ti.keys.arena.chunks[n]
		if c.live == 0 || c.group == stubGroup || (!force && ti.keys.isHeld(c.epoch)) {
			return
		}
		before := len(t.items)
		t.work += len(c.data)
		ti.keys.eachRecord(n, func(l location, r record) {
			if !ti.isSpillable(r) {
				return
			}
			switch seg, i := ti.keys.slotAt(l, r); {
			case seg == nil:
			case !force && seg.uses.get(i)&recentlyUsed != 0:
				seg.uses.set(i, seg.uses.get(i)&^recentlyUsed)
			default:
				t.add(stubID{key: r.key()}, r.storedValue())
			}
		})
		if len(t.items) > before {
			t.chunks = append(t.chunks, uint32(n))
		}
	}, func(ti *Tiering, n int) {
		page := ti.keys.nodes.pages[n]
		for i, body := range ti.keys.nodes.bodies[n] {
			isKept := atomic.LoadUint32(&page.used[i/32])&(1<<(i%32)) != 0 || ti.keys.isHeld(page.epochs[i])
			switch {
			case len(body) < max(ti.tier.MinBytes, 1) || len(body) > maxSpillBytes || isKept && !force:
			case t.bytes < transferBytes:
				t.add(stubID{node: uint32(n*pageNodes + i)}, body)
			default: // leaves with long elements
				hand.page--
				return
			}
		}
		for i := range page.used {
			atomic.StoreUint32(&page.used[i], 0)
		}
	})
}

// CollectCold starts a transfer of the next cold values whose file is selected, and reports whether the cursor has completed a pass.
// A pass can overlook stubs that move meanwhile. The caller must hold the write lock.
func (ti *Tiering) CollectCold(t *Transfer, c *Cursor, isSelected func(file uint32) bool) (complete bool) {
	if w := ti.tier.writer; w.Current() != 0 && isSelected(w.Current()) {
		w.Seal()
	}
	resumes := false
	return ti.walk(t, c, func(ti *Tiering, n int) {
		if chunk := &ti.keys.arena.chunks[n]; chunk.live == 0 || chunk.group != stubGroup {
			return
		}
		t.work += len(ti.keys.arena.chunks[n].data)
		ti.keys.eachRecord(n, func(l location, r record) {
			if !isSelected(r.ref().File) {
				return
			}
			if seg, _ := ti.keys.slotAt(l, r); seg != nil && t.bytes < transferBytes {
				t.add(stubID{ref: r.ref(), key: r.key()}, nil)
			} else if seg != nil && !resumes { // the stubs of one chunk can stand for gigabytes
				resumes = true
				c.chunk--
			}
		})
	}, func(ti *Tiering, n int) {
		for i, body := range ti.keys.nodes.bodies[n] {
			switch {
			case !isLeafStub(body) || !isSelected(leafRef(body).File):
			case t.bytes < transferBytes:
				t.add(stubID{ref: leafRef(body), node: uint32(n*pageNodes + i)}, nil)
			default:
				c.page--
				return
			}
		}
	})
}

// SealFile makes the store's next transfer start a new file, so that the current one can be deleted. With ifUnused, it does so only if no
// stub refers to that file. It must not be called during a transfer. The caller must hold the write lock.
func (ti *Tiering) SealFile(ifUnused bool) {
	if w := ti.tier.writer; !ifUnused || ti.tier.uses[w.Current()].bytes == 0 {
		w.Seal()
	}
}

// Read reads the values that CollectCold has found. An error is also the store's Failure. It needs no lock.
func (t *Transfer) Read() error {
	refs := make([]valuefile.Ref, len(t.items))
	for i := range t.items {
		refs[i] = t.items[i].ref
	}
	found, err := t.owner.tier.Files.ReadAll(refs)
	if err != nil {
		return t.owner.tier.fail(err)
	}
	for i, stored := range found {
		x, from := &t.items[i], len(t.data)
		t.data = append(t.data, stored...)
		x.from, x.to, x.isGone = from, len(t.data), stored == nil
	}
	return nil
}

// Write writes the values to stable storage. It needs no lock.
func (t *Transfer) Write() error { return t.writeTo(t.owner.tier.writer) }

func (t *Transfer) writeTo(w *valuefile.Writer) error {
	if len(t.data) == 0 {
		return nil
	}
	file, offset, err := w.Append(t.data)
	if err != nil {
		return err
	}
	for i := range t.items {
		x := &t.items[i]
		x.written = valuefile.Ref{File: file, Offset: offset + uint32(x.from), Length: uint32(x.to - x.from)}
		x.written.CRC = valuefile.Checksum(t.data[x.from:x.to])
	}
	return nil
}

// Install completes a transfer. The caller must hold the write lock.
func (ti *Tiering) Install(t *Transfer) {
	if t.owner != ti && t.owner != ti.child() {
		return // the copy of a child has been absorbed or discarded
	}
	ti = t.owner
	for i := range t.items {
		switch x := &t.items[i]; {
		case x.isGone:
		case x.written.Length > 0 && ti.tier.name(x.written) != nil:
			return // the store has been closed
		case x.ref.Length > 0:
			ti.replaceStub(x.stubID, t.data[x.from:x.to], x.written)
		case x.written.Length > 0:
			ti.tier.hasSpilled = true
			ti.replaceResident(x.stubID, t.data[x.from:x.to], x.written)
		}
	}
	for _, n := range t.chunks {
		if int(n) < len(ti.keys.arena.chunks) {
			ti.keys.evacuate(n)
		}
	}
}

// evacuate frees a chunk that has lost most of its records, by moving the others.
func (tb *table) evacuate(n uint32) {
	c := &tb.arena.chunks[n]
	if c.data == nil || tb.arena.isOpen(n) || tb.isHeld(c.epoch) || c.liveBytes() > int64(len(c.data))/2 {
		return
	}
	// The chunk's number is reused as soon as its last record has moved, so iterate over its memory.
	for data, offset := c.data, 0; offset < len(data) && tb.arena.chunks[n].live > 0 && &tb.arena.chunks[n].data[0] == &data[0]; {
		r := record(data[offset:])
		tb.moveIfLive(makeLocation(n, offset), r)
		offset += r.size()
	}
}

// leafAt returns the body of a node if it is a leaf. The table may have been replaced since the ID was collected.
func (tb *table) leafAt(id uint32) []byte {
	if n := int(id / pageNodes); n < len(tb.nodes.pages) && tb.nodes.pages[n].class == leafClass {
		return (*treeNodes)(tb).Node(id)
	}
	return nil
}

// replaceResident replaces a value with a stub if it still has the bytes that were written.
func (ti *Tiering) replaceResident(p stubID, stored []byte, ref valuefile.Ref) {
	if p.node != 0 {
		if bytes.Equal(ti.keys.leafAt(p.node), stored) {
			(*treeNodes)(ti.keys).Put(p.node, makeLeafStub(ref, tree.LeafLen(stored)))
		}
		return
	}
	if n, i, r := ti.keys.lookup(p.key); r != nil && ti.isSpillable(r) && bytes.Equal(r.storedValue(), stored) {
		var buf [valuefile.RefBytes]byte
		ti.keys.rewrite(n, i, r, ref.Append(buf[:0]), r.kind()|coldKind)
	}
}

// replaceStub replaces a stub that still has the given ref with one for moved, or with its value if moved is zero.
func (ti *Tiering) replaceStub(p stubID, stored []byte, moved valuefile.Ref) {
	if p.node != 0 {
		switch body := ti.keys.leafAt(p.node); {
		case !isLeafStub(body) || leafRef(body) != p.ref:
		case moved.Length > 0:
			(*treeNodes)(ti.keys).Put(p.node, makeLeafStub(moved, leafCount(body)))
		default:
			(*treeNodes)(ti.keys).Put(p.node, slices.Clone(stored))
		}
		return
	}
	var buf [valuefile.RefBytes]byte
	switch n, i, r := ti.keys.lookup(p.key); {
	case r == nil || !r.isCold() || r.ref() != p.ref:
		return
	case moved.Length > 0:
		ti.keys.rewrite(n, i, r, moved.Append(buf[:0]), r.storedKind())
	default:
		ti.keys.rewrite(n, i, r, stored, r.kind())
	}
	ti.keys.compactSome(recordSize(len(p.key), valuefile.RefBytes, false))
}

// rewrite replaces the record in slot i of segment n with another form of the same value. That is not a change of the key.
func (tb *table) rewrite(n uint32, i int, old record, stored []byte, kind Kind) {
	key, e := old.key(), tb.index.segments[n].slots[i]
	if tb.splitLeftovers.has(key) {
		return
	}
	size := recordSize(len(key), len(stored), needsExpiryField(len(stored), old.expireAt()))
	l, r := tb.allocate(size, ring.Slot(key), kind, false)
	r.put(key, stored, kind, old.expireAt(), old.version())
	tb.arena.addToTally(l, r)
	tb.index.writable(n).slots[i] = makeEntry(e.tag(), l, e.expires())
	tb.release(e.location(), old)
}
