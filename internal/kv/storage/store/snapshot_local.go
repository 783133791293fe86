package store

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// Format 9 is format 8 with stubs in place of cold values. It is valid only beside the value files, so it never leaves its node.
//
// A cold value has coldKind in the kind of its version, and a valuefile.Ref as its value. Each block of a tree is one leaf:
//
//	+--------+-----------------+-----------+------+
//	| isCold | separatorLength | separator | body |      isCold is 1 byte, separatorLength is 4; see tree.Leaf
//	+--------+-----------------+-----------+------+
//
// The body is encoded as in memory (tree/leaf.go), or is a valuefile.Ref and the number of elements in 2 bytes. Staged values
// are written as in format 8.
const leafBlockHeader = 5

// frozenTier is a snapshot's view of the files.
type frozenTier struct {
	*tier
	files   *Files
	hasCold bool
	clock   uint64
	before  map[uint32]fileUse
	// found has the size of the snapshot's values in each file, once WriteLocal has succeeded.
	found map[uint32]int64
}

func (ti *Tiering) freeze() *frozenTier {
	if ti.tier == nil {
		return nil
	}
	return &frozenTier{tier: ti.tier, files: ti.HoldFiles(), hasCold: ti.HasCold(), clock: ti.tier.clock, before: maps.Clone(ti.tier.uses)}
}

// release ends the view. If WriteLocal has visited all stubs, it also drops the files without any from the store: a stub can since
// have been copied only from one of those, or added by tier.name.
func (f *frozenTier) release() {
	if f == nil {
		return
	}
	if t := f.tier; f.found != nil {
		t.census, t.hasSpilled = t.census+1, t.hasSpilled && t.clock > f.clock
		for _, number := range slices.Sorted(maps.Keys(t.uses)) {
			u := t.uses[number]
			if u.addedAt <= f.clock && f.found[number] == 0 {
				delete(t.uses, number)
				t.files.Drop(number)
				continue
			}
			u.bytes = f.found[number] + max(u.bytes-f.before[number].bytes, 0)
			t.uses[number] = u
		}
	}
	f.files.Close()
}

// HasCold reports whether any of the snapshot's values is in a file.
func (sn *Snapshot) HasCold() bool { return sn.tier != nil && sn.tier.hasCold }

// WriteLocal is like WriteTo, but refers to cold values instead of including them, so it costs only what memory holds. The files
// must be kept for as long as the snapshot may be loaded. They are nil if the store has no volume.
func (sn *Snapshot) WriteLocal(w io.Writer) (files *Files, err error) {
	if sn.tier == nil {
		_, err = sn.WriteTo(w)
		return nil, err
	}
	found := map[uint32]int64{}
	if err := sn.writeLocal(w, found); err != nil {
		return nil, err
	}
	sn.tier.found = found
	return sn.tier.files.Clone(func(number uint32) bool { return found[number] > 0 }), nil
}

func (sn *Snapshot) writeLocal(w io.Writer, found map[uint32]int64) (err error) {
	if !sn.HasCold() {
		_, err = sn.WriteTo(w)
		return err
	}
	local := *sn
	local.found, local.cold = found, &fileSource{frozenTable: sn.table, tier: sn.tier.tier, found: found}
	_, err = local.writeChecked(w, formatWithStubs)
	return err
}

func (sn *Snapshot) writeStub(b *bufio.Writer, r record) {
	ref := r.ref()
	sn.found[ref.File] += int64(ref.Length)
	writeItemHeader(b, r.key(), Item{Kind: r.storedKind(), Value: r.storedValue(), ExpireAt: r.expireAt(), Version: r.version()})
	b.Write(r.storedValue())
}

func (sn *Snapshot) writeLeafBlock(b *bufio.Writer, l tree.Leaf) {
	body, isCold := sn.table.Node(l.ID), byte(0)
	if isLeafStub(body) {
		sn.found[leafRef(body).File] += coldLength(body)
		body, isCold = body[:leafStubBytes], 1
	}
	head := binary.LittleEndian.AppendUint32(b.AvailableBuffer(), uint32(leafBlockHeader+len(l.Separator)+len(body)))
	b.Write(binary.LittleEndian.AppendUint32(append(head, isCold), uint32(len(l.Separator))))
	b.Write(l.Separator)
	b.Write(body)
}

// nameStored checks a reference from a snapshot, and records it. t is nil if the store has no volume.
func (t *tier) nameStored(encoded []byte) error {
	if t == nil {
		return errNoValueFiles
	}
	ref := valuefile.DecodeRef(encoded)
	if ref.Length == 0 || ref.Length > maxSpillBytes {
		return fmt.Errorf("cold value of %d bytes: %w", ref.Length, ErrCorrupt)
	}
	return t.name(ref)
}

// loadLeaves reads the leaves of tree n of a collection into t.
func (in *snapshotReader) loadLeaves(s *Store, t *tree.Tree, kind Kind, n int) error {
	builder := tree.Builder{Tree: t}
	var elements tree.Elements
	err := in.eachBlock(func(b tree.Elements) error {
		if len(b) < leafBlockHeader || uint64(binary.LittleEndian.Uint32(b[1:])) > uint64(len(b)-leafBlockHeader) {
			return fmt.Errorf("malformed leaf: %w", ErrCorrupt)
		}
		end := leafBlockHeader + int(binary.LittleEndian.Uint32(b[1:]))
		body, count := []byte(b[end:]), 0
		switch {
		case b[0] == 1 && len(body) == leafStubBytes:
			if err := s.Tiering.tier.nameStored(body); err != nil {
				return err
			}
			count = leafCount(body)
			body = makeLeafStub(leafRef(body), count)
		case b[0] == 0 && tree.ValidLeaf(body):
			if elements = tree.AppendLeaf(elements[:0], body); validElements(kind, n, elements) {
				body, count = slices.Clone(body), tree.LeafLen(body)
			}
		}
		if count == 0 {
			return fmt.Errorf("malformed leaf: %w", ErrCorrupt)
		}
		builder.Add(tree.Leaf{ID: (*treeNodes)(&s.table).New(body, false), Count: uint32(count), Separator: b[leafBlockHeader:end]})
		s.Relieve(len(b))
		return nil
	})
	if err != nil {
		return err
	}
	if builder.Finish(); t.Node == 0 {
		return fmt.Errorf("tree without leaves: %w", ErrCorrupt)
	}
	return nil
}
