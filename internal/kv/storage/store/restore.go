package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"

	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// ErrCorrupt is wrapped by the error of Restore if the input is not a snapshot or is damaged.
var ErrCorrupt = errors.New("corrupt snapshot")

// ErrNewerFormat is wrapped by the error of Restore if the snapshot is not damaged but was written by a newer version.
var ErrNewerFormat = errors.New("use the kvnode version that wrote it, or a newer one")

var errNoValueFiles = fmt.Errorf("it refers to value files, which are missing: %w", ErrCorrupt)

// Restore replaces the content, seed and revision with those of a snapshot, which must be the reader's entire content.
// All input is validated, and no length is trusted before its bytes have been read. On failure the store is unchanged.
//
// The new content is built separately, so both are in memory for a while. The caller must hold the write lock.
func (s *Store) Restore(r io.Reader) error { return s.RestoreOnly(r, nil) }

// RestoreOnly is like Restore, but leaves out the keys for which keep, unless it is nil, returns false.
func (s *Store) RestoreOnly(r io.Reader, keep func(key []byte) bool) error {
	o := loadOptions{tier: s.Tiering.tier, spool: s.spool, swap: s.swap, keep: keep}
	fresh, err := load(r, o, s.index.epoch) // no open snapshot references the new content
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if s.hasHolders() {
		s.pinned += s.arena.allocated + s.nodes.allocated
	}
	fresh.index.snapshots, fresh.pinned = s.index.snapshots, s.pinned
	fresh.holders = s.holders
	fresh.wantedDivisor, fresh.splitLeftovers.own = s.wantedDivisor, s.splitLeftovers.own
	s.table = fresh.table
	s.revision, s.tombstones = fresh.revision, fresh.tombstones
	s.requests, s.users, s.metadata, s.Staging.values = fresh.requests, fresh.users, fresh.metadata, fresh.Staging.values
	s.blocks.close()
	s.Incoming.mergeCopy, s.blocks = fresh.Incoming.mergeCopy, fresh.blocks
	s.expiredKeys, s.evictedKeys, s.Evictor, s.startRevision = 0, fresh.evictedKeys, nil, fresh.revision
	s.restartFeed()
	return nil
}

// loadOptions describes the store that load builds. Each field may be nil.
type loadOptions struct {
	tier  *tier
	spool *spool.Spool
	swap  *Swap
	keep  func(key []byte) bool
}

// load builds a store from a snapshot, with memory of the given epoch.
func load(src io.Reader, o loadOptions, epoch uint32) (_ *Store, err error) {
	defer CatchFailure(&err)
	in, err := openAnySnapshot(src, true) // format 9 need not have a stub, and then needs no files
	if err != nil {
		return nil, err
	}
	in.loadOptions = o
	return in.load(epoch)
}

func (in *snapshotReader) load(epoch uint32) (*Store, error) {
	fresh := New(in.seed)
	fresh.index, fresh.revision, fresh.spool = newIndex(epoch), in.revision, in.spool
	fresh.Tiering.setTier(in.tier)
	in.swap.Add(fresh)
	defer in.swap.remove(fresh) // its content becomes a part of another store
	if err := in.loadTombstones(fresh); err != nil {
		return nil, err
	}
	err := in.eachItem(func(it *storedItem) error {
		if in.keep != nil && !in.keep(it.key) {
			return in.skipTrees(it)
		}
		return in.add(fresh, it, 0)
	})
	if err != nil {
		return nil, err
	}
	if err := in.loadRest(fresh); err != nil {
		fresh.blocks.close()
		return nil, err
	}
	return fresh, nil
}

