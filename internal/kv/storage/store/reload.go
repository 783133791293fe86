package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// A standby that takes a new copy replaces the content of its stores through their logs. DivideSnapshot turns a snapshot into pieces,
// and Reload applies them one at a time. Between two pieces the store is valid, so it can be saved, sent and spilled. A piece is a
// sequence of operations, each of which starts with one of these bytes. They are stored in logs.
const (
	// reloadClear removes all keys, and the copy of a child.
	reloadClear = 'c'
	// reloadChild adds a complete, empty copy of a child for Absorb. A CopyStatus follows.
	reloadChild = 'm'
	// reloadStart sets the seed and the revision of an empty store. They follow, with 8 bytes each.
	reloadStart = 's'
	// reloadElements stages elements for the next key. The kind and the tree follow, with 1 byte each, then any seed of
	// its own, and a block with its length.
	reloadElements = 'e'
	// reloadKey adds a key. Its record follows as in a snapshot, without the elements of its trees.
	reloadKey = 'k'
	// reloadRest replaces everything else, except the Replication namespace. The rest of the piece is a snapshot without keys.
	reloadRest = 'r'
)

// reloadedKey is the name under which a reload stages elements.
var reloadedKey = []byte("reloaded")

// ErrNotAtRest means that a snapshot cannot be divided, because it was taken during a merge.
var ErrNotAtRest = errors.New("the snapshot was taken during a merge")

// ClearPiece returns the piece that empties a store.
func ClearPiece() []byte { return []byte{reloadClear} }

// ChildPiece returns the piece that lets an empty store absorb a child, without the child's keys.
func ChildPiece(child uint32, slots ring.Range, merge uint64) []byte {
	status := CopyStatus{Merge: merge, Child: child, FirstSlot: uint16(slots.First), EndSlot: uint16(slots.End), Index: 1, Frozen: true}
	return append([]byte{reloadChild}, status.Encode()...)
}

// DivideSnapshot calls emit with the pieces that make a store equal to a snapshot. They have about size bytes, unless a value is longer,
// and are valid only during the call. The last one follows only if the whole snapshot is intact.
func DivideSnapshot(snapshot io.Reader, size int, emit func(piece []byte) error) error {
	in, err := openSnapshot(snapshot)
	if err != nil {
		return err
	}
	if in.format >= formatWithCopy {
		return ErrNotAtRest
	}
	rest := New(in.seed)
	rest.revision = in.revision
	if err := in.loadTombstones(rest); err != nil {
		return err
	}
	piece := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64([]byte{reloadClear, reloadStart}, in.seed), in.revision)
	add := func(parts ...[]byte) (err error) {
		for _, part := range parts {
			piece = append(piece, part...)
		}
		if len(piece) >= size {
			err, piece = emit(piece), piece[:0]
		}
		return err
	}
	if err := in.eachItem(func(it *storedItem) error { return in.divideItem(it, add) }); err != nil {
		return err
	}
	if err := in.loadRest(rest); err != nil {
		return err
	}
	last := bytes.NewBuffer(append(piece, reloadRest))
	if _, err := rest.Snapshot().WriteTo(last); err != nil {
		return err
	}
	return emit(last.Bytes())
}

// divideItem passes the operations for a key to add.
func (in *snapshotReader) divideItem(it *storedItem, add func(parts ...[]byte) error) error {
	head := appendItemHeader([]byte{reloadKey}, it.key, it.Item)
	if !it.HasTrees() {
		return add(head, it.key, it.Value)
	}
	record, c := bytes.Join([][]byte{head, it.key, it.Value}, nil), it.Collection() // reading the trees overwrites the item
	for n, root := range c.roots() {
		part := appendWithSeed([]byte{reloadElements, byte(it.Kind)}, uint8(n), root.Seed)
		err := in.eachBlock(func(b tree.Elements) error {
			return add(part, binary.LittleEndian.AppendUint32(nil, uint32(len(b))), b)
		})
		if err != nil {
			return err
		}
	}
	return add(record)
}

