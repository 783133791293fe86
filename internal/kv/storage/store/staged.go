package store

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Staging builds a value that is too large for one log entry block by block in the store's own tree nodes, where no command
// can see it, and then assigns it to its key in constant time. Staged values are replicated state. They exist only while a transaction
// has locked their key or a standby reloads the store, so splits and backups never meet them.
type Staging struct {
	values stagedValues
	store  interface {
		Tree(key []byte, kind Kind, n int, root tree.Root) tree.Tree
		Set(key, value []byte, expireAt int64)
		Put(key []byte, kind Kind, c *Collection, expireAt int64)
		discardTree(tree.Root)
	}
}

// StagedPart identifies a staged string, or one tree of a staged collection, among those for a key.
type StagedPart struct {
	Value uint32 // a transaction may assign several values to a key
	Kind  Kind
	Tree  uint8
	seed  tree.OwnSeed // only in a reload
}

type staged struct {
	StagedPart
	root tree.Root
	text []byte
}

// stagedValues holds the staged parts by key, in the order of their creation.
type stagedValues map[string][]staged

var errStagedValue = errors.New("the staged value is malformed or incomplete")

// Stage adds a block to a part: the next bytes of a string, the next elements of a list, or any elements of a sorted tree. It does not
// change the revision. The caller must hold the write lock.
func (st *Staging) Stage(key []byte, part StagedPart, block []byte) error {
	if !part.accepts(block) {
		return errStagedValue
	}
	if st.values == nil {
		st.values = stagedValues{}
	}
	parts := st.values[string(key)]
	i := slices.IndexFunc(parts, func(x staged) bool { return x.StagedPart == part })
	if i < 0 {
		i, parts = len(parts), append(parts, staged{StagedPart: part, root: tree.Root{Seed: part.seed}})
		st.values[string(key)] = parts
	}
	x := &parts[i]
	if part.Kind == String {
		x.text = append(x.text, block...)
		return nil
	}
	t := st.store.Tree(key, part.Kind, int(part.Tree), x.root)
	defer func() { x.root = t.Root }()
	var element, order []byte
	for offset := 0; offset < len(block); {
		if element, offset = tree.Elements(block).At(offset); t.Order.By == tree.ByPosition || t.Count == 0 {
			t.Append(element)
			continue
		}
		order = t.Order.AppendKey(order[:0], element)
		p, exists := t.Seek(order)
		if exists {
			return errStagedValue
		}
		t.Insert(&p, element)
	}
	return nil
}

func (p StagedPart) accepts(block []byte) bool {
	if p.Kind == String || p.Kind >= NumKinds {
		return p.Kind == String && p.Tree == 0 && len(block) > 0
	}
	return p.Tree < slices.Max(layouts[p.Kind].treeCounts) && len(block) > 0 && validElements(p.Kind, int(p.Tree), block)
}

// Unstage assigns a value that was staged for the key from to key. header is Outgoing.Header. The caller must hold the write lock.
func (st *Staging) Unstage(from, key []byte, value uint32, kind Kind, header []byte, expireAt int64) error {
	switch {
	case kind >= NumKinds || expireAt < 0:
		return errStagedValue
	case kind == String:
		text := st.Text(from, value)
		if length, _ := binary.Uvarint(header); length != uint64(len(text)) || length > maxValueBytes {
			return errStagedValue
		}
		st.store.Set(key, text, expireAt)
	case checkCollection(kind, header) != nil:
		return errStagedValue
	default:
		c, err := st.collection(from, value, kind, header)
		if err != nil {
			return err
		}
		st.store.Put(key, kind, &c, expireAt)
	}
	st.values.remove(from, value, kind)
	return nil
}

// collection returns the collection that has a well-formed header, and the trees that are staged for a key.
func (st *Staging) collection(key []byte, value uint32, kind Kind, header []byte) (c Collection, err error) {
	parts := st.values[string(key)]
	c.decode(header)
	for n, root := range c.roots() {
		i := slices.IndexFunc(parts, func(x staged) bool { return x.Value == value && x.Kind == kind && int(x.Tree) == n })
		if i < 0 || parts[i].root.Count != root.Count || root.Count == 0 {
			return c, errStagedValue
		}
		c.Trees[n] = parts[i].root
	}
	return c, nil
}