// loadRest loads the sections after the keys, to the end of the snapshot.
func (in *snapshotReader) loadRest(fresh *Store) error {
	if err := fresh.requests.load(in); err != nil {
		return err
	}
	if in.format > formatWithoutUsers {
		if err := fresh.users.load(in.checksumReader); err != nil {
			return err
		}
	}
	if in.format > formatWithoutMetadata {
		if err := fresh.metadata.load(in.checksumReader, fresh.PutBlock); err != nil {
			return err
		}
	}
	if in.format >= formatWithStaged {
		err := in.eachStagedBlock(func(key []byte, part StagedPart, block []byte) error {
			fresh.Relieve(len(block))
			return fresh.Staging.Stage(key, part, block)
		})
		if err != nil {
			return err
		}
	}
	if in.format >= formatWithCopy {
		if err := fresh.Incoming.load(in); err != nil {
			return err
		}
	}
	return in.end()
}

// snapshotReader reads a snapshot whose header has been parsed.
type snapshotReader struct {
	*checksumReader
	loadOptions
	format, tombstoneCount uint32
	seed, revision, count  uint64
	dropsSeeds             bool // the trees get the seed of their new store
	hasRequestIDs          bool
	isNested               bool // it is the copy of a child in another snapshot
}

// openSnapshot opens a snapshot that contains all its values.
func openSnapshot(src io.Reader) (*snapshotReader, error) { return openAnySnapshot(src, false) }

func openAnySnapshot(src io.Reader, allowsStubs bool) (*snapshotReader, error) {
	in := &snapshotReader{checksumReader: &checksumReader{r: bufio.NewReaderSize(src, snapshotBuffered)}}
	head, err := in.next(snapshotHeader)
	if err != nil {
		return nil, err
	}
	if string(head[:8]) != snapshotMagic {
		return nil, fmt.Errorf("missing %s signature: %w", snapshotMagic, ErrCorrupt)
	}
	in.format, in.tombstoneCount = uint32(binary.LittleEndian.Uint16(head[8:])), binary.LittleEndian.Uint32(head[12:])
	in.hasRequestIDs = in.format&withRequestIDs != 0
	in.format &^= withRequestIDs
	kinds := originalKinds + binary.LittleEndian.Uint32(head[8:])>>addedKindsShift
	in.seed, in.revision = binary.LittleEndian.Uint64(head[16:]), binary.LittleEndian.Uint64(head[24:])
	in.count = binary.LittleEndian.Uint64(head[32:])
	switch {
	case in.format < 1:
		return nil, fmt.Errorf("invalid format %d: %w", in.format, ErrCorrupt)
	case in.format > latestFormat:
		return nil, fmt.Errorf("format %d, but this version supports up to %d: %w", in.format, latestFormat, ErrNewerFormat)
	case kinds > NumKinds:
		return nil, fmt.Errorf("it has values of type %d, which this version does not know: %w", kinds-1, ErrNewerFormat)
	case in.format == formatWithStubs && !allowsStubs:
		return nil, errNoValueFiles
	case in.revision > versionMask:
		return nil, fmt.Errorf("revision %d: %w", in.revision, ErrCorrupt)
	}
	return in, nil
}

// readRest reads the sections after the keys, to the end of the snapshot.
func (in *snapshotReader) readRest(b *Extras) (err error) {
	b.Revision = in.revision
	err = new(requests).load(in)
	if err == nil && in.format > formatWithoutUsers {
		err = b.users.load(in.checksumReader)
	}
	if err == nil && in.format > formatWithoutMetadata {
		err = b.metadata.load(in.checksumReader, func(string, []byte) {})
	}
	if err == nil && in.format >= formatWithStaged {
		err = in.eachStagedBlock(func([]byte, StagedPart, []byte) error { return nil }) // their transactions have not committed
	}
	if err == nil && in.format >= formatWithCopy {
		err = in.skipIncoming()
	}
	if err == nil {
		err = in.end()
	}
	return err
}

// end verifies the checksum and that nothing follows it.
func (in *snapshotReader) end() error {
	want := in.crc
	tail, err := in.next(4)
	if err != nil {
		return err
	}
	if got := binary.LittleEndian.Uint32(tail); got != want {
		return fmt.Errorf("stored checksum %08x does not match computed checksum %08x: %w", got, want, ErrCorrupt)
	}
	if _, err := in.r.ReadByte(); err != io.EOF {
		return fmt.Errorf("unexpected data after the end, at byte %d: %w", in.n, ErrCorrupt)
	}
	return nil
}