// Reload applies a piece. It fails only on corrupt input. The caller must hold the write lock.
func (s *Store) Reload(piece []byte) error {
	in := &snapshotReader{checksumReader: &checksumReader{r: bufio.NewReader(bytes.NewReader(piece))}, format: snapshotFormat}
	for in.n < int64(len(piece)) {
		op, err := in.next(1)
		if err != nil {
			return err
		}
		switch op[0] {
		case reloadClear:
			s.Incoming.Discard()
			s.clear(nil)
		case reloadChild:
			err = in.reloadChild(s)
		case reloadStart:
			err = in.reloadStart(s)
		case reloadElements:
			err = in.reloadElements(s)
		case reloadKey:
			err = in.reloadKey(s)
		case reloadRest:
			return in.reloadRest(s)
		default:
			err = fmt.Errorf("unknown operation %d: %w", op[0], ErrCorrupt)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (in *snapshotReader) reloadChild(s *Store) error {
	b, err := in.next(binary.Size(CopyStatus{}))
	if err != nil {
		return err
	}
	status, ok := DecodeCopyStatus(b)
	if !ok || status.Slots().First != s.splitLeftovers.own.End {
		return fmt.Errorf("the child is not adjacent: %w", ErrCorrupt)
	}
	child := New(s.seed)
	child.Tiering.setTier(s.Tiering.tier)
	child.Slots.Set(status.Slots(), 0)
	child.isChildCopy, child.Feed.history = true, &history{limit: childHistoryBytes}
	s.Incoming.mergeCopy = mergeCopy{status: status, store: child}
	return nil
}

func (in *snapshotReader) reloadStart(s *Store) error {
	b, err := in.next(16)
	if err != nil {
		return err
	}
	s.seed = binary.LittleEndian.Uint64(b)
	s.StartAtRevision(binary.LittleEndian.Uint64(b[8:]))
	return nil
}

func (in *snapshotReader) reloadElements(s *Store) error {
	head, err := in.next(2)
	if err != nil {
		return err
	}
	part := StagedPart{Kind: Kind(head[0])}
	if part.Tree, part.seed, err = in.readWithSeed(head[1]); err != nil {
		return err
	}
	if head, err = in.next(4); err != nil {
		return err
	}
	block, err := in.next(int(binary.LittleEndian.Uint32(head)))
	if err != nil {
		return err
	}
	return s.Staging.Stage(reloadedKey, part, block)
}

func (in *snapshotReader) reloadKey(s *Store) error {
	var it storedItem
	in.revision = s.revision
	if err := in.item(&it); err != nil {
		return err
	}
	if it.HasTrees() {
		c, err := s.Staging.collection(reloadedKey, 0, it.Kind, it.Value)
		if err != nil {
			return err
		}
		it.Value = c.append(nil)
		s.Staging.values.remove(reloadedKey, 0, it.Kind)
	}
	s.Stamps.reset()
	s.announce(Change{Kind: ChangeLoad, Type: it.Kind, Key: it.key, ExpireAt: it.ExpireAt, Omitted: true}, ring.Range{})
	s.set(it.key, it.Value, it.Kind, it.ExpireAt, it.Version, false)
	return nil
}

func (in *snapshotReader) reloadRest(s *Store) error {
	rest, err := load(in.r, loadOptions{}, firstEpoch)
	if err != nil {
		return err
	}
	s.StartAtRevision(rest.revision)
	s.attempt.saveRequests(&s.requests)
	s.tombstones, s.requests, s.users = rest.tombstones, rest.requests, rest.users
	for ns := range lastNamespace + 1 {
		if ns == Replication {
			continue
		}
		for name := range s.AllMetadata(ns) {
			s.PutMetadata(ns, name, nil)
		}
		for name, value := range rest.AllMetadata(ns) {
			s.PutMetadata(ns, name, value)
		}
	}
	return nil
}
