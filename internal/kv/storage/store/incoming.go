package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// CopyStatus is the progress of the copy that a parent builds of a child partition before it absorbs the child. The zero value
// means that there is no copy. It is stored in logs and snapshots, so its fields must not change.
type CopyStatus struct {
	Merge              uint64 // see ring.Merge
	Child              uint32
	FirstSlot, EndSlot uint16
	// ID identifies the child's snapshot from which the copy starts, and Fragments counts the parts of it that have arrived.
	ID, Fragments uint64
	// Index and Term identify the last entry of the child's log that the copy reflects. They are 0 until the snapshot is complete.
	Index, Term uint64
	// Revision is the child's last revision, and Newest the latest time that it has used, in Unix milliseconds. They are set
	// together with Frozen, which means that the child's keys will never differ from the copy.
	Revision uint64
	Newest   int64
	Frozen   bool
}

// Slots returns the child's slots.
func (c CopyStatus) Slots() ring.Range {
	return ring.Range{First: int(c.FirstSlot), End: int(c.EndSlot)}
}

// Encode returns the status as little-endian fields.
func (c CopyStatus) Encode() []byte {
	b, _ := binary.Append(nil, binary.LittleEndian, c) // it has a fixed size
	return b
}

// DecodeCopyStatus undoes Encode.
func DecodeCopyStatus(b []byte) (c CopyStatus, ok bool) {
	n, err := binary.Decode(b, binary.LittleEndian, &c)
	return c, err == nil && n == len(b) && c.FirstSlot <= c.EndSlot && c.EndSlot <= ring.Slots
}

// mergeCopy is the copy of a child. It is replicated state, but commands do not see it.
type mergeCopy struct {
	status  CopyStatus
	pending []byte // the fragments of an incomplete piece; only ever appended to
	store   *Store // nil until the first piece is complete
}

// IsChildCopy reports whether the store was returned by Incoming.Copy.
func (s *Store) IsChildCopy() bool { return s.isChildCopy }

// Incoming builds the copy of a child partition from the pieces of an Exporter, until Store.Absorb takes it over.
type Incoming struct {
	mergeCopy
	// The copy has the value files and the eviction policies of its parent.
	keys     *table
	tiering  *Tiering
	policies func() eviction.Policies
}

// Status returns the progress of the copy of a child. The caller must hold the read lock.
func (in *Incoming) Status() CopyStatus { return in.status }

// Copy returns the copy of a child, or nil. It has no lock of its own. The caller must hold the write lock.
func (in *Incoming) Copy() *Store { return in.store }

// Discard deletes the copy of a child. The caller must hold the write lock.
func (in *Incoming) Discard() {
	if c := in.store; c != nil && c.index.snapshots > 0 {
		in.keys.pinned += c.MemoryBytes()
	}
	in.mergeCopy = mergeCopy{}
}

// SetStatus records progress. After an error, the caller must discard the copy. The caller must hold the write lock.
func (in *Incoming) SetStatus(status CopyStatus) error {
	switch {
	case (status.Index != 0 || status.Frozen) && (in.store == nil || len(in.pending) > 0):
		return errors.New("the snapshot is incomplete")
	case status.Frozen && in.store.revision != status.Revision:
		return fmt.Errorf("the copy has revision %d, and the partition has %d", in.store.revision, status.Revision)
	}
	in.status = status
	return nil
}

// AddFragment adds the next fragment of an Exporter's pieces to the copy. After an error, the caller must discard the copy. The
// caller must hold the write lock.
func (in *Incoming) AddFragment(fragment []byte, endsPiece bool) error {
	if len(in.pending) > 0 || !endsPiece {
		in.pending = append(in.pending, fragment...)
		fragment = in.pending
	}
	if !endsPiece {
		return nil
	}
	in.pending = nil
	length, n := binary.Uvarint(fragment)
	if n <= 0 || length > uint64(len(fragment)-n) {
		return fmt.Errorf("truncated piece: %w", ErrCorrupt)
	}
	local, snapshot := fragment[n:][:length], bytes.NewReader(fragment[n:][length:])
	if in.store == nil {
		return in.startCopy(snapshot, local)
	}
	return addKeys(in.store, snapshot, local)
}

