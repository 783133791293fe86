package standby

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// phase is what a cluster is doing; see the package comment. The values are stored.
type phase string

const (
	phasePrimary    phase = "primary"
	phaseClosing    phase = "closing"    // it fences its partitions for a switchover, and may still reopen them
	phaseHandedOver phase = "handedOver" // it has taken its last point, and never reopens by itself
	phaseDemoting   phase = "demoting"
	phaseStandby    phase = "standby"
	phasePromoting  phase = "promoting"
	phaseSuperseded phase = "superseded"
)

// record is the durable state of a cluster's replication. It exists once the cluster has or is a standby. Its JSON tags are part of
// the stored format, and the values that it points to are never modified.
type record struct {
	Version  uint64   `json:"version"`
	Session  string   `json:"session,omitempty"` // the one that wrote it
	Phase    phase    `json:"phase"`
	Timeline Timeline `json:"timeline"`
	// Point is the standby's consistent point, which its partitions have reached or can reach without the primary. In
	// phaseHandedOver, it is the primary's last point.
	Point *Point `json:"point,omitempty"`
	// Ahead is set while the partitions are somewhere between Point and this later one, because the entries in between did not fit on
	// the volumes.
	Ahead *Point `json:"ahead,omitempty"`
	// Copy is set while the partitions load a new copy, which leads to Point.
	Copy *copyState `json:"copy,omitempty"`
	// Diverged says why a standby has stopped for good.
	Diverged string `json:"diverged,omitempty"`
	// Rival is the ID of the standby for which the primary has refused this one its log.
	Rival string `json:"rival,omitempty"`

	// LogsPoints is set while a standby exists or is being created, and Standby is its ID once it is accepted.
	LogsPoints bool   `json:"logsPoints,omitempty"`
	Standby    string `json:"standby,omitempty"`
	// Request identifies the switchover in phaseClosing.
	Request string `json:"request,omitempty"`
	// Announced is set once Timeline.Previous has confirmed that it is not the primary.
	Announced bool `json:"announced,omitempty"`
}

// copyState describes a copy that the partitions have begun to load.
type copyState struct {
	Number uint64 `json:"number,omitempty"` // see standbysteps.CopyIndex
	// IsStaged is set once the partitions can complete the copy without the primary.
	IsStaged bool `json:"staged,omitempty"`
	// Replaces is the time of the standby's last complete point.
	Replaces cluster.Millis `json:"replaces"`
}

// isBetweenPoints reports whether the standby needs more from the primary before it has a consistent point again.
func (r *record) isBetweenPoints() bool { return r.Ahead != nil || r.Copy != nil && !r.Copy.IsStaged }

// pointTime returns the time of the last point that the standby has completely.
func (r *record) pointTime() cluster.Millis {
	if r.Copy != nil && !r.Copy.IsStaged {
		return r.Copy.Replaces
	}
	return r.Point.Time
}

// parseRecord decodes a stored record. Without one, the cluster with the given ID is the primary of the first timeline.
func parseRecord(stored []byte, clusterID string) (record, error) {
	r := record{Phase: phasePrimary, Timeline: Timeline{Number: 1, Primary: clusterID}}
	if len(stored) == 0 {
		return r, nil
	}
	if err := json.Unmarshal(stored, &r); err != nil {
		return r, fmt.Errorf("decode the state of replication: %w", err)
	}
	return r, nil
}

// exists reports whether the record is stored.
func (r *record) exists() bool { return r.Version > 0 || r.Phase != phasePrimary }

func (r *record) role() cluster.ClusterRole {
	switch r.Phase {
	case phasePrimary, phaseClosing:
		return cluster.Primary
	case phaseSuperseded:
		return cluster.Superseded
	default:
		return cluster.Standby
	}
}

// peer returns the ID of the other cluster, or "".
func (r *record) peer(self string) string {
	if r.Timeline.Primary != self {
		return r.Timeline.Primary
	}
	return cmp.Or(r.Standby, r.Timeline.Previous)
}
