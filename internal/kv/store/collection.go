package store

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/tree"
)

// Collection is what a key with elements holds: few of them packed into its record, or many
// of them in trees. Its record has, little endian:
//
//	+-------+-----+----------------------+--------+
//	| flags | due | node, count, height  | packed |
//	+-------+-----+----------------------+--------+
//	    1      8     4     4      1, for each tree
//
// The two lowest bits of flags are the number of trees, the highest says that due is there.
type Collection struct {
	// Mark is the type's own, below 1<<5.
	Mark uint8
	// Due is when the first of the elements expires, in milliseconds since the Unix epoch;
	// 0: none does.
	Due int64
	// Trees have the elements, one of most kinds and two of sorted sets; if there are none,
	// Packed has them. The first of a stream is always there.
	Trees  [2]tree.Root
	Packed tree.Elements

	stored bool // it came out of a record
}

// IsLarge tells whether the elements are in trees.
func (c *Collection) IsLarge() bool { return c.Trees[0].Node != 0 }

// roots returns the trees that there are.
func (c *Collection) roots() []tree.Root {
	n := 0
	for n < len(c.Trees) && c.Trees[n].Node != 0 {
		n++
	}
	return c.Trees[:n]
}

// hasTrees tells whether what the key holds is more than its record.
func (i Item) hasTrees() bool { return i.Kind != String && i.Value[0]&treesMask != 0 }

func (r record) hasTrees() bool {
	return Item{Kind: r.kind(), Value: r[r.keyStart()+r.keyLen():]}.hasTrees()
}

const (
	treesMask = 3
	markShift = 2
	dueFlag   = 0x80
	rootBytes = 9
)

// Collection returns the elements of a key that is no string. They lie in the store's memory.
func (i Item) Collection() (c Collection) {
	c.Read(i)
	return c
}

// Read makes a new Collection that which an item has.
func (c *Collection) Read(i Item) {
	c.decode(i.Value)
	c.stored = true
}

// Due is that of the key's collection, for who needs nothing else of it.
func (i Item) Due() int64 {
	if i.Value[0]&dueFlag == 0 {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(i.Value[1:]))
}

// decode takes a record's value apart, which is sound.
func (c *Collection) decode(b []byte) {
	flags := b[0]
	b = b[1:]
	c.Mark = flags &^ dueFlag >> markShift
	if flags&dueFlag != 0 {
		c.Due, b = int64(binary.LittleEndian.Uint64(b)), b[8:]
	}
	for i := range int(flags & treesMask) {
		c.Trees[i] = tree.Root{Node: binary.LittleEndian.Uint32(b), Count: binary.LittleEndian.Uint32(b[4:]), Height: b[8]}
		b = b[rootBytes:]
	}
	c.Packed = b
}

// doomTrees gives up the trees of a record.
func (s *Store) doomTrees(r record) {
	c := r.item().Collection()
	for _, root := range c.roots() {
		s.doomed = append(s.doomed, doomed{root.Node, root.Height})
	}
}

func (c *Collection) append(dst []byte) []byte {
	flags := uint8(len(c.roots())) | c.Mark<<markShift
	if c.Due != 0 {
		flags |= dueFlag
	}
	dst = append(dst, flags)
	if c.Due != 0 {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Due))
	}
	for _, r := range c.roots() {
		dst = binary.LittleEndian.AppendUint32(dst, r.Node)
		dst = binary.LittleEndian.AppendUint32(dst, r.Count)
		dst = append(dst, r.Height)
	}
	return append(dst, c.Packed...)
}

// possibleTrees are the numbers of trees that a kind may have.
var possibleTrees = map[Kind][]uint8{Hash: {0, 1, 2}, List: {0, 1}, Set: {0, 1}, SortedSet: {0, 2}, Stream: {0, 1}}

// checkCollection tells what is wrong with a value that a snapshot has for a collection.
func checkCollection(kind Kind, b []byte) error {
	switch {
	case len(b) == 0:
		return errors.New("collection has no header")
	case !slices.Contains(possibleTrees[kind], b[0]&treesMask):
		return errors.New("collection has the wrong number of trees")
	}
	head := 1 + int(b[0]&treesMask)*rootBytes
	if b[0]&dueFlag != 0 {
		head += 8
	}
	if len(b) < head || !areSound(kind, 0, b[head:]) || kind == Stream && len(b) == head {
		return errors.New("collection has malformed elements")
	}
	return nil
}

