package store

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Collection is the value of a key of any type but string. A small collection is packed into the key's record, and a
// large one is stored in trees. The record's value is, little endian:
//
//	+-------+--------+----------------------+--------+
//	| flags | expiry | node, count, height  | packed |
//	+-------+--------+----------------------+--------+
//	    1       8       4     4      1, for each tree
//
// The two lowest bits of flags are the number of trees. The highest bit is set if expiry is present. A height can be followed by
// a seed; see own_seed.go.
type Collection struct {
	// TypeFlags holds five bits whose meaning is defined by the value type.
	TypeFlags uint8
	// NextExpiry is the earliest expiry time of any element, in Unix milliseconds, or 0 if none expires.
	NextExpiry int64
	// Trees hold the elements: one tree for most kinds, and two for sorted sets. If there are no trees, Packed holds
	// the elements. The first element of a stream, a document or a Bloom filter is always in Packed.
	Trees  [2]tree.Root
	Packed tree.Elements

	stored bool // the collection was read from a record
}

// IsLarge reports whether the elements are stored in trees.
func (c *Collection) IsLarge() bool { return c.Trees[0].Node != 0 }

// roots returns the roots of the trees in use.
func (c *Collection) roots() []tree.Root {
	n := 0
	for n < len(c.Trees) && c.Trees[n].Node != 0 {
		n++
	}
	return c.Trees[:n]
}

// HasTrees reports whether the value has data outside its record.
func (i Item) HasTrees() bool { return i.Kind != String && !i.IsCold() && i.Value[0]&treesMask != 0 }

func (r record) hasTrees() bool {
	return !r.isCold() && Item{Kind: r.kind(), Value: r[r.valueStart():]}.HasTrees()
}

const (
	treesMask         = 3
	typeFlagsShift    = 2
	expiryPresentFlag = 0x80
	rootBytes         = 9
)

// Collection decodes the value of a non-string key. The result aliases the store's memory.
func (i Item) Collection() (c Collection) {
	c.Read(i)
	return c
}

// Read decodes an item's value into c, which must be the zero Collection.
func (c *Collection) Read(i Item) {
	c.decode(i.Value)
	c.stored = true
}

// NextExpiry returns Collection.NextExpiry without decoding the rest of the collection.
func (i Item) NextExpiry() int64 {
	if i.IsCold() || i.Value[0]&expiryPresentFlag == 0 {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(i.Value[1:]))
}

// decode parses a record's value, which must be well-formed.
func (c *Collection) decode(b []byte) {
	flags := b[0]
	b = b[1:]
	c.TypeFlags = flags &^ expiryPresentFlag >> typeFlagsShift
	if flags&expiryPresentFlag != 0 {
		c.NextExpiry, b = int64(binary.LittleEndian.Uint64(b)), b[8:]
	}
	for i := range int(flags & treesMask) {
		c.Trees[i] = tree.Root{Node: binary.LittleEndian.Uint32(b), Count: binary.LittleEndian.Uint32(b[4:]), Height: b[8]}
		if b = b[rootBytes:]; c.Trees[i].Height&ownSeedFlag != 0 {
			c.Trees[i].Height &^= ownSeedFlag
			c.Trees[i].Seed, b = tree.OwnSeed{Value: binary.LittleEndian.Uint64(b), IsSet: true}, b[ownSeedBytes:]
		}
	}
	c.Packed = b
}

// discardTrees queues the trees of a record for Reclaim. A partial store is short-lived, and finding the nodes would load them.
func (tb *table) discardTrees(r record) {
	if tb.partial == nil && !r.isCold() {
		c := r.item().Collection()
		for _, root := range c.roots() {
			tb.discardTree(root)
		}
	}
}

func (tb *table) discardTree(root tree.Root) {
	tb.garbageTrees = append(tb.garbageTrees, garbageTree{root.Node, root.Height})
}

func (c *Collection) append(dst []byte) []byte {
	flags := uint8(len(c.roots())) | c.TypeFlags<<typeFlagsShift
	if c.NextExpiry != 0 {
		flags |= expiryPresentFlag
	}
	dst = append(dst, flags)
	if c.NextExpiry != 0 {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(c.NextExpiry))
	}
	for _, r := range c.roots() {
		dst = binary.LittleEndian.AppendUint32(dst, r.Node)
		dst = binary.LittleEndian.AppendUint32(dst, r.Count)
		dst = appendWithSeed(dst, r.Height, r.Seed)
	}
	return append(dst, c.Packed...)
}

// checkCollection validates a collection value read from a snapshot.
func checkCollection(kind Kind, b []byte) error {
	switch {
	case len(b) == 0:
		return errors.New("collection has no header")
	case !slices.Contains(layouts[kind].treeCounts, b[0]&treesMask):
		return errors.New("collection has the wrong number of trees")
	}
	head := 1
	if b[0]&expiryPresentFlag != 0 {
		head += 8
	}
	for range b[0] & treesMask {
		if head += rootBytes; head <= len(b) && b[head-1]&ownSeedFlag != 0 {
			head += ownSeedBytes
		}
	}
	if len(b) < head || !validElements(kind, 0, b[head:]) || layouts[kind].hasHead && len(b) == head {
		return errors.New("collection has malformed elements")
	}
	return nil
}

