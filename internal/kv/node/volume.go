package node

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/vfs"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// A log segment is 1/segmentShare of the volume, within these bounds, so that a small volume has room for data.
const (
	segmentShare    = 32
	minSegmentBytes = 1 << 20
	maxSegmentBytes = 64 << 20
)

// segmentBytes returns the size of new log segments on the volume that holds dir.
func segmentBytes(fs vfs.FS, dir string) int64 {
	u, err := fs.Usage(dir)
	if err != nil || u.Total == 0 {
		return maxSegmentBytes
	}
	return min(max(int64(u.Total/segmentShare)&^(minSegmentBytes-1), minSegmentBytes), maxSegmentBytes)
}

// volume watches the node's disk. It tells the ledger what fits, limits the log, and picks the snapshots that free space.
type volume struct {
	log     *wal.Log
	ledger  *capacity.Ledger
	planner capacity.Volume
	limit   capacity.LogLimit
	// reserved is the size of the entries that followers have accepted and not yet given to the log.
	reserved atomic.Int64
	segment  int64
}

// open starts watching the log's volume. Until the first check, the log may grow by one segment.
func (v *volume) open(now int64, log *wal.Log, ledger *capacity.Ledger, segment int64) {
	v.log, v.ledger, v.segment = log, ledger, segment
	v.limit.Update(now, capacity.LogState{Segment: segment, Fits: true})
}

// logLimitReached reports whether appends must wait for a snapshot. Any goroutine may call it.
func (v *volume) logLimitReached() bool { return v.limit.Reached(v.log.Appended() + v.reserved.Load()) }

// reserve reports whether a follower may accept entries of that size in this round, and counts them if so. A round becomes
// one write, so it is limited to a segment: a larger write extends the file, and the log cannot recover if that fails.
func (v *volume) reserve(bytes int64) bool {
	if reserved := v.reserved.Load(); v.logLimitReached() || reserved > 0 && reserved+bytes > v.segment {
		return false
	}
	v.reserved.Add(bytes)
	return true
}

// check measures the volume. If space is tight it returns the partitions whose next snapshot frees some, best first.
func (v *volume) check(now int64, snapshotting bool) (tight bool, compact []uint32) {
	s, err := v.log.Space()
	if err != nil || s.Total == 0 {
		// The log reports the error and detects a full volume by itself.
		v.ledger.SetDisk(capacity.Disk{Tight: v.log.Full()})
		v.limit.Update(now, capacity.LogState{})
		return v.log.Full(), nil
	}
	oldest, _, holds := v.log.OldestPin()
	replicas, largest, next := v.ledger.Replicas(), int64(0), int64(0) // next is the snapshot that frees the oldest segment
	for _, r := range replicas {
		if largest = max(largest, r.Data); holds && r.Partition == oldest {
			next = r.Data
		}
	}
	files := capacity.Files{
		Capacity: s.Free + s.Own, Snapshots: s.Snapshots, Log: s.Needed, Retained: s.Retained,
		Segment: s.Segment, Ballast: s.Ballast, Full: v.log.Full(),
	}
	plan, slack := v.planner.Plan(now, files, largest), files.SnapshotSpace()-next
	v.ledger.SetDisk(plan.Disk)
	v.log.Trim(plan.Trim)
	v.log.LendReserve(holds && slack > 0 && slack < s.Ballast+s.Segment)
	v.limit.Update(now, capacity.LogState{
		Written: s.Written, Appended: v.log.Appended(), Headroom: plan.LogHeadroom - s.Retained, Segment: s.Segment,
		Truncatable: holds, Fits: slack > 0, Snapshotting: snapshotting,
	})
	if !plan.Tight && !v.logLimitReached() {
		return false, nil
	}
	shrunk, most := uint32(0), s.Segment/4
	found := false
	for _, r := range replicas {
		if r.Data >= s.Free {
			continue // its snapshot would fail after using up the log's remaining space
		}
		if holds && r.Partition == oldest {
			compact = append(compact, oldest)
		}
		if ref := v.log.Group(r.Partition).Snapshot(); ref != nil && ref.Size-r.Data-r.Data/4 > most {
			shrunk, most, found = r.Partition, ref.Size-r.Data-r.Data/4, true
		}
	}
	if found {
		compact = append(compact, shrunk)
	}
	return true, compact
}

// diskProblem says what to do if the node's volume causes writes to be refused, or returns "".
func (n *Node) diskProblem() string {
	if v := n.admission.ledger.Storage(n.clock.Monotonic()); v.Outcome == capacity.Refuse {
		return diskAdvice(v)
	}
	if n.log.Full() {
		return "enlarge it or remove other files"
	}
	return ""
}
