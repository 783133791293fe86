package store

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// exportedHistoryBytes bounds the store's own changes in ExportHistory.
const exportedHistoryBytes = 8 << 20

// exportedChanges precedes the changes of the store or of an absorbed child in the result of ExportHistory. It is encoded as
// little-endian fields, which must not change.
type exportedChanges struct {
	Partition          uint32
	FirstSlot, EndSlot uint16
	Final, Resume      uint64 // as in Absorbed; for the store itself, Final is its revision
	Length             uint32
}

// ExportHistory returns the recent changes, for a replica that starts from a snapshot of the store's current content. The caller must
// hold the read lock.
func (f *Feed) ExportHistory() (b []byte) {
	if f.history == nil || len(f.history.chunks) == 0 {
		return nil
	}
	add := func(head exportedChanges, changes []byte) {
		head.Length = uint32(len(changes))
		b, _ = binary.Append(b, binary.LittleEndian, head) // it has a fixed size
		b = append(b, changes...)
	}
	add(exportedChanges{Final: *f.revision}, f.history.encodeEnd(exportedHistoryBytes))
	for _, a := range f.history.absorbed {
		add(exportedChanges{
			Partition: a.Partition, FirstSlot: uint16(a.Slots.First), EndSlot: uint16(a.Slots.End), Final: a.Final, Resume: a.Resume,
		}, a.changes.encodeEnd(childHistoryBytes))
	}
	return b
}

// ImportHistory replaces the history with the result of ExportHistory, and raises its limit to fit. It does nothing if the input is
// malformed or belongs to another revision. The caller must hold the write lock.
func (f *Feed) ImportHistory(b []byte) {
	var own *history
	for f.history != nil && len(b) > 0 {
		var head exportedChanges
		n, err := binary.Decode(b, binary.LittleEndian, &head)
		if err != nil || uint64(head.Length) > uint64(len(b)-n) {
			return
		}
		h, ok := decodeHistory(b[n:][:head.Length])
		switch b = b[n:][head.Length:]; {
		case !ok, own == nil && head.Final != *f.revision:
			return
		case own == nil:
			own = h
		default:
			slots := ring.Range{First: int(head.FirstSlot), End: int(head.EndSlot)}
			own.absorbed = append(own.absorbed, Absorbed{head.Partition, slots, head.Final, head.Resume, h})
		}
	}
	if own != nil {
		own.limit, own.extra = f.history.limit, max(0, own.bytes-f.history.limit)
		f.history = own
	}
}