// startCopy reads the first piece.
func (in *Incoming) startCopy(snapshot io.Reader, changes []byte) error {
	c, err := loadChildCopy(snapshot, in.status, loadOptions{tier: in.tiering.tier}, false)
	if err != nil {
		return err
	}
	h, ok := decodeHistory(changes)
	if !ok {
		return fmt.Errorf("malformed changes: %w", ErrCorrupt)
	}
	c.Feed.history, in.store = h, c
	c.SetEvictionPolicies(in.policies())
	return nil
}

// loadChildCopy reads the snapshot of a copy, which shares the files of its parent. It may have stubs only if the parent's snapshot has.
func loadChildCopy(snapshot io.Reader, status CopyStatus, o loadOptions, allowsStubs bool) (*Store, error) {
	in, err := openAnySnapshot(snapshot, allowsStubs)
	if err != nil {
		return nil, err
	}
	in.loadOptions, in.isNested = o, true
	if in.format == formatWithCopy {
		return nil, fmt.Errorf("the copy of a partition contains another: %w", ErrCorrupt)
	}
	c, err := in.load(firstEpoch)
	if err != nil {
		return nil, err
	}
	c.isChildCopy = true
	c.Slots.Set(status.Slots(), 0)
	return c, nil
}

// addKeys reads a piece with keys. uses has a level for each.
func addKeys(s *Store, snapshot io.Reader, uses []byte) error {
	in, err := openSnapshot(snapshot)
	if err != nil {
		return err
	}
	if in.count != uint64(len(uses)) || in.seed != s.seed || in.revision != s.revision {
		return fmt.Errorf("the piece belongs to another snapshot: %w", ErrCorrupt)
	}
	return in.eachItem(func(it *storedItem) error {
		key := it.key
		if it.HasTrees() {
			key = bytes.Clone(key) // reading the trees overwrites it
		}
		hash := wyhash.Sum64(key, s.seed)
		switch _, _, r := s.find(key, hash); {
		case !s.Slots.Owns(key):
			err = fmt.Errorf("key of another partition: %w", ErrCorrupt)
		case r == nil:
			err = in.putItem(s, it, 0)
		default:
			err = in.extendTrees(s, key, r.item(), it.Item)
		}
		if err != nil {
			return err
		}
		if x := s.Evictor; x != nil {
			n, i, _ := s.find(key, hash)
			s.index.segments[n].uses.set(i, x.useAt(use(uses[0]).count(), x.schemeOf(key)))
		}
		uses = uses[1:]
		return nil
	})
}

// extendTrees appends the elements that follow more in a snapshot to an existing collection.
func (in *snapshotReader) extendTrees(s *Store, key []byte, have, more Item) error {
	if !have.HasTrees() || have.Kind != more.Kind || have.Value[0] != more.Value[0] {
		return fmt.Errorf("duplicate key: %w", ErrCorrupt)
	}
	c := have.Collection()
	c.Packed = bytes.Clone(c.Packed)
	for i, root := range c.roots() {
		t := s.Tree(key, have.Kind, i, root)
		if err := in.fillTree(s, &t, have.Kind, i, root.Seed, 0); err != nil {
			return err
		}
		c.Trees[i] = t.Root
	}
	s.set(key, c.append(nil), have.Kind, have.ExpireAt, have.Version, true)
	return nil
}

func (in *mergeCopy) memory() int64 {
	if in.store == nil {
		return int64(cap(in.pending))
	}
	return int64(cap(in.pending)) + in.store.MemoryBytes()
}

func (in *mergeCopy) data() int64 {
	if in.store == nil {
		return int64(len(in.pending))
	}
	return int64(len(in.pending)) + in.store.Usage().Data
}