func (in *snapshotReader) loadTombstones(s *Store) error {
	if in.tombstoneCount == 0 {
		return nil
	}
	if in.tombstoneCount != tombstoneBuckets {
		return fmt.Errorf("%d buckets of deleted keys, expected %d: %w", in.tombstoneCount, tombstoneBuckets, ErrCorrupt)
	}
	b, err := in.next(8 * tombstoneBuckets)
	if err != nil {
		return err
	}
	for i := range s.tombstones {
		version := binary.LittleEndian.Uint64(b[8*i:])
		if version > s.revision {
			return fmt.Errorf("a deleted key has version %d in revision %d: %w", version, s.revision, ErrCorrupt)
		}
		s.tombstones[i] = version
	}
	return nil
}

// storedItem is a key read from a snapshot. Its key and value are valid until the next read.
type storedItem struct {
	Item
	key []byte
}

// eachItem calls f for every key. f must read the tree elements that follow the key (see Snapshot).
func (in *snapshotReader) eachItem(f func(*storedItem) error) error {
	var it storedItem
	for n := uint64(0); n < in.count; n++ {
		err := in.item(&it)
		if err == nil {
			err = f(&it)
		}
		if err != nil {
			return fmt.Errorf("key %d of %d, at byte %d: %w", n+1, in.count, in.n, err)
		}
	}
	return nil
}

func (in *snapshotReader) item(it *storedItem) error {
	h, err := in.next(snapshotRecord)
	if err != nil {
		return err
	}
	keyLen, valueLen := binary.LittleEndian.Uint32(h), binary.LittleEndian.Uint32(h[4:])
	version, expireAt := binary.LittleEndian.Uint64(h[8:]), binary.LittleEndian.Uint64(h[16:])
	kind := String
	if in.format > formatStringsOnly {
		kind, keyLen, version = kindOf(h[3], h[15]), keyLen&^keyKindMask, version&versionMask
	}
	isStub := in.format == formatWithStubs && kind&coldKind != 0 && valueLen == valuefile.RefBytes
	if isStub {
		kind &^= coldKind
	}
	switch {
	case kind >= NumKinds || uint32(in.format) < layouts[kind].snapshotFormat:
		return fmt.Errorf("type %d: %w", kind, ErrCorrupt)
	case keyLen > maxKeyBytes:
		return fmt.Errorf("key length %d: %w", keyLen, ErrCorrupt)
	case version == 0 || version > in.revision:
		return fmt.Errorf("version %d in revision %d: %w", version, in.revision, ErrCorrupt)
	case expireAt > math.MaxInt64:
		return fmt.Errorf("expiry time %d: %w", expireAt, ErrCorrupt)
	}
	it.Item = Item{Kind: kind, ExpireAt: int64(expireAt), Version: version}
	if err := in.keyAndValue(it, int(keyLen), int(valueLen)); err != nil {
		return err
	}
	if isStub {
		it.Kind |= coldKind
	}
	if kind == String || isStub {
		return nil
	}
	if err := checkCollection(kind, it.Value); err != nil {
		return fmt.Errorf("%w: %w", err, ErrCorrupt)
	}
	return nil
}

// largeBytes is the size from which a reader that has little memory must not simply read a string or a block.
const largeBytes = 4 << 20

// keyAndValue reads the rest of an item. It leaves out the value of a large string that is not kept.
func (in *snapshotReader) keyAndValue(it *storedItem, keyLen, valueLen int) error {
	if it.Kind != String || valueLen < largeBytes {
		kv, err := in.next(keyLen + valueLen)
		if err == nil {
			it.key, it.Value = kv[:keyLen], kv[keyLen:]
		}
		return err
	}
	key, err := in.next(keyLen)
	if err != nil {
		return err
	}
	it.key = bytes.Clone(key)
	if in.keep != nil && !in.keep(it.key) {
		return in.discard(valueLen)
	}
	it.Value, err = in.nextAdmitted(valueLen)
	return err
}

