package wal

import (
	"errors"
	"fmt"
	"path"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// recoverer recovers a log from its segment files. It reads everything first (run) and only then modifies files
// (repair).
type recoverer struct {
	*Log
	*replay
	files []recoveredFile

	newest      *segmentScan
	end         int64 // where the newest segment's records end
	knownSynced int64 // offset up to which they are known to be synced
	mustRoll    bool  // the newest segment must not be appended to
	tornTail    *TornTail
	clean       bool
	unverified  bool
}

// recoveredFile is a segment file and its header.
type recoveredFile struct {
	*segment
	header *segmentHeader // nil if no copy is readable
}

// recover replays the log and positions the writer at its end.
func (l *Log) recover(w *writer, numbers []uint64) (*Recovery, error) {
	r := &recoverer{Log: l, replay: newReplay(l, w.state)}
	if err := r.openFiles(numbers, l.opts.FS.OpenReadWrite); err != nil {
		return nil, err
	}
	if err := r.run(); err != nil {
		return nil, err
	}
	if err := r.repair(w); err != nil {
		return nil, err
	}
	return r.result(), nil
}

// Verify reads a log and all its snapshot files as Open would, but modifies nothing. It uses only the options FS, Dir,
// SnapshotDir and NodeID. It fails whenever Open would, including when the log is in use.
func Verify(o Options) (*Recovery, error) {
	if err := o.ensureDefaults(); err != nil {
		return nil, err
	}
	lock, err := o.FS.Lock(path.Join(o.Dir, lockName))
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	l := newLog(o)
	defer l.segments.close()
	numbers, _, err := l.listSegments()
	if err != nil {
		return nil, err
	}
	if len(numbers) == 0 {
		return nil, fmt.Errorf("no write-ahead log found in %s", o.Dir)
	}
	r := &recoverer{Log: l, replay: newReplay(l, newState())}
	if err := r.openFiles(numbers, o.FS.Open); err != nil {
		return nil, err
	}
	if err := r.run(); err != nil {
		return nil, err
	}
	return r.result(), nil
}

// openFiles opens all segments and reads their headers.
func (r *recoverer) openFiles(numbers []uint64, open func(string) (vfs.File, error)) error {
	for _, n := range numbers {
		f, err := open(path.Join(r.opts.Dir, segmentName(n)))
		if err != nil {
			return fmt.Errorf("open segment %d: %w", n, err)
		}
		s := &segment{number: n, file: f}
		r.segments.add(s)
		if s.bytes, err = f.Size(); err != nil {
			return fmt.Errorf("open segment %d: %w", n, err)
		}
		start := make([]byte, min(s.bytes, recordsStart))
		if _, err := f.ReadAt(start, 0); err != nil && len(start) > 0 {
			return fmt.Errorf("read the header of segment %d: %w", n, err)
		}
		h, original, err := bestHeader(start, n)
		if err != nil {
			return fmt.Errorf("segment %d (%s) has %w", n, path.Join(r.opts.Dir, segmentName(n)), err)
		}
		if h != nil && !original {
			r.damage = append(r.damage, Damage{Segment: n, Bytes: headerBytes, Reason: "the segment header is readable only from its " +
				"second copy"})
		}
		if h != nil {
			if r.opts.NodeID != "" && h.nodeID != r.opts.NodeID {
				return fmt.Errorf("the log in %s belongs to node %s, not to %s", r.opts.Dir, h.nodeID, r.opts.NodeID)
			}
			r.salt, r.opts.NodeID = h.salt, h.nodeID
		}
		r.files = append(r.files, recoveredFile{s, h})
	}
	for _, f := range r.files {
		if f.header != nil {
			return nil
		}
	}
	return fmt.Errorf("%w: no segment header in %s (segments %d to %d) is readable, so the log cannot be used",
		ErrCorrupt, r.opts.Dir, numbers[0], numbers[len(numbers)-1])
}

// run replays all segments and quarantines damaged replicas.
func (r *recoverer) run() error {
	oldest := true
	return r.scanAll(func(s *segmentScan) bool {
		if !oldest && s.number != r.scan.number+1 {
			r.recordMissingSegment(r.scan.number + 1)
		}
		r.begin(s, oldest)
		oldest = false
		end := s.run(r.record, r.recordUnreadable)
		if s.newest {
			r.finish(s, end)
			return true
		}
		r.flush()
		if s.end > 0 {
			r.compareChain(s.nextChain)
		}
		return true
	})
}

// scanAll reads the segments in order until visit returns false. Only the data of the last segment visited remains
// valid afterwards.
func (r *recoverer) scanAll(visit func(*segmentScan) bool) error {
	var buf []byte
	for i, f := range r.files {
		var err error
		if buf, err = readFile(f.file, buf); err != nil {
			return fmt.Errorf("read segment %d: %w", f.number, err)
		}
		s := &segmentScan{number: f.number, data: buf, seed: seed(r.salt, f.number), header: f.header, newest: i == len(r.files)-1}
		if !s.newest && r.files[i+1].number == f.number+1 && r.files[i+1].header != nil {
			s.end, s.nextChain = r.files[i+1].header.previousEnd, r.files[i+1].header.previousChain
		}
		if !visit(s) {
			return nil
		}
	}
	return nil
}

// finish examines the end of the newest segment.
func (r *recoverer) finish(s *segmentScan, end int64) {
	r.newest = s
	r.end = r.dropIncomplete(end)
	r.knownSynced = max(s.syncedBound(r.end), recordsStart)
	r.clean = s.header != nil && s.header.status == statusClosed && s.header.syncedOffset == r.end
	r.lossTracker.accountLogEnd(r.end)
	if torn := s.tornBytes(r.end); torn > 0 {
		r.tornTail = &TornTail{Segment: s.number, Offset: r.end, Bytes: torn}
	}
	r.unverified = r.tornTail != nil || s.header != nil && s.header.status == statusUnverified
	continued := s.header != nil && s.header.status == statusContinued
	if continued {
		r.recordMissingSegment(s.number + 1)
		r.lostRecords += unknownLoss
	}
	r.mustRoll = r.quarantineDamaged(Position{s.number, r.end}) || continued || s.header == nil || r.damagedIn(s.number)
}

func (r *recoverer) damagedIn(segment uint64) bool {
	for _, d := range r.damage {
		if d.Segment == segment {
			return true
		}
	}
	return false
}

// repair prepares the end of the log for appending and hands it to the writer.
func (r *recoverer) repair(w *writer) error {
	f := r.files[len(r.files)-1]
	r.Log.tailUnverified.Store(r.unverified)
	if r.tornTail != nil {
		if err := r.markUnverified(f); err != nil {
			return err
		}
		if _, err := f.file.WriteAt(make([]byte, r.tornTail.Bytes), r.end); err != nil {
			return fmt.Errorf("truncate the torn tail of segment %d: %w", f.number, err)
		}
	}
	// Data that is not known to be synced may exist only in the page cache: the process may have exited before a sync,
	// or after a failed one, and another sync would skip pages that are marked clean. Rewriting the data ensures that
	// it reaches the disk or that the sync fails.
	if tail := r.newest.data; r.knownSynced < min(r.end, int64(len(tail))) {
		if _, err := f.file.WriteAt(tail[r.knownSynced:min(r.end, int64(len(tail)))], r.knownSynced); err != nil {
			return fmt.Errorf("rewrite the tail of segment %d: %w", f.number, err)
		}
	}
	if _, err := f.file.WriteAt([]byte(endMark), r.end); err != nil {
		return fmt.Errorf("mark the end of segment %d: %w", f.number, err)
	}
	if err := f.file.SyncData(); err != nil {
		return fmt.Errorf("sync segment %d: %w", f.number, err)
	}
	// For the same reason, the newest segment's directory entry may not be durable.
	if err := r.opts.FS.SyncDir(r.opts.Dir); err != nil {
		return fmt.Errorf("sync the log directory: %w", err)
	}
	w.seg, w.header = f.segment, f.header
	w.newest.Store(uint32(f.number))
	w.seed, w.chain, w.end, w.synced = r.newest.seed, r.chain, r.end, r.end
	w.serial, w.syncedSerial = r.serial, r.serial
	if r.mustRoll {
		return r.roll(w)
	}
	w.header.status = w.openStatus()
	return w.syncMarker()
}

// markUnverified durably marks the tail as unverified, before truncation erases the evidence. A segment that was
// continued, or whose header is lost, needs no marker, because every replica that may have lost data is quarantined.
func (r *recoverer) markUnverified(f recoveredFile) error {
	if f.header == nil || f.header.status == statusContinued {
		return nil
	}
	f.header.status = statusUnverified
	if err := writeMarker(f.file, f.header); err != nil {
		return err
	}
	if err := f.file.SyncData(); err != nil {
		return fmt.Errorf("sync the continuation marker of segment %d: %w", f.number, err)
	}
	return nil
}

// roll starts a new segment, whose checkpoint persists the quarantines.
func (r *recoverer) roll(w *writer) error {
	p, err := r.prepareNow()
	if err != nil {
		return fmt.Errorf("create a segment: %w", err)
	}
	h := &segmentHeader{segment: r.newest.number + 1, salt: r.salt, nodeID: r.opts.NodeID,
		previousEnd: r.end, previousChain: r.chain.sum, firstSerial: r.serial}
	if err := w.startSegment(p, h); err != nil {
		return errors.Join(err, p.file.Close())
	}
	return nil
}

// result returns the outcome of the recovery.
func (r *recoverer) result() *Recovery {
	rec := &Recovery{
		NodeID:      r.opts.NodeID,
		Replicas:    map[uint32]*Replica{},
		Quarantined: map[uint32]Quarantine{},
		Tombstones:  map[uint32]uint64{},
		Meta:        r.state.meta,
		MetaStale:   r.state.metaStale,
		TornTail:    r.tornTail,
		Clean:       r.clean,
		Damage:      r.damage,

		Unaccounted: max(0, r.lostRecords-r.attributedRecords),
	}
	for p, s := range r.state.replicas {
		if s.tombstone > 0 {
			rec.Tombstones[p] = s.tombstone
		}
		switch g := r.Group(p); {
		case s.quarantine != nil:
			rec.Quarantined[p] = *s.quarantine
		case s.replica != 0:
			rec.Replicas[p] = &Replica{
				Replica: s.replica, Create: s.create, HardState: s.recoveredHardState(), Snapshot: s.snapshot,
				First: g.FirstIndex(), Last: g.LastIndex(), TailUnverified: r.unverified,
			}
		}
	}
	return rec
}
