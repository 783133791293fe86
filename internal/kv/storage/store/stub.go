package store

import (
	"encoding/binary"
	"maps"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// The record of a cold value has coldKind in its kind, and a valuefile.Ref as its value. The file has the value as the record had it.
// Records with trees or expiring fields never become cold.
//
// The body of a cold leaf is an empty slice whose capacity holds a valuefile.Ref and the number of elements. Inner nodes never become
// cold.
const leafStubBytes = valuefile.RefBytes + 2

func (r record) isCold() bool { return r.storedKind()&coldKind != 0 }

// storedKind and storedValue return the kind and the value as the record has them, in the form that Store.set accepts.
func (r record) storedKind() Kind { return kindOf(r[3], r[15]) }

func (r record) storedValue() []byte {
	from := r.valueStart()
	to := from + r.valueLen()
	return r[from:to:to]
}

func (r record) ref() valuefile.Ref { return valuefile.DecodeRef(r.storedValue()) }

// withValue returns the item of a cold record, given the bytes from its file.
func (r record) withValue(stored []byte) Item {
	it := Item{Kind: r.kind(), Value: stored, ExpireAt: r.expireAt(), Version: r.version()}
	if it.Kind == SortedSet {
		it.Value = withLongScores(nil, stored)
	}
	return it
}

// IsCold reports whether the item lacks its value, which is in a file. Get never returns such an item.
func (i Item) IsCold() bool { return i.coldLength != 0 }

// Len returns the length of the value, even if it is cold. For a cold sorted set it may be less; see Store.ValueLen.
func (i Item) Len() int { return len(i.Value) + int(i.coldLength) }

// ValueLen returns the length of the value that Get would return. The caller must hold the read lock.
func (s *Store) ValueLen(key []byte) int {
	it, _ := s.Head(key)
	if it.IsCold() && it.Kind == SortedSet {
		it, _ = s.Get(key)
	}
	return it.Len()
}

// coldItem returns the item of a cold record with its value. After a miss, the key appears to be absent.
func (ti *Tiering) coldItem(r record) Item {
	if stored := ti.load(stubID{ref: r.ref(), key: r.key()}); stored != nil {
		return r.withValue(stored)
	}
	return Item{}
}

func makeLeafStub(ref valuefile.Ref, count int) []byte {
	return binary.LittleEndian.AppendUint16(ref.Append(make([]byte, 0, leafStubBytes)), uint16(count))[:0]
}

func isLeafStub(body []byte) bool       { return len(body) == 0 && cap(body) > 0 }
func leafRef(stub []byte) valuefile.Ref { return valuefile.DecodeRef(stub[:leafStubBytes]) }
func leafCount(stub []byte) int {
	return int(binary.LittleEndian.Uint16(stub[valuefile.RefBytes:leafStubBytes]))
}

// coldLength returns the length of a node that is in a file, or 0.
func coldLength(body []byte) int64 {
	if isLeafStub(body) {
		return int64(leafRef(body).Length)
	}
	return 0
}

// ownNodes returns the nodes of a store that is not partial.
func (s *Store) ownNodes() tree.Nodes {
	if s.Tiering.tier != nil {
		return (*tieredNodes)(&s.Tiering)
	}
	return (*treeNodes)(&s.table)
}

// tieredNodes adapts a store with a volume to the tree.Nodes interface. After a miss, trees have placeholders and may be left
// inconsistent, so it also refuses to touch a free node, which a rollback could not restore.
type tieredNodes Tiering

func (t *tieredNodes) Node(id uint32) []byte {
	body, page := t.inUse(id), t.keys.nodes.pages[id/pageNodes]
	switch {
	case len(body) == 0:
		return (*Tiering)(t).coldLeaf(id, body)
	case page.class == leafClass:
		if word, bit := &page.used[id%pageNodes/32], uint32(1)<<(id%32); atomic.LoadUint32(word)&bit == 0 {
			atomic.OrUint32(word, bit)
		}
	case t.loads != nil:
		t.loads.parent = body
	}
	return body
}

func (t *tieredNodes) inUse(id uint32) []byte {
	t.loads.step()
	body := (*treeNodes)(t.keys).Node(id)
	if body == nil {
		panic("store: a tree refers to a free node")
	}
	return body
}

func (t *tieredNodes) Edit(id uint32) []byte {
	if body := t.inUse(id); len(body) == 0 {
		(*Tiering)(t).spillEditedLeaves()
		t.Put(id, (*Tiering)(t).coldLeaf(id, body))
		return t.Node(id)
	}
	return (*treeNodes)(t.keys).Edit(id)
}

func (t *tieredNodes) Put(id uint32, body []byte) {
	if stub := t.inUse(id); len(stub) == 0 {
		(*Tiering)(t).noteEditedLeaf(id, stub)
		body = slices.Clone(body) // it may belong to the Loads, which the next attempt reads again
	}
	(*treeNodes)(t.keys).Put(id, body)
}

func (t *tieredNodes) New(body []byte, isInner bool) uint32 {
	return (*treeNodes)(t.keys).New(body, isInner)
}

func (t *tieredNodes) Free(id uint32) {
	t.inUse(id)
	(*treeNodes)(t.keys).Free(id)
}

func (t *tieredNodes) item(r record) Item { return (*Tiering)(t).coldItem(r) }

// coldLeaf returns the body of a cold leaf, or a placeholder after a miss.
func (ti *Tiering) coldLeaf(id uint32, stub []byte) []byte {
	ref, l := leafRef(stub), ti.loads
	isFirst := l != nil && !l.missed
	if body := ti.load(stubID{ref: ref, node: id}); body != nil {
		return body
	}
	// Placeholders did not reveal everything in the earlier attempts, so the command is probably scanning.
	if isFirst && l.rounds > 0 && l.parent != nil {
		for _, other := range tree.Neighbors(l.parent, id, 1<<min(l.rounds-1, 6)) {
			if body := (*treeNodes)(ti.keys).Node(other); isLeafStub(body) {
				l.want(stubID{ref: leafRef(body), node: other})
			}
		}
	}
	return tree.PlaceholderLeaf(leafCount(stub), int(ref.Length))
}

// stubOrder collects cold records in order to visit them by location. That is the order in which they were spilled, so their files
// are read sequentially.
type stubOrder map[uint32][]uint64 // by chunk: a bit for each offset

func (o stubOrder) add(l location) {
	unit, words := l.offset()>>3, o[l.chunk()]
	if missing := unit/64 + 1 - len(words); missing > 0 {
		words = append(words, make([]uint64, missing)...)
		o[l.chunk()] = words
	}
	words[unit/64] |= 1 << (unit % 64)
}

// each calls f for the locations until it returns false.
func (o stubOrder) each(f func(location) bool) {
	for _, n := range slices.Sorted(maps.Keys(o)) {
		for i, word := range o[n] {
			for ; word != 0; word &= word - 1 {
				if !f(makeLocation(n, (i*64+bits.TrailingZeros64(word))<<3)) {
					return
				}
			}
		}
	}
}