// nextAdmitted is next, after the swap, if there is one, has found the memory.
func (in *snapshotReader) nextAdmitted(n int) ([]byte, error) {
	if in.swap != nil && n >= largeBytes {
		if err := in.swap.admit(int64(n)); err != nil {
			return nil, err
		}
	}
	return in.next(n)
}

// discard skips n bytes without holding them.
func (in *snapshotReader) discard(n int) (err error) {
	for ; n > 0 && err == nil; n -= snapshotBuffered {
		_, err = in.next(min(n, snapshotBuffered))
	}
	return err
}

// add inserts a new key from a snapshot, adding shift to the expiry times of the key and its elements.
func (in *snapshotReader) add(s *Store, it *storedItem, shift int64) error {
	if _, exists := s.Head(it.key); exists {
		return fmt.Errorf("duplicate key: %w", ErrCorrupt)
	}
	return in.putItem(s, it, shift)
}

// putItem is like add, but overwrites the key if it exists.
func (in *snapshotReader) putItem(s *Store, it *storedItem, shift int64) error {
	expireAt := shifted(it.ExpireAt, shift)
	s.Relieve(snapshotRecord + len(it.key) + len(it.Value))
	if it.Kind&coldKind != 0 {
		if err := s.Tiering.tier.nameStored(it.Value); err != nil {
			return err
		}
		s.set(it.key, it.Value, it.Kind, expireAt, it.Version, false)
		return nil
	}
	if it.Kind == Hash && shift != 0 {
		shiftHash(it.Value, shift)
	}
	if !it.HasTrees() {
		s.set(it.key, it.Value, it.Kind, expireAt, it.Version, false)
		return nil
	}
	key := bytes.Clone(it.key)
	c := Item{Value: bytes.Clone(it.Value)}.Collection()
	for i, root := range c.roots() {
		t := s.Tree(key, it.Kind, i, tree.Root{Seed: root.Seed})
		if in.dropsSeeds {
			t = s.Tree(key, it.Kind, i, tree.Root{})
		}
		var err error
		if in.format == formatWithStubs {
			err = in.loadLeaves(s, &t, it.Kind, i)
		} else {
			err = in.fillTree(s, &t, it.Kind, i, root.Seed, shift)
		}
		if err != nil {
			return err
		}
		if t.Count != root.Count {
			return fmt.Errorf("collection has %d elements, expected %d: %w", t.Count, root.Count, ErrCorrupt)
		}
		c.Trees[i] = t.Root
	}
	s.set(key, c.append(nil), it.Kind, expireAt, it.Version, false)
	return nil
}

// eachBlock calls f for each block of a tree's elements.
func (in *snapshotReader) eachBlock(f func(tree.Elements) error) error {
	return in.eachBlockLength(func(length int) error {
		b, err := in.nextAdmitted(length)
		if err != nil {
			return err
		}
		return f(b)
	})
}

// eachBlockLength calls read before each block of a tree's elements, which it must consume.
func (in *snapshotReader) eachBlockLength(read func(length int) error) error {
	for {
		head, err := in.next(4)
		if err != nil {
			return err
		}
		length := binary.LittleEndian.Uint32(head)
		if length == 0 {
			return nil
		}
		if err := read(int(length)); err != nil {
			return err
		}
	}
}

// skipTrees skips the tree elements that follow a key.
func (in *snapshotReader) skipTrees(it *storedItem) error {
	if it.Kind&coldKind != 0 || !it.HasTrees() {
		return nil
	}
	return in.skipBlocks(int(it.Value[0] & treesMask))
}

