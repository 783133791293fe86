package store

import "github.com/ringkv/ringkv/internal/kv/storage/valuefile"

// A short command, such as SPOP with a count, can change any number of cold leaves, and each returns to memory. The spiller cannot help
// while the command holds the lock. A write that already reads the disk as a last resort therefore also spills the leaves that it
// changed first.

// editedLeaves tracks the cold leaves that an attempt has brought into memory.
type editedLeaves struct {
	leaves   []editedLeaf // oldest first
	bytes    int64
	transfer Transfer
	writer   *valuefile.Writer // the store's own belongs to the spiller
}

type editedLeaf struct{ id, bytes uint32 }

// noteEdited records that a cold leaf is about to be changed.
func (s *Store) noteEdited(id uint32, stub []byte) {
	if a := s.attempt; a != nil && !s.loads.missed {
		length := leafRef(stub).Length
		a.edited.leaves, a.edited.bytes = append(a.edited.leaves, editedLeaf{id, length}), a.edited.bytes+int64(length)
	}
}

// spillEdited spills a batch of leaves if the attempt has brought too many into memory. The caller must not hold an editable leaf. If the
// volume is full, the leaves stay in memory.
func (s *Store) spillEdited() {
	a, v := s.attempt, s.tier.Volume
	if a == nil || a.edited.bytes <= v.loadLimit || !s.loads.blocking || s.loads.missed {
		return
	}
	e := &a.edited
	t := &e.transfer
	for t.reset(s); len(e.leaves) > 0 && !t.isFull(); e.leaves = e.leaves[1:] {
		leaf := e.leaves[0]
		e.bytes -= int64(leaf.bytes)
		if body := s.leafAt(leaf.id); len(body) >= max(v.MinBytes, 1) && len(body) <= maxSpillBytes {
			t.add(stubID{node: leaf.id}, body)
		}
	}
	if v.MaySpill == nil || !v.MaySpill(t.Bytes()) {
		return
	}
	if e.writer == nil {
		e.writer = v.Files.NewWriter()
	}
	if t.writeTo(e.writer) == nil {
		s.Install(t)
	}
}

func (e *editedLeaves) close() {
	if e.writer != nil {
		e.writer.Close()
	}
}
