package index

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// A buffer is sealed at either of these sizes, which takes about a millisecond of a write.
const (
	maxBufferedKeys  = 1024
	maxBufferedBytes = 128 << 10
)

// buffer holds the latest entries of an index, until they are sealed into a segment. The zero value is empty.
type buffer struct {
	data   []byte
	items  []bufferedEntry
	byHash map[uint64]int // the live items
}

// bufferedEntry is the key at data[key:entry] and its entry at data[entry:end].
type bufferedEntry struct {
	key, entry, end int
	fingerprint     uint64
	isLive          bool
}

func (b *buffer) isFull() bool {
	return len(b.items) >= maxBufferedKeys || len(b.data) >= maxBufferedBytes
}

func (b *buffer) size() int { return cap(b.data) + 64*cap(b.items) }

// find returns the item of a key, or nil. collides reports that another key has its hash, so that the buffer cannot take it.
func (b *buffer) find(key []byte, hash uint64) (item *bufferedEntry, collides bool) {
	i, exists := b.byHash[hash]
	if exists && bytes.Equal(b.data[b.items[i].key:b.items[i].entry], key) {
		return &b.items[i], false
	}
	return nil, exists
}

func (b *buffer) add(key []byte, hash uint64, entry []byte, fingerprint uint64) {
	if b.byHash == nil {
		b.byHash = map[uint64]int{}
	}
	from := len(b.data)
	b.data, b.byHash[hash] = append(append(b.data, key...), entry...), len(b.items)
	b.items = append(b.items, bufferedEntry{from, from + len(key), len(b.data), fingerprint, true})
}

func (b *buffer) remove(item *bufferedEntry, hash uint64) {
	item.isLive = false
	delete(b.byHash, hash)
}

// seal empties the buffer, and returns its entries as a segment, or nil if it had none.
func (b *buffer) seal(d *schema.Definition) *segment {
	defer b.reset()
	live := slices.DeleteFunc(b.items, func(item bufferedEntry) bool { return !item.isLive })
	if len(live) == 0 {
		return nil
	}
	stored, names := newTermList(len(live), 0), newTermList(len(live), 0)
	for _, item := range live {
		stored.add(b.data[item.key:item.entry])
		names.add(nameOf(b.data[item.key:item.entry]))
	}
	keys, docs := stored.sortedBy(&names)
	entries, fingerprints := make([][]byte, len(live)), make([]uint64, len(live))
	for i, item := range live {
		entries[docs[i]], fingerprints[docs[i]] = b.data[item.entry:item.end], item.fingerprint
	}
	return newSegment(keys, fingerprints, buildColumns(d, entries))
}

// reset keeps the memory of a buffer that has filled up with small entries, because more are likely to follow.
func (b *buffer) reset() {
	if !b.isFull() || cap(b.data) > 2*maxBufferedBytes {
		*b = buffer{}
		return
	}
	b.data, b.items = b.data[:0], b.items[:0]
	clear(b.byHash)
}

// columnBuilder numbers terms as they first appear, and sorts them at the end.
type columnBuilder struct {
	terms  termList
	table  []uint32 // by linear probing: a term's number plus 1, or 0
	counts []uint32 // the number of terms of document d is at d+1
	values []uint32
}

func newColumnBuilder(docs int) *columnBuilder {
	return &columnBuilder{
		terms: newTermList(docs, 0), table: make([]uint32, 2<<bits.Len(uint(docs))),
		counts: make([]uint32, docs+1), values: make([]uint32, 0, docs),
	}
}

// add must be called in the order of the documents.
func (b *columnBuilder) add(doc int, term []byte) {
	if 2*int(b.terms.len()) >= len(b.table) {
		b.table = make([]uint32, 4*len(b.table))
		for n := range b.terms.len() {
			*b.slot(b.terms.at(n)) = n + 1
		}
	}
	slot := b.slot(term)
	if *slot == 0 {
		b.terms.add(term)
		*slot = b.terms.len()
	}
	b.values = append(b.values, *slot-1)
	b.counts[doc+1]++
}

// slot returns the slot that has a term, or would get it.
func (b *columnBuilder) slot(term []byte) *uint32 {
	for i := hashOf(term); ; i++ {
		if slot := &b.table[i&uint64(len(b.table)-1)]; *slot == 0 || bytes.Equal(b.terms.at(*slot-1), term) {
			return slot
		}
	}
}

func (b *columnBuilder) finish(kind columnKind) *column {
	terms, numbers := b.terms.sortedBy(&b.terms)
	for i, term := range b.values {
		b.values[i] = numbers[term]
	}
	for doc := 1; doc < len(b.counts); doc++ {
		b.counts[doc] += b.counts[doc-1]
	}
	return newColumn(terms, b.counts, b.values, kind)
}
