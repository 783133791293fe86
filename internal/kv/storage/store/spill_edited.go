package store

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/storage/valuefile"
)

// A script, or a short command such as SPOP with a count, can change any number of cold values and leaves, and each returns to memory. The
// spiller cannot help while the entry holds the lock. An entry that already reads the disk as a last resort therefore also spills what it
// changed first. If the volume is full, that stays in memory.

// edits tracks the cold data that an attempt has brought into memory.
type edits struct {
	// A command can spill leaves while it runs, but may hold pointers into records.
	leaves, values editQueue
	transfer       Transfer
	writer         *valuefile.Writer // the store's own belongs to the spiller
}

type editQueue struct {
	stubs []stubID // oldest first
	bytes int64
}

func (q *editQueue) push(p stubID) {
	q.stubs = append(q.stubs, p)
	q.bytes += int64(p.ref.Length)
}

func (q *editQueue) pop() stubID {
	p := q.stubs[0]
	q.stubs = q.stubs[1:]
	q.bytes -= int64(p.ref.Length)
	return p
}

// noteEditedLeaf records that a cold leaf is about to be changed.
func (ti *Tiering) noteEditedLeaf(id uint32, stub []byte) {
	if ti.edited != nil && !ti.loads.missed {
		ti.edited.leaves.push(stubID{ref: leafRef(stub), node: id})
	}
}

// noteEditedValue records that a stub is about to be replaced by a value.
func (ti *Tiering) noteEditedValue(stub record) {
	if ti.edited != nil && !ti.loads.missed {
		ti.edited.values.push(stubID{ref: stub.ref(), key: bytes.Clone(stub.key())})
	}
}

// spillEditedLeaves spills a batch of leaves if the attempt has brought too many into memory. The caller must not hold an editable leaf.
func (ti *Tiering) spillEditedLeaves() {
	if ti.edited != nil && ti.isOverfull(&ti.edited.leaves) {
		ti.spillFrom(&ti.edited.leaves)
	}
}

// SpillEditedValues spills values if the attempt has brought too many into memory. Like a write, it invalidates all items.
func (ti *Tiering) SpillEditedValues() {
	for ti.edited != nil && ti.isOverfull(&ti.edited.values) {
		ti.spillFrom(&ti.edited.values)
	}
}

func (ti *Tiering) isOverfull(q *editQueue) bool {
	return ti.loads.blocking && !ti.loads.missed && q.bytes > ti.tier.loadLimit
}

// spillableForm returns what a stub would stand for now, or nil if that must stay in memory.
func (ti *Tiering) spillableForm(p stubID) []byte {
	if p.node != 0 {
		body := ti.keys.leafAt(p.node)
		if len(body) < max(ti.tier.MinBytes, 1) || len(body) > maxSpillBytes {
			return nil
		}
		return body
	}
	for l := ti.keys.undo; l != nil; l = l.outer {
		if l.patched[string(p.key)] { // a rollback changes it in place
			return nil
		}
	}
	_, _, r := ti.keys.lookup(p.key)
	if r == nil || !ti.isSpillable(r) {
		return nil
	}
	return r.storedValue()
}

// spillFrom spills the oldest edits of a queue, up to one transfer.
func (ti *Tiering) spillFrom(q *editQueue) {
	e, v := ti.edited, ti.tier.Volume
	t := &e.transfer
	t.reset(ti)
	for len(q.stubs) > 0 && !t.isFull() {
		p := q.pop()
		resident := ti.spillableForm(p)
		if resident != nil {
			t.add(stubID{key: p.key, node: p.node}, resident)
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

func (e *edits) close() {
	if e.writer != nil {
		e.writer.Close()
	}
}
