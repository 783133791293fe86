package node

import (
	"math"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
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

// entrySpaceFactor bounds the space that an entry takes, as a multiple of its size. It counts twice in the log, because a write that does
// not fit into a segment leaves the rest of it unused, once in the next snapshot, and once in a standby's spool.
const entrySpaceFactor = 4

// volume watches the node's disk. It tells the ledger what fits, limits the log, and picks the snapshots that free space.
type volume struct {
	log     *wal.Log
	ledger  *capacity.Ledger
	spools  *spool.Dir
	planner capacity.Volume
	limit   capacity.LogLimit
	// reserved is the size of the entries that followers have accepted and not yet given to the log, and proposed that of the
	// writes that leaders have admitted.
	reserved, proposed atomic.Int64
	segment            int64
	// end is the log position up to which the volume has space, even if the limit is lifted. spaceWanted is set if an entry
	// or a temporary file did not fit since the last check.
	end         atomic.Int64
	spaceWanted atomic.Bool
	// values returns the size of the value files and their reserve. It is nil without tiering. spare is the last capacity.Plan.LogHeadroom.
	values func() (size, reserve int64)
	spare  atomic.Int64
	// failure is set if the snapshot that frees the oldest segment has failed since the last check.
	failure atomic.Pointer[snapshotFailure]
	scratch Scratch
}

// snapshotFailure describes an attempt to write a snapshot.
type snapshotFailure struct {
	written    int64
	outOfSpace bool
}

// needsDeletes reports whether the snapshot is too large for the volume. It can be somewhat larger than its estimate, but if it
// fails far below that, its size is not the cause.
func (f *snapshotFailure) needsDeletes(estimate int64) bool {
	return f.outOfSpace && f.written > estimate/2
}

// open starts watching the log's volume. Until the first check, the log may grow by one segment.
func (v *volume) open(now int64, log *wal.Log, ledger *capacity.Ledger, spools *spool.Dir, segment int64) {
	v.log, v.ledger, v.spools, v.segment = log, ledger, spools, segment
	v.scratch.volume = v
	v.limit.Update(now, capacity.LogState{Segment: segment, Fits: true})
}

// logLimitReached reports whether appends must wait for a snapshot. Any goroutine may call it.
func (v *volume) logLimitReached() bool { return v.limit.Reached(v.position()) }

// isFarOverLimit reports whether overdue writes have used up one of the spare segments.
func (v *volume) isFarOverLimit() bool { return v.limit.Reached(v.position() - v.segment) }

// position returns the end of the log, including the entries that it is about to get.
func (v *volume) position() int64 { return v.log.Appended() + v.reserved.Load() + v.proposed.Load() }

// fits reports whether the volume has space for one write of that size. The spare segments absorb one segment. The rest needs
// space twice, because it may also enlarge the next snapshot. If the write does not fit, the next check frees what it can.
func (v *volume) fits(bytes int64) bool {
	if bytes <= v.segment || 2*(bytes-v.segment) <= v.end.Load()-v.position() {
		return true
	}
	v.spaceWanted.Store(true)
	return false
}

// isDownToReserve reports whether the log has only the ballast's space left, and a write of that size is too large to use it.
func (v *volume) isDownToReserve(bytes int64) bool {
	return bytes > capacity.SmallWrite && v.log.Full()
}

// reserve reports whether a follower may accept entries of that size in this round, and counts them if so. A round becomes
// one write, so it is limited to a segment or to a single message that fits.
func (v *volume) reserve(bytes int64) bool {
	if reserved := v.reserved.Load(); v.logLimitReached() || reserved > 0 && reserved+bytes > v.segment || !v.fits(bytes) {
		return false
	}
	v.reserved.Add(bytes)
	return true
}

// snapshotFailed records a failed attempt for the next check. Any goroutine may call it.
func (v *volume) snapshotFailed(partition uint32, written int64, err error) {
	if oldest, _, holds := v.log.OldestPin(); holds && partition == oldest {
		v.failure.Store(&snapshotFailure{written: written, outOfSpace: vfs.IsOutOfSpace(err)})
	}
}

// check measures the volume. If space is tight it returns the partitions whose next snapshot frees some, best first.
func (v *volume) check(now int64, snapshotting bool) (tight bool, compact []uint32) {
	before, valueReserve := v.sideFiles()
	scratch := v.scratch.used.Load()
	s, err := v.log.Space()
	after, _ := v.sideFiles()
	scratch = min(scratch, v.scratch.used.Load())
	if err != nil || s.Total == 0 {
		v.spare.Store(math.MaxInt64)
		v.scratch.limit.Store(math.MaxInt64)
		// The log reports the error and detects a full volume by itself.
		v.ledger.SetDisk(capacity.Disk{Tight: v.log.Full()})
		v.limit.Update(now, capacity.LogState{})
		v.end.Store(math.MaxInt64)
		return v.log.Full(), nil
	}
	oldest, _, holds := v.log.OldestPin()
	replicas, next := v.ledger.Replicas(), int64(0) // next is the snapshot that frees the oldest segment
	var round capacity.SnapshotRound
	var data, largest int64
	for _, r := range replicas {
		data, largest = data+r.Data, max(largest, r.Data)
		if round.Add(r.Data, v.snapshotBytes(r.Partition)); holds && r.Partition == oldest {
			next = r.Data
		}
	}
	files := capacity.Files{
		Capacity: s.Free + s.Own, Snapshots: s.Snapshots, Log: s.Needed, Retained: s.Retained,
		Segment: s.Segment, Ballast: s.Ballast, Full: v.log.Full(), ValueReserve: valueReserve,
		Side: min(before, after), // it is better to underestimate the capacity while they change
	}
	plan := v.planner.Plan(now, files, round.Bytes())
	slack := plan.SnapshotSpace - next
	v.ledger.SetDisk(plan.Disk)
	v.spare.Store(plan.LogHeadroom - s.Retained)
	v.scratch.limit.Store(max(plan.DataLimit-data-largest+scratch, 0))
	v.end.Store(s.Written + plan.LogHeadroom - s.Retained)
	spaceWanted := v.spaceWanted.Swap(false)
	v.log.SetTrimming(plan.Trim || spaceWanted)
	v.log.LendReserve(holds && slack > 0 && slack < s.Ballast+s.Segment)
	headroom := min(plan.LogHeadroom/entrySpaceFactor, plan.LogHeadroom-s.Retained)
	failure := v.failure.Swap(nil)
	v.limit.Update(now, capacity.LogState{
		Written: s.Written, Appended: v.log.Appended(), Headroom: headroom, Segment: s.Segment,
		Truncatable: holds, Snapshotting: snapshotting,
		Fits:    slack > 0 || s.SnapshotUnsynced, // until the sync, slack counts both the snapshot and the log that it replaces
		Delayed: s.SnapshotUnsynced || failure != nil && !failure.needsDeletes(next),
	})
	if !plan.Tight && !spaceWanted && !v.logLimitReached() {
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
		if freed := v.snapshotBytes(r.Partition) - r.Data - r.Data/4; freed > most {
			shrunk, most, found = r.Partition, freed, true
		}
	}
	if found {
		compact = append(compact, shrunk)
	}
	return true, compact
}

// sideFiles returns capacity.Files.Side and ValueReserve.
func (v *volume) sideFiles() (size, valueReserve int64) {
	if v.values != nil {
		size, valueReserve = v.values()
	}
	return size + v.spools.Bytes() + v.scratch.used.Load(), valueReserve
}

// spaceForData returns how much of the volume is left for snapshots and for further value files, given what the log needs.
func (v *volume) spaceForData() (bytes int64, known bool) {
	s, err := v.log.Space()
	if err != nil || s.Total == 0 {
		return 0, false
	}
	return capacity.Files{Capacity: s.Free + s.Own, Segment: s.Segment, Ballast: s.Ballast}.DataSpace(), true
}

// snapshotBytes returns the size of the partition's current snapshot, or 0 if it has none.
func (v *volume) snapshotBytes(partition uint32) int64 {
	if ref := v.log.Group(partition).Snapshot(); ref != nil {
		return ref.Size
	}
	return 0
}

// diskProblem says what to do if the node's volume causes writes to be refused, or returns "".
func (n *Node) diskProblem() string {
	if v := n.admission.ledger.Storage(n.clock.Monotonic()); v.Outcome == capacity.Refuse {
		return diskAdvice(v)
	}
	if problem := n.tiering.Problem(); problem != "" && n.admission.ledger.FullNode(n.clock.Monotonic()).Node == n.opts.Name {
		return problem
	}
	if n.log.Full() {
		return "enlarge it or remove other files"
	}
	return ""
}
