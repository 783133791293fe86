package wal

import "fmt"

// replay applies the log's records, in order, to the state and the groups. The rules are:
//
//   - The records of a Write take effect only if its last record is present.
//   - An entry truncates the log from its index on, even below the snapshot.
//   - A snapshot from the leader drops all entries, and so does a snapshot beyond
//     the last entry.
//   - A tombstone removes all of the partition's data. Creating a replica with a
//     smaller ID has no effect, nor has any other record for a partition without
//     a replica.
//   - A checkpoint repeats all state except the entries. It is authoritative if
//     the records before it are missing.
type replay struct {
	log        *Log
	state      *state
	partitions map[uint32]*partitionReplay
	lossTracker

	pending []recordAndCRC // records of a Write whose last record has not been read yet
	chain   crcChain       // over the applied records of the current segment
}

type recordAndCRC struct {
	Record
	crc uint32
}

// partitionReplay is the per-partition bookkeeping that only replay needs.
type partitionReplay struct {
	lastOrdinal uint64 // ordinal of the partition's last record
	lastSegment uint64 // last segment with one of its records, excluding checkpoints

	// suspect is set when records of this partition are missing.
	suspect *Quarantine
	// bounded is set when a checkpoint after the missing records has restated the state. Only entries up to
	// lastSuspectIndex, the checkpoint's last index, can then be wrong.
	bounded          bool
	lastSuspectIndex uint64

	snapshot Position // position of the newest snapshot's record
}

func newReplay(l *Log, s *state) *replay {
	return &replay{log: l, state: s, partitions: map[uint32]*partitionReplay{}, lossTracker: lossTracker{serial: 1}}
}

func (r *replay) partition(partition uint32) *partitionReplay {
	v := r.partitions[partition]
	if v == nil {
		v = &partitionReplay{}
		r.partitions[partition] = v
	}
	return v
}

// begin starts a segment.
func (r *replay) begin(s *segmentScan, oldest bool) {
	r.chain.sum = s.seed
	r.lossTracker.begin(s, oldest)
}

// record processes the next record.
func (r *replay) record(rec *Record, crc uint32) {
	if r.hasGapBefore(rec) {
		r.flush()
		r.accountGapBefore(rec)
	}
	r.serial, r.serialKnown = rec.Serial+1, true
	r.pending = append(r.pending, recordAndCRC{*rec, crc})
	if rec.Last {
		r.flush()
	}
}

// recordUnreadable records a byte range whose records cannot be read.
func (r *replay) recordUnreadable(from, to int64) {
	r.flush()
	r.recordDamage(Damage{Segment: r.scan.number, Offset: from, Bytes: to - from, Reason: unreadable})
}

// recordMissingSegment records that a segment file is missing.
func (r *replay) recordMissingSegment(segment uint64) {
	r.recordDamage(Damage{Segment: segment, Reason: "the segment file is missing"})
}

// flush applies the pending records.
func (r *replay) flush() {
	for i := range r.pending {
		rec := &r.pending[i]
		r.ordinal++
		r.chain.add(rec.crc)
		if err := r.apply(&rec.Record); err != nil {
			r.damage = append(r.damage, Damage{Segment: rec.Segment, Offset: rec.Offset, Reason: err.Error()})
			r.markSuspect(rec.Partition, rec.Position, err.Error())
		}
	}
	r.pending = r.pending[:0]
}

// dropIncomplete drops the records of a Write whose last record is missing, and returns the offset at which the log
// ends without them.
func (r *replay) dropIncomplete(end int64) int64 {
	if len(r.pending) == 0 {
		return end
	}
	first := &r.pending[0]
	r.serial = first.Serial
	r.pending = r.pending[:0]
	return first.Offset
}

