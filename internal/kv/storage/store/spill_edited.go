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
func (ti *Tiering) noteEdited(id uint32, stub []byte) {
	if e := ti.edited; e != nil && !ti.loads.missed {
		length := leafRef(stub).Length
		e.leaves, e.bytes = append(e.leaves, editedLeaf{id, length}), e.bytes+int64(length)
	}
}

// spillEdited spills a batch of leaves if the attempt has brought too many into memory. The caller must not hold an editable leaf. If the
// volume is full, the leaves stay in memory.
func (ti *Tiering) spillEdited() {
	e, v := ti.edited, ti.tier.Volume
	if e == nil || e.bytes <= v.loadLimit || !ti.loads.blocking || ti.loads.missed {
		return
	}
	t := &e.transfer
	for t.reset(ti); len(e.leaves) > 0 && !t.isFull(); e.leaves = e.leaves[1:] {
		leaf := e.leaves[0]
		e.bytes -= int64(leaf.bytes)
		if body := ti.keys.leafAt(leaf.id); len(body) >= max(v.MinBytes, 1) && len(body) <= maxSpillBytes {
			t.add(stubID{node: leaf.id}, body)
		}
	}
	if v.MaySpill == nil || !v.MaySpill(t.Bytes()) {
		return
	}
	if e.writer == nil {
		e.writer = v.Files.NewWriter()
	}
	var err error
	written := make(chan struct{})
	write := func() {
		defer close(written)
		err = t.writeTo(e.writer)
	}
	if !ti.loads.awaitLocked(write) {
		ti.loads.overdue = written
		panic(errAbandoned)
	}
	if err == nil {
		ti.Install(t)
	}
}

func (e *editedLeaves) close() {
	if e.writer != nil {
		e.writer.Close()
	}
}