// nextExpiry returns the earliest expiry time of the key or any of its elements, or 0 if there is none.
func (r record) nextExpiry() int64 {
	at := r.expireAt()
	if r.storedKind() != Hash {
		return at // only hashes have elements that expire
	}
	value := r.item().Value
	if value[0]&expiryPresentFlag == 0 {
		return at
	}
	if due := int64(binary.LittleEndian.Uint64(value[1:])); at == 0 || due < at {
		return due
	}
	return at
}

// Put stores a collection under key and gives the key a new version. expireAt is as for Set. The collection must be
// non-empty, and either new or a modified version of the key's current one. Afterwards c.Packed aliases the store's
// memory, except for sorted sets. The caller must hold the write lock.
func (s *Store) Put(key []byte, kind Kind, c *Collection, expireAt int64) {
	s.revision++
	s.scratch = c.append(s.scratch[:0])
	s.recordChange(ChangeSet, kind, key, nil, expireAt)
	r := s.set(key, s.scratch, kind, expireAt, s.revision, c.stored)
	if kind != SortedSet {
		end := r.valueStart() + r.valueLen()
		c.Packed = tree.Elements(r[end-len(c.Packed) : end : end])
	}
	if cap(s.scratch) > maxScratchBytes {
		s.scratch = nil
	}
	c.stored = true
}

// editBufferBytes is the size of the buffers used to edit packed elements.
const editBufferBytes = 2 << 10

// GetBuffer returns a pooled buffer for editing packed elements. The caller must hold the write lock.
func (s *Store) GetBuffer() []byte {
	if n := len(s.buffers); n > 0 {
		buf := s.buffers[n-1]
		s.buffers = s.buffers[:n-1]
		return buf
	}
	return make([]byte, 0, editBufferBytes)
}

// PutBuffer returns a buffer from GetBuffer to the pool, unless it has grown. The caller must not use it afterwards.
func (s *Store) PutBuffer(buf []byte) {
	if cap(buf) == editBufferBytes {
		s.buffers = append(s.buffers, buf[:0])
	}
}

// maxScratchBytes is the largest scratch buffer that is kept between calls to Put.
const maxScratchBytes = 64 << 10

// SetExpiry changes the expiry time of an existing key and gives the key a new version. The caller must hold the write
// lock.
func (s *Store) SetExpiry(key []byte, expireAt int64) {
	_, _, r := s.lookup(key)
	it := r.item()
	s.revision++
	if !it.IsCold() {
		s.recordChange(ChangeSet, it.Kind, key, it.Value, expireAt)
		s.keepingValue(key, key, it, func() { s.set(key, it.Value, it.Kind, expireAt, s.revision, true) })
		return
	}
	s.recordChange(ChangeSet|valueOmitted, it.Kind, key, nil, expireAt)
	s.set(key, r.storedValue(), r.storedKind(), expireAt, s.revision, true)
}

// DeleteEmpty is Delete for a collection that has lost its last element, and whose trees are therefore already freed.
func (s *Store) DeleteEmpty(key []byte) { s.deleteKey(key, ChangeDelete, true) }

// Copy copies the value of from, which must exist, to another key. The caller must hold the write lock.
func (s *Store) Copy(from, to []byte) {
	it, _ := s.Get(from)
	if it.Kind == String {
		s.Set(to, it.Value, it.ExpireAt)
		return
	}
	c := it.Collection()
	c.stored, c.Packed = false, slices.Clone(c.Packed)
	for i, root := range c.roots() {
		c.Trees[i].Node = s.copySubtree(root.Node, root.Height)
	}
	s.Put(to, it.Kind, &c, it.ExpireAt)
}

// copySubtree returns a copy of a subtree. It shares the cold leaves, and with Partial.CopyLazily the nodes that are not loaded.
func (s *Store) copySubtree(id uint32, height uint8) uint32 {
	switch p := s.partial; {
	case p != nil && p.copiesLazily && p.isStub(id):
		return p.newStub(stub{ref: p.stubs[id].ref, origin: p.stubs[id].origin})
	case p != nil:
		p.resolve(id)
		p.grow()
	case s.Tiering.tier != nil:
		(*tieredNodes)(&s.Tiering).inUse(id)
	}
	body := (*treeNodes)(&s.table).Node(id)
	if !isLeafStub(body) {
		body = slices.Clone(body)
	}
	if height > 0 {
		children := tree.Children(body)
		tree.ReplaceChildren(body, func(i int, _ uint32) uint32 { return s.copySubtree(children[i], height-1) })
	}
	return (*treeNodes)(&s.table).New(body, height > 0)
}

// Tree returns a handle for tree n of the collection of the given kind at key.
func (s *Store) Tree(key []byte, kind Kind, n int, root tree.Root) tree.Tree {
	t := tree.Tree{Root: root, Nodes: (*treeNodes)(&s.table), Order: s.order(kind, n)}
	if s.partial != nil {
		t.Nodes, t.Order.Seed = partialNodes{(*treeNodes)(&s.table)}, s.partial.seeds[string(key)]
	} else if s.Tiering.tier != nil {
		t.Nodes = (*tieredNodes)(&s.Tiering)
	}
	t.Order.Seed = root.Seed.Or(t.Order.Seed)
	return t
}