func (r *replay) apply(rec *Record) error {
	if rec.Partition == NodePartition {
		return r.applyNode(rec)
	}
	v := r.partition(rec.Partition)
	v.lastOrdinal = r.ordinal
	if rec.Type == TypeCheckpoint {
		return r.applyCheckpoint(rec, v)
	}
	v.lastSegment = rec.Segment
	s, g := r.state.getOrCreate(rec.Partition), r.log.Group(rec.Partition)
	if n := rec.Sequence - s.sequence - 1; n != 0 {
		r.attribute(n)
		r.markSuspect(rec.Partition, r.gapPosition(rec), fmt.Sprintf("%d records of this partition are lost", n))
	}
	s.sequence = rec.Sequence
	switch rec.Type {
	case TypeTombstone:
		s.remove(rec.Index)
		g.startReplica(0)
		v.suspect = nil
		return nil
	case TypeCreate:
		if v.suspect != nil {
			// The lost records could include a tombstone. It is safe to assume that it excluded every ID below this
			// replica's.
			s.tombstone = max(s.tombstone, rec.Index)
		}
		if s.start(rec.Index, clone(rec.Payload)) {
			g.startReplica(rec.Index)
			v.suspect = nil
		}
		return nil
	}
	if s.replica == 0 {
		return nil
	}
	switch rec.Type {
	case TypeEntry:
		if rec.Index == 0 || rec.Index > maxIndex {
			return corruptAt(rec.Position, "an entry with index %d", rec.Index)
		}
		r.applyEntry(rec, s, g)
	case TypeHardState:
		h, err := decodeHardState(rec)
		if err != nil {
			return err
		}
		s.hard = h
	case TypeSnapshot:
		ref, err := decodeSnapshotRef(rec)
		if err != nil {
			return err
		}
		if ref.dropsEntries(s.last) {
			g.reset(ref.Index+1, ref.Term)
		}
		s.setSnapshot(ref)
		g.snapshot, v.snapshot = ref, rec.Position
	default:
		return corruptAt(rec.Position, "a %s record names partition %d", rec.Type, rec.Partition)
	}
	return nil
}

func (r *replay) applyEntry(rec *Record, s *replicaState, g *Group) {
	if rec.Index > g.last()+1 {
		// The entries in between were either lost or are covered by a later snapshot. quarantineDamaged determines
		// which.
		g.reset(rec.Index, 0)
	}
	g.appendReplayed(rec.Index, rec.Term, location{uint32(rec.Segment), uint32(rec.Offset), uint32(len(rec.Payload))})
	s.setLast(rec.Index, rec.Term)
}

// applyCheckpoint adopts the state in a checkpoint that is in the oldest segment or follows missing records. Any other
// checkpoint is only checked against the replayed state.
func (r *replay) applyCheckpoint(rec *Record, v *partitionReplay) error {
	c, err := decodeCheckpoint(rec)
	if err != nil {
		return err
	}
	s, g := r.state.getOrCreate(rec.Partition), r.log.Group(rec.Partition)
	if !r.isOldest {
		if n := rec.Sequence - s.sequence; n != 0 {
			r.attribute(n)
			r.markSuspect(rec.Partition, r.gapPosition(rec), fmt.Sprintf("%d records of this partition are lost", n))
		} else if (v.suspect == nil || v.bounded) &&
			(s.replica != c.replica || s.hard != c.hard || s.last != c.last || s.tombstone != c.tombstone) {
			r.markSuspect(rec.Partition, rec.Position, "the checkpoint contradicts the preceding records")
		}
		if v.suspect == nil || v.bounded {
			s.quarantine = c.quarantine
			return nil
		}
		if c.replica == 0 {
			v.suspect = nil
		}
		v.bounded, v.lastSuspectIndex = true, c.last
	}
	if r.isOldest || s.replica != c.replica || g.last() != c.last {
		g.startReplica(c.replica)
		g.reset(c.last+1, c.lastTerm)
	}
	g.snapshot, v.snapshot = c.snapshot, rec.Position
	*s = *c
	return nil
}

func (r *replay) applyNode(rec *Record) error {
	v := r.partition(NodePartition)
	v.lastOrdinal = r.ordinal
	switch rec.Type {
	case TypeMeta:
		r.attribute(rec.Sequence - r.state.metaSeq - 1)
		r.state.setMeta(clone(rec.Payload))
	case TypeCheckpoint:
		if !r.isOldest {
			r.attribute(rec.Sequence - r.state.metaSeq)
		}
		r.state.setMeta(clone(rec.Payload))
		if rec.Kind == 1 {
			r.state.metaStale = &Quarantine{Segment: rec.Term, Offset: int64(rec.Index), Reason: "the node's latest state is lost"}
		}
	default:
		return corruptAt(rec.Position, "unexpected %s record for the node", rec.Type)
	}
	r.state.metaSeq = rec.Sequence
	return nil
}

// markSuspect records that a partition's replayed state may be wrong.
func (r *replay) markSuspect(partition uint32, p Position, reason string) {
	v := r.partition(partition)
	if v.suspect == nil || v.bounded {
		v.suspect = &Quarantine{Segment: p.Segment, Offset: p.Offset, Reason: reason}
	}
	v.bounded = false
}

// compareChain checks a sealed segment's CRC chain against the value in the next segment's header.
func (r *replay) compareChain(want uint32) {
	number := r.scan.number
	if r.chain.sum == want || r.lastGap.Segment == number {
		return
	}
	position := Position{number, recordsStart}
	reason := "the segment has stale records"
	r.damage = append(r.damage, Damage{Segment: number, Offset: recordsStart, Reason: reason})
	for p, v := range r.partitions {
		if v.lastSegment == number {
			r.markSuspect(p, position, reason)
		}
	}
}
