package wal

import (
	"fmt"
	"iter"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// DumpItem is a record or a damaged region found by Dump.
type DumpItem struct {
	// Record is valid if Damage is nil. Its payload is valid until the next item.
	Record Record
	// Damage is an unreadable region or, if Torn is set, the torn write after the last record.
	Damage *Damage
	Torn   bool
}

// Dump iterates over all records of a log in on-disk order. It modifies nothing and takes no lock, so the newest
// records of a log in use may appear partially written. Iteration stops after an error.
func Dump(fs vfs.FS, dir string) iter.Seq2[DumpItem, error] {
	return func(yield func(DumpItem, error) bool) {
		if err := dump(fs, dir, func(i DumpItem) bool { return yield(i, nil) }); err != nil {
			yield(DumpItem{}, err)
		}
	}
}

func dump(fs vfs.FS, dir string, yield func(DumpItem) bool) error {
	l := newLog(Options{FS: fs, Dir: dir})
	defer l.segments.close()
	numbers, _, err := l.listSegments()
	if err != nil {
		return err
	}
	if len(numbers) == 0 {
		return fmt.Errorf("no write-ahead log found in %s", dir)
	}
	r := &recoverer{Log: l, replay: newReplay(l, newState())}
	if err := r.openFiles(numbers, fs.Open); err != nil {
		return err
	}
	for i := range r.damage {
		if !yield(DumpItem{Damage: &r.damage[i]}) {
			return nil
		}
	}
	more := true
	return r.scanAll(func(s *segmentScan) bool {
		end := s.run(func(rec *Record, _ uint32) {
			more = more && yield(DumpItem{Record: *rec})
		}, func(from, to int64) {
			more = more && yield(DumpItem{Damage: &Damage{Segment: s.number, Offset: from, Bytes: to - from, Reason: unreadable}})
		})
		if torn := s.tornBytes(end); more && s.newest && torn > 0 {
			more = yield(DumpItem{Torn: true, Damage: &Damage{Segment: s.number, Offset: end, Bytes: torn,
				Reason: "remains of an incomplete write"}})
		}
		return more
	})
}

// DumpSnapshot returns the snapshot referenced by a snapshot or checkpoint record. It returns nil for other records,
// and for a checkpoint without a snapshot.
func (r *Record) DumpSnapshot() (*SnapshotRef, error) {
	switch {
	case r.Type == TypeSnapshot:
		return decodeSnapshotRef(r)
	case r.Type == TypeCheckpoint && r.Partition != NodePartition:
		s, err := decodeCheckpoint(r)
		if err != nil {
			return nil, err
		}
		return s.snapshot, nil
	}
	return nil, nil
}

// DumpHardState returns the hard state in a record, or nil if it has none.
func (r *Record) DumpHardState() (*HardState, error) {
	switch {
	case r.Type == TypeHardState:
		h, err := decodeHardState(r)
		return &h, err
	case r.Type == TypeCheckpoint && r.Partition != NodePartition:
		s, err := decodeCheckpoint(r)
		if err != nil {
			return nil, err
		}
		return &s.hard, nil
	}
	return nil, nil
}
