package capacity

import (
	"math/bits"
	"time"
)

// A volume holds one snapshot of each replica, a second snapshot of one replica while that is being written, and the
// log. Only a new snapshot frees log space or deleted data, so there must always be space for one:
//
//	| ballast | snapshots | new snapshot | log | free for the log | 2 segments |
const (
	// spareSegments stay free for deletes and for writes admitted before a leader learns that the volume is full.
	spareSegments = 2
	// At least minLogSegments plus 1/minLogShare of the volume are reserved for the log.
	minLogSegments = 2
	minLogShare    = 16
	// capacityWindow is the period over which the largest measured capacity is used, because file systems report the
	// blocks of a deleted file as free with a delay.
	capacityWindow = int64(time.Second)
)

// Disk holds the limits of a volume, in bytes.
type Disk struct {
	// Known is false if the size of the volume is unknown.
	Known bool
	// DataLimit bounds the data of all replicas, with the largest counted twice. It is negative if other files leave
	// too little space even for the log.
	DataLimit int64
	// Tight is set if the log must be compacted soon. LogHeadroom is then how much it may grow in the meantime.
	Tight       bool
	LogHeadroom int64
}

// Files is a measurement of a volume, in bytes.
type Files struct {
	// Capacity is the free space plus all files of the node, except for Side.
	Capacity int64
	// Side is the size of the value files and the temporary files. ValueReserve is the space that the cleaner of the value files needs.
	Side, ValueReserve int64
	// Snapshots is the size of the current snapshots. Log is the size of the segments needed until a replica writes a
	// new snapshot, and Retained is the size of the segments that could be deleted now.
	Snapshots, Log, Retained int64
	// Segment and Ballast are the log's settings.
	Segment, Ballast int64
	// Full is set if the log cannot get another segment.
	Full bool
}

// Volume turns measurements into limits. The zero value is ready to use.
type Volume struct {
	highest, next int64 // largest capacity in the last two periods, and in the current one
	since         int64 // start of this period
}

// Plan holds the limits of a volume until the next measurement.
type Plan struct {
	Disk
	// LogHeadroom is how much the log may grow before it takes space that a snapshot needs. It can be negative.
	LogHeadroom int64
	// SnapshotSpace is the space for a new snapshot if the log keeps only its needed segments and the next one.
	SnapshotSpace int64
	// Trim is set if the log should delete its retained segments.
	Trim bool
}

// DataSpace is Disk.DataLimit for this measurement alone, plus ValueReserve.
func (f Files) DataSpace() int64 {
	return f.Capacity - f.Ballast - (spareSegments+minLogSegments)*f.Segment - f.Capacity/minLogShare
}

// SnapshotRound computes the space that it takes to replace the snapshots of all replicas, one at a time. The replicas share the
// log, so it may not shrink before the last one is done. The zero value has no replicas.
type SnapshotRound struct {
	growth  int64 // by how much the new snapshots exceed the current ones
	overlap int64 // the most that is stored twice while one is being replaced
}

// Add adds a replica with that much data, whose current snapshot has the given size.
func (r *SnapshotRound) Add(data, snapshot int64) {
	r.growth, r.overlap = r.growth+max(data-snapshot, 0), max(r.overlap, min(data, snapshot))
}

// Bytes returns the space that the round needs in addition to the current snapshots.
func (r *SnapshotRound) Bytes() int64 { return r.growth + r.overlap }

// Plan returns the limits of the volume. round is the space for new snapshots; see SnapshotRound.
func (v *Volume) Plan(now int64, f Files, round int64) Plan {
	if now-v.since >= capacityWindow/2 {
		v.highest, v.next, v.since = v.next, 0, now
	}
	v.highest, v.next = max(v.highest, f.Capacity+f.Side), max(v.next, f.Capacity+f.Side)
	capacity := v.highest - f.Side // those files may have grown since
	usable := capacity - f.ValueReserve - f.Ballast - spareSegments*f.Segment
	d := Disk{Known: true, DataLimit: coarse(usable - minLogSegments*f.Segment - capacity/minLogShare)}
	headroom := usable - f.Snapshots - round - f.Log
	if d.Tight = f.Full || headroom < f.Log; d.Tight && !f.Full {
		d.LogHeadroom = max(headroom, 0)
	}
	snapshotSpace := capacity - f.Snapshots - f.Log - f.Segment
	return Plan{Disk: d, LogHeadroom: headroom, SnapshotSpace: snapshotSpace, Trim: headroom-f.Retained < f.Segment}
}

// coarse keeps ten significant bits, so that small changes of a shared volume cause no report.
func coarse(n int64) int64 {
	if n <= 0 {
		return n
	}
	shift := max(bits.Len64(uint64(n))-10, 0)
	return n >> shift << shift
}