// skipBlocks skips n sequences of blocks.
func (in *snapshotReader) skipBlocks(n int) (err error) {
	for ; n > 0 && err == nil; n-- {
		err = in.eachBlockLength(in.discard)
	}
	return err
}

// fillTree reads the elements of tree n of a collection into t. seed is from their root in the snapshot.
func (in *snapshotReader) fillTree(s *Store, t *tree.Tree, kind Kind, n int, seed tree.OwnSeed, shift int64) error {
	// Most trees are ordered by hash, so a different seed changes their order.
	inOrder := shift == 0 && (t.Order.By != tree.ByHash || t.Order.Seed == seed.Or(in.seed))
	var before, key []byte
	return in.eachBlock(func(b tree.Elements) error {
		if !validElements(kind, n, b) {
			return fmt.Errorf("malformed elements: %w", ErrCorrupt)
		}
		shiftFields(kind, n, b, shift)
		s.Relieve(len(b))
		for offset := 0; offset < len(b); {
			var element []byte
			element, offset = b.At(offset)
			if t.Order.By == tree.ByPosition {
				t.Append(element)
				continue
			}
			key = t.Order.AppendKey(key[:0], element)
			switch {
			case !inOrder:
				p, exists := t.Seek(key)
				if exists {
					return fmt.Errorf("duplicate element: %w", ErrCorrupt)
				}
				t.Insert(&p, element)
				s.Relieve(1 << 10) // it may have read a cold leaf
			case t.Count > 0 && bytes.Compare(before, key) >= 0:
				return fmt.Errorf("elements are out of order: %w", ErrCorrupt)
			default:
				t.Append(element)
			}
			before, key = key, before
		}
		return nil
	})
}

// load reads an idempotency section of a snapshot, whose records take at most limit bytes.
func (l *idempotencyLog) load(in *checksumReader, limit int) error {
	head, err := in.next(8)
	if err != nil {
		return err
	}
	count := binary.LittleEndian.Uint64(head)
	for n := uint64(0); n < count; n++ {
		h, err := in.next(idempotencyHeader)
		if err != nil {
			return fmt.Errorf("idempotency record %d of %d: %w", n+1, count, err)
		}
		a := idempotencyRecord(h)
		id, fingerprint, expireAt, size := a.id(), a.fingerprint(), a.expireAt(), a.size()-idempotencyHeader
		switch {
		case expireAt < 0:
			return fmt.Errorf("idempotency record %d of %d has invalid expiry time %d: %w", n+1, count, expireAt, ErrCorrupt)
		case size > MaxReplyBytes || l.size+idempotencyOverhead+size > limit:
			return fmt.Errorf("idempotency record %d of %d is too long: %w", n+1, count, ErrCorrupt)
		}
		reply, err := in.next(size)
		if err != nil {
			return fmt.Errorf("idempotency record %d of %d: %w", n+1, count, err)
		}
		l.add(id, fingerprint, reply, expireAt)
	}
	return nil
}

// checksumReader computes the CRC of the bytes read.
type checksumReader struct {
	r   *bufio.Reader
	n   int64
	crc uint32
	buf []byte
}

// next returns the next n bytes, valid until the next call. The buffer grows only
// as bytes arrive, so a damaged length costs no memory.
func (r *checksumReader) next(n int) ([]byte, error) {
	r.buf = r.buf[:0]
	for len(r.buf) < n {
		from := len(r.buf)
		want := min(n, max(cap(r.buf), 2*from, snapshotBuffered))
		if want > cap(r.buf) {
			r.buf = append(make([]byte, 0, want), r.buf...)
		}
		r.buf = r.buf[:want]
		read, err := io.ReadFull(r.r, r.buf[from:])
		r.n += int64(read)
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return nil, fmt.Errorf("truncated at byte %d: %w", r.n, ErrCorrupt)
		}
		if err != nil {
			return nil, err
		}
	}
	r.crc = crc32.Update(r.crc, castagnoli, r.buf)
	return r.buf, nil
}