// Text returns a staged string, or nil if it does not exist. The caller must hold the read lock.
func (st *Staging) Text(key []byte, value uint32) []byte {
	for _, x := range st.values[string(key)] {
		if x.StagedPart == (StagedPart{Value: value}) {
			return x.text
		}
	}
	return nil
}

// TakeText is like Text, and removes the string. The caller must hold the write lock.
func (st *Staging) TakeText(key []byte, value uint32) []byte {
	text := st.Text(key, value)
	st.values.remove(key, value, String)
	return text
}

func (v stagedValues) remove(key []byte, value uint32, kind Kind) {
	if parts := slices.DeleteFunc(v[string(key)], func(x staged) bool { return x.Value == value && x.Kind == kind }); len(parts) > 0 {
		v[string(key)] = parts
	} else {
		delete(v, string(key))
	}
}

// Drop discards the values that are staged for a key. The caller must hold the write lock.
func (st *Staging) Drop(key []byte) {
	for _, x := range st.values[string(key)] {
		if x.root.Node != 0 {
			st.store.discardTree(x.root)
		}
	}
	delete(st.values, string(key))
}

// InUse reports whether any value is staged. The caller must hold the read lock.
func (st *Staging) InUse() bool { return len(st.values) > 0 }

// memory returns the memory used outside the tree nodes.
func (v stagedValues) memory() (bytes int64) {
	for _, parts := range v {
		for _, x := range parts {
			bytes += int64(cap(x.text))
		}
	}
	return bytes
}

// freeze returns a copy for a snapshot. Strings only grow, and the snapshot protects the tree nodes.
func (v stagedValues) freeze() stagedValues {
	frozen := maps.Clone(v)
	for key, parts := range frozen {
		frozen[key] = slices.Clone(parts)
	}
	return frozen
}

func (v stagedValues) hash(nodes tree.Nodes) (sum uint64) {
	for key, parts := range v {
		for _, x := range parts {
			h := wyhash.Sum64(x.text, wyhash.Sum64(x.appendTo([]byte(key)), 0))
			t := tree.Tree{Root: x.root, Nodes: nodes}
			t.Each(0, func(element []byte) bool {
				h = wyhash.Sum64(element, h)
				return true
			})
			sum += h
		}
	}
	return sum
}

const stagedHeader = 10

func (p StagedPart) appendTo(b []byte) []byte {
	return appendWithSeed(append(binary.LittleEndian.AppendUint32(b, p.Value), byte(p.Kind)), p.Tree, p.seed)
}

// writeTo writes the staged section of a snapshot (see snapshot.go).
func (v stagedValues) writeTo(w *bufio.Writer, nodes tree.Nodes) {
	count := 0
	for _, parts := range v {
		count += len(parts)
	}
	writeNumber := func(n int) { w.Write(binary.LittleEndian.AppendUint32(w.AvailableBuffer(), uint32(n))) } // w's errors are sticky
	writeNumber(count)
	for _, key := range slices.Sorted(maps.Keys(v)) {
		for _, x := range v[key] {
			writeNumber(len(key))
			w.Write(append(x.appendTo(nil), key...))
			for block := range slices.Chunk(x.text, snapshotBuffered) {
				writeBlock(w, block)
			}
			if x.root.Node != 0 {
				(&tree.Tree{Root: x.root, Nodes: nodes}).EachLeaf(func(block tree.Elements) { writeBlock(w, block) })
			}
			writeNumber(0)
		}
	}
}

// eachStagedBlock reads the staged section of a snapshot.
func (in *snapshotReader) eachStagedBlock(f func(key []byte, part StagedPart, block []byte) error) error {
	head, err := in.next(4)
	if err != nil {
		return err
	}
	for range binary.LittleEndian.Uint32(head) {
		if head, err = in.next(stagedHeader); err != nil {
			return err
		}
		length, part := binary.LittleEndian.Uint32(head), StagedPart{Value: binary.LittleEndian.Uint32(head[4:]), Kind: Kind(head[8])}
		if part.Tree, part.seed, err = in.readWithSeed(head[9]); err != nil {
			return err
		}
		if length > maxKeyBytes {
			return fmt.Errorf("staged value with a key length of %d: %w", length, ErrCorrupt)
		}
		key, err := in.next(int(length))
		if err != nil {
			return err
		}
		key = slices.Clone(key)
		err = in.eachBlock(func(block tree.Elements) error {
			if err := f(key, part, block); err != nil {
				return fmt.Errorf("%w: %w", err, ErrCorrupt)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
