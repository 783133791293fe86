package standby

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// The JSON tags of the types in this file are part of stored formats.

// Point is a consistent point of a primary. It has every write that was acknowledged before Time, none that began later, and no
// part of a transaction.
type Point struct {
	ID       string         `json:"id"`
	Timeline uint64         `json:"timeline"`
	Time     cluster.Millis `json:"time"`
	// Partitions is indexed by partition number. The last len(Splits) were created by splits.
	Partitions []Position `json:"partitions"`
	ring.History
	Databases ring.Layout `json:"databases,omitempty"`
	Bytes     uint64      `json:"bytes,omitempty"` // of all keys and values
	// Format is the primary's log format. Points from before 0.5.0 lack it.
	Format int `json:"format,omitempty"`
	// MaxLossSeconds is set if the primary stops accepting writes that long after the last point that the standby has confirmed.
	MaxLossSeconds int `json:"maxLossSeconds,omitempty"`
	// LogSeconds is the interval at which the primary archives its log.
	LogSeconds int      `json:"logSeconds,omitempty"`
	Answers    []Answer `json:"answers,omitempty"`
	// Standby is the ID of the standby that the primary has accepted.
	Standby string `json:"standby,omitempty"`
	// HasFollow is set if the primary has a cluster.Follow for the time after a switchover.
	HasFollow bool `json:"hasFollow,omitempty"`
	// Successor is set in the last point of a timeline that ends in a switchover. It is the ID of the standby that takes over.
	Successor string `json:"successor,omitempty"`
}

// Position is the last log entry of a partition at a Point. It is zero if the partition has no slots.
type Position struct {
	Index    uint64 `json:"index,omitempty"`
	Term     uint64 `json:"term,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
	// Newest is as in backup.EntryID. A Point has it only for partition 0: that has the points, so every rollback affects it.
	Newest cluster.Millis `json:"newest,omitempty"`
}

// Answer is the primary's response to a Request. The point that carries it was taken after the request arrived.
type Answer struct {
	Request string `json:"request"`
	Refusal string `json:"refusal,omitempty"`
	// A verification has two answers. The first has Verifying set, and marks the point that is compared. The second has its Digests.
	Verifying bool              `json:"verifying,omitempty"`
	Digests   map[uint32]uint64 `json:"digests,omitempty"`
}

// Timeline is a period during which one cluster is the primary.
type Timeline struct {
	Number  uint64 `json:"number"`
	Primary string `json:"primary"` // a cluster ID
	// The other fields are empty in the first timeline. Previous is the cluster that must stop being the primary, Fork the last point
	// of the timeline before, and Start the same state in the log of the new primary.
	Previous string `json:"previous,omitempty"`
	Failover bool   `json:"failover,omitempty"`
	Fork     *Point `json:"fork,omitempty"`
	Start    *Point `json:"start,omitempty"`
	// Definitions is set for a failover. It is Host.Definitions at Fork.
	Definitions map[string]string `json:"definitions,omitempty"`
	// LogDamage is set if a failover could not follow the log to its end.
	LogDamage string `json:"logDamage,omitempty"`

	claimedFirst bool // see confirmClaim
}

// supersedes reports whether t replaces other. Two timelines have the same number if a former primary was reopened by a failover
// because its standby seemed to be lost during a switchover. The failover is then the later decision. If the standby has had a failover
// too, it wins, because only it is sure to know where the other cluster is.
func (t *Timeline) supersedes(other *Timeline) bool {
	if t.Number != other.Number || t.Primary == other.Primary {
		return t.Number > other.Number
	}
	return t.claimedFirst || t.Failover && (!other.Failover || other.isReopened() && !t.isReopened())
}

// isReopened reports whether the timeline's primary had handed over the one before.
func (t *Timeline) isReopened() bool { return t.Fork != nil && t.Fork.Successor == t.Previous }

// pointOf returns the point that a snapshot is at.
func pointOf(m *backup.Manifest, timeline uint64) *Point {
	p := &Point{ID: m.Attempt, Timeline: timeline, Time: m.Taken, History: m.History, Databases: m.Databases, Format: m.BatchFormat}
	for _, partition := range m.Partitions {
		p.Partitions = append(p.Partitions, Position{Index: partition.Index, Term: partition.Term, Revision: partition.Revision})
		p.Bytes += partition.Bytes
	}
	p.Partitions[0].Newest = m.Partitions[0].Newest
	return p
}

// isValid reports whether a point from another cluster is well-formed.
func (p *Point) isValid() bool { return p != nil && p.Validate(p.initial()) == nil }

// archiveTimeout returns how long a running primary may take to archive the next point.
func (p *Point) archiveTimeout() time.Duration {
	return silenceTimeout + time.Duration(p.LogSeconds)*time.Second
}

// initial returns the number of partitions that do not come from splits.
func (p *Point) initial() int { return len(p.Partitions) - len(p.Splits) }

func (p *Point) slotMap() *ring.SlotMap { return ring.NewSlotMap(p.initial(), p.History) }

// has reports whether a partition has slots at the point.
func (p *Point) has(partition uint32) bool {
	return int(partition) < len(p.Partitions) && p.Partitions[partition].Index != 0
}

// isMerged reports whether a partition was merged into another before the point.
func (p *Point) isMerged(partition uint32) bool { return p.MergeOf(p.initial(), partition).Done }

// carrier returns the partition that stages the entries of a partition on the way to p: itself or, if it does not exist at the
// current point, an ancestor.
func (p *Point) carrier(partition uint32, current *Point) uint32 {
	for !current.has(partition) {
		partition = p.Splits[int(partition)-p.initial()].Parent
	}
	return partition
}

// isAfter reports whether p is a later point of the same timeline. A deposed manager can log its point out of order.
func (p *Point) isAfter(earlier *Point) bool {
	if p.Timeline != earlier.Timeline || len(p.Partitions) < len(earlier.Partitions) || p.Partitions[0].Index <= earlier.Partitions[0].Index {
		return false
	}
	for i, at := range earlier.Partitions {
		if p.Partitions[i].Index < at.Index && !p.isMerged(uint32(i)) {
			return false
		}
	}
	return true
}

// Manifest describes the point as a backup of the given cluster would, for reading the log that follows it.
func (p *Point) Manifest(clusterID string) *backup.Manifest {
	m := &backup.Manifest{ClusterID: clusterID, Name: p.ID, Taken: p.Time, History: p.History}
	for _, at := range p.Partitions {
		m.Partitions = append(m.Partitions, backup.Partition{Index: at.Index, Term: at.Term, Newest: at.Newest})
	}
	return m
}

// fork describes the point for finding the keys that were written after it.
func (p *Point) fork() *cluster.Fork {
	f, slots := &cluster.Fork{Databases: p.Databases}, p.slotMap()
	for _, partition := range slots.InOrder() {
		f.Partitions = append(f.Partitions, cluster.ForkPartition{Slots: slots.Ranges[partition], Revision: p.Partitions[partition].Revision})
	}
	return f
}

func timeOf(t cluster.Millis) time.Time { return time.UnixMilli(int64(t)) }

func formatTime(t cluster.Millis) string { return timeOf(t).UTC().Format("2006-01-02T15:04:05.000Z") }

// revisions returns the sum of the partitions' revisions, which grows with each write.
func (p *Point) revisions() (sum uint64) {
	for _, position := range p.Partitions {
		sum += position.Revision
	}
	return sum
}