func (in *mergeCopy) hash() uint64 {
	if in.status == (CopyStatus{}) {
		return 0
	}
	sum := wyhash.Sum64(in.pending, wyhash.Sum64(in.status.Encode(), 0))
	if in.store != nil {
		sum = wyhash.Mix(sum^wyhash.K0, in.store.Hash()^wyhash.K1)
	}
	return sum
}

// frozenIncoming is a snapshot's view of the copy.
type frozenIncoming struct {
	status  CopyStatus
	pending []byte
	store   *Snapshot
}

func (in *mergeCopy) freeze() frozenIncoming {
	f := frozenIncoming{status: in.status, pending: in.pending}
	if in.store != nil {
		f.store = in.store.Snapshot()
	}
	return f
}

// writeTo writes the section of parent that holds the copy. w's errors are sticky.
func (f *frozenIncoming) writeTo(w *bufio.Writer, parent *Snapshot) (err error) {
	blocks := blockWriter{w}
	_, _ = w.Write(f.status.Encode())
	_, _ = blocks.Write(f.pending)
	blocks.end()
	switch {
	case f.store == nil:
	case parent.found != nil:
		err = f.store.writeLocal(blocks, parent.found)
	case parent.outline != nil:
		err = f.store.outlineAsCopy(w, parent.outline)
	default:
		_, err = f.store.WriteTo(blocks)
	}
	blocks.end()
	return err
}

// load undoes frozenIncoming.writeTo.
func (in *mergeCopy) load(from *snapshotReader) error {
	b, err := from.next(binary.Size(in.status))
	if err != nil {
		return err
	}
	var ok bool
	if in.status, ok = DecodeCopyStatus(b); !ok {
		return fmt.Errorf("malformed status of a copy: %w", ErrCorrupt)
	}
	if in.pending, err = io.ReadAll(&blockReader{in: from}); err != nil {
		return err
	}
	nested := &blockReader{in: from}
	if err := nested.fill(); !errors.Is(err, io.EOF) {
		if err == nil && from.isNested {
			err = fmt.Errorf("the copy of a partition contains another: %w", ErrCorrupt)
		}
		if err == nil {
			in.store, err = loadChildCopy(nested, in.status, loadOptions{tier: from.tier, swap: from.swap}, from.format == formatWithStubs)
		}
		return err
	}
	if in.status.Index != 0 || in.status.Frozen {
		return fmt.Errorf("a complete copy has no content: %w", ErrCorrupt)
	}
	return nil
}

// skipIncoming is like mergeCopy.load, but keeps nothing.
func (in *snapshotReader) skipIncoming() error {
	if _, err := in.next(binary.Size(CopyStatus{})); err != nil {
		return err
	}
	return in.skipBlocks(2)
}

// blockWriter writes bytes as blocks, like the blocks of a tree's elements.
type blockWriter struct{ w io.Writer }

func (b blockWriter) Write(data []byte) (int, error) {
	for rest := data; len(rest) > 0; {
		n := min(len(rest), snapshotBuffered)
		_, _ = b.w.Write(binary.LittleEndian.AppendUint32(nil, uint32(n)))
		if _, err := b.w.Write(rest[:n]); err != nil {
			return len(data) - len(rest), err
		}
		rest = rest[n:]
	}
	return len(data), nil
}

func (b blockWriter) end() { _, _ = b.w.Write(make([]byte, 4)) }

// blockReader reads what a blockWriter has written up to its end.
type blockReader struct {
	in    *snapshotReader
	rest  []byte
	ended bool
}

func (b *blockReader) Read(into []byte) (int, error) {
	if err := b.fill(); err != nil {
		return 0, err
	}
	n := copy(into, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}

// fill reads the next block if the last one is used up. It returns io.EOF at the end.
func (b *blockReader) fill() error {
	if len(b.rest) == 0 && !b.ended {
		head, err := b.in.next(4)
		if err == nil {
			b.rest, err = b.in.next(int(binary.LittleEndian.Uint32(head)))
		}
		if err != nil {
			return err
		}
		b.ended = len(b.rest) == 0
	}
	if b.ended {
		return io.EOF
	}
	return nil
}
