package wal

import (
	"fmt"
	"sync"
)

// quarantineDamaged runs after replay and quarantines the replicas that may have lost data. It reports whether anything
// was newly quarantined, which a checkpoint must then persist.
func (r *replay) quarantineDamaged(end Position) bool {
	changed := false
	for _, p := range r.state.partitions() {
		s := r.state.replicas[p]
		if s.quarantine != nil {
			continue
		}
		if s.quarantine = r.quarantineReason(p, s, end); s.quarantine != nil {
			changed = true
		}
	}
	changed = r.checkSnapshots() || changed
	for p, s := range r.state.replicas {
		g := r.log.Group(p)
		g.tombstone = s.tombstone
		if s.quarantine != nil {
			s.quarantine.Replica = s.replica
			g.startReplica(0) // the replica can only be removed, not read or appended to
		} else if s.snapshot != nil {
			g.durableIndex = s.snapshot.Index
		}
	}
	if r.state.metaStale == nil && r.metaMissing() {
		r.state.metaStale = &Quarantine{Segment: r.lastGap.Segment, Offset: r.lastGap.Offset, Reason: "the node's latest state may be lost"}
		changed = true
	}
	return changed
}

func (r *replay) metaMissing() bool {
	v := r.partition(NodePartition)
	return v.suspect != nil || r.mayHaveLostRecords(v)
}

// quarantineReason returns why a replica must be quarantined, or nil.
func (r *replay) quarantineReason(p uint32, s *replicaState, end Position) *Quarantine {
	v, g := r.partition(p), r.log.Group(p)
	var index, term uint64
	if s.snapshot != nil {
		index, term = s.snapshot.Index, s.snapshot.Term
	}
	if v.suspect != nil && v.bounded && v.lastSuspectIndex <= index {
		// The snapshot covers every entry that the missing records could have affected, and a checkpoint has restated
		// all other state.
		v.suspect = nil
		g.dropThrough(index, term)
	}
	if v.suspect != nil {
		return v.suspect
	}
	if s.replica == 0 {
		return nil
	}
	if r.mayHaveLostRecords(v) {
		return &Quarantine{Segment: r.lastGap.Segment, Offset: r.lastGap.Offset,
			Reason: "records are lost at this position, and some may belong to this partition"}
	}
	if g.last() < index {
		g.reset(index+1, term)
	}
	quarantine := func(format string, args ...any) *Quarantine {
		return &Quarantine{Segment: end.Segment, Offset: end.Offset, Reason: fmt.Sprintf(format, args...)}
	}
	if g.first > index+1 {
		return quarantine("entries %d to %d are missing", index+1, g.first-1)
	}
	if s.hard.Commit > g.last() {
		return quarantine("entries are committed up to %d, but the log ends at %d", s.hard.Commit, g.last())
	}
	return nil
}

// checkSnapshots verifies the snapshot files of all replicas that are not quarantined. It reports whether it
// quarantined any.
func (r *replay) checkSnapshots() bool {
	type check struct {
		partition uint32
		err       error
	}
	var checks []*check
	for _, p := range r.state.partitions() {
		if s := r.state.replicas[p]; s.quarantine == nil && s.snapshot != nil && s.snapshot.File != "" {
			checks = append(checks, &check{partition: p})
		}
	}
	work := make(chan *check)
	var workers sync.WaitGroup
	for range min(4, len(checks)) {
		workers.Go(func() {
			for c := range work {
				c.err = verifySnapshot(r.log.opts.FS, r.log.opts.SnapshotDir, r.state.replicas[c.partition].snapshot)
			}
		})
	}
	for _, c := range checks {
		work <- c
	}
	close(work)
	workers.Wait()
	changed := false
	for _, c := range checks {
		if c.err != nil {
			at := r.partition(c.partition).snapshot
			r.state.replicas[c.partition].quarantine = &Quarantine{Segment: at.Segment, Offset: at.Offset, Reason: c.err.Error()}
			changed = true
		}
	}
	return changed
}
