package cluster

import (
	"context"
	"slices"
)

// Recovery is an administrator's decision to continue from the surviving replicas of partitions that have lost their quorum.
type Recovery struct {
	// ID identifies the plan that the administrator has confirmed.
	ID string `json:"id,omitempty"`
	// Pending lists the survivors that have yet to become the only voters of their partitions.
	Pending []SoleVoter `json:"pending,omitempty"`
}

// IsAbandoned reports whether a recovery has continued without the node. m may be nil.
func (m *Map) IsAbandoned(id NodeID) bool { return m != nil && slices.Contains(m.Abandoned, id) }

// AbandonedVolume describes the volume of an abandoned node.
const AbandonedVolume = "the cluster has recovered from a loss of quorum without this volume"

// ArchiveEnd is the last log entry of a partition that a backup location has.
type ArchiveEnd struct {
	Partition uint32 `json:"partition"`
	Term      uint64 `json:"term"`
	Index     uint64 `json:"index"`
}

// ArchiveInspector reads the cluster's backup location. Any node serves it, even without a quorum.
type ArchiveInspector interface {
	// ArchiveEnds returns the ends of the partitions in the newest backup and in the archived log, in no particular order.
	ArchiveEnds(ctx context.Context) ([]ArchiveEnd, error)
}