// due is when a record must be looked at because something in it expires; 0: never.
func (r record) due() int64 {
	at := r.expireAt()
	if r.kind() != Hash {
		return at // nothing else has elements that expire
	}
	value := r.item().Value
	if value[0]&dueFlag == 0 {
		return at
	}
	if due := int64(binary.LittleEndian.Uint64(value[1:])); at == 0 || due < at {
		return due
	}
	return at
}

// Put makes key hold a collection until expireAt, which is as for Set, and gives it a new
// version. The collection is that which the key held, with changes, or a new one; it must have
// elements. Its packed ones lie in the store's memory then, but for those of a sorted set. It needs the lock for
// writing.
func (s *Store) Put(key []byte, kind Kind, c *Collection, expireAt int64) {
	s.revision++
	s.scratch = c.append(s.scratch[:0])
	s.noteChange(ChangeSet, kind, key, nil, expireAt)
	r := s.set(key, s.scratch, kind, expireAt, s.revision, c.stored)
	if kind != SortedSet {
		end := r.keyStart() + r.keyLen() + r.valueLen()
		c.Packed = tree.Elements(r[end-len(c.Packed) : end : end])
	}
	if cap(s.scratch) > maxLeftover {
		s.scratch = nil
	}
	c.stored = true
}

// roomBytes is what packed elements take while they are changed.
const roomBytes = 2 << 10

// Room lends memory to who changes packed elements. It needs the lock for writing.
func (s *Store) Room() []byte {
	if n := len(s.rooms); n > 0 {
		room := s.rooms[n-1]
		s.rooms = s.rooms[:n-1]
		return room
	}
	return make([]byte, 0, roomBytes)
}

// GiveBack takes back what Room has lent, in which nobody looks any more. What outgrew it is left.
func (s *Store) GiveBack(room []byte) {
	if cap(room) == roomBytes {
		s.rooms = append(s.rooms, room[:0])
	}
}

// maxLeftover is the room for putting records together that stays from one to the next.
const maxLeftover = 64 << 10

// SetExpiry changes when a key ceases to exist, and gives it a new version. The key must be
// there. It needs the lock for writing.
func (s *Store) SetExpiry(key []byte, expireAt int64) {
	it, _ := s.Get(key)
	s.revision++
	s.noteItem(key, it, expireAt)
	s.set(key, it.Value, it.Kind, expireAt, s.revision, true)
}

// DeleteEmpty is Delete for a key whose collection has lost its last element, and with it its
// trees.
func (s *Store) DeleteEmpty(key []byte) { s.take(key, ChangeDelete, true) }

// Rename makes a key hold what another one does, which is then gone. Both names must differ,
// and from must be there. It needs the lock for writing.
func (s *Store) Rename(from, to []byte) {
	it, _ := s.Get(from)
	s.revision++
	s.noteItem(to, it, it.ExpireAt)
	s.set(to, it.Value, it.Kind, it.ExpireAt, s.revision, false)
	s.take(from, ChangeDelete, true)
}

// Copy makes a key hold the same as another one, which must be there. It needs the lock for
// writing.
func (s *Store) Copy(from, to []byte) {
	it, _ := s.Get(from)
	if it.Kind == String {
		s.Set(to, it.Value, it.ExpireAt)
		return
	}
	c := it.Collection()
	c.stored, c.Packed = false, slices.Clone(c.Packed)
	for i, root := range c.roots() {
		source := s.Tree(it.Kind, i, root)
		c.Trees[i] = source.Copy()
	}
	s.Put(to, it.Kind, &c, it.ExpireAt)
}

// noteItem notes that a key holds what a key held.
func (s *Store) noteItem(key []byte, it Item, expireAt int64) {
	value := it.Value
	if it.Kind != String {
		value = nil
	}
	s.noteChange(ChangeSet, it.Kind, key, value, expireAt)
}

// Tree returns a tree of a collection for use: number n of its kind.
func (s *Store) Tree(kind Kind, n int, root tree.Root) tree.Tree {
	return tree.Tree{Root: root, Nodes: (*treeNodes)(s), Order: s.order(kind, n)}
}
