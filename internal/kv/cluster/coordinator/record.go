package coordinator

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Record is the coordinator's durable state.
type Record struct {
	ClusterID string `json:"clusterID,omitempty"`
	// Initialized is set once every initial member has confirmed the initial map, and is never cleared. From then on,
	// empty nodes indicate data loss rather than a new cluster.
	Initialized bool `json:"initialized"`
	// Map is the latest map, or nil before the cluster is created.
	Map *cluster.Map `json:"map,omitempty"`
	// Rebalance holds the totals of the current rebalance, or nil if there is none. It is used only to report progress.
	Rebalance *Rebalance `json:"rebalance,omitempty"`

	// Version is the store's compare-and-swap token. It is not part of the content.
	Version string `json:"-"`
}

// Rebalance holds the start time and total work of a rebalance.
type Rebalance struct {
	Started    time.Time `json:"started"`
	MovesTotal int       `json:"movesTotal"`
	BytesTotal uint64    `json:"bytesTotal"`
}

// Clone returns a deep copy.
func (r *Record) Clone() *Record {
	c := *r
	c.Map = r.Map.Clone()
	if r.Rebalance != nil {
		rebalance := *r.Rebalance
		c.Rebalance = &rebalance
	}
	return &c
}

// Generation returns the kind of history that a release must understand to use the record: 0 for splits, 1 for merges (0.4.0), and 2 for
// replica sets and any splits and merges (0.5.0). Stores choose their format by it, because an older release would take merged partitions
// for lost ones, and drop what it does not know when it saves the record.
func (r *Record) Generation() int {
	switch m := r.Map; {
	case m == nil:
		return 0
	case len(m.Placement) > 1 || !m.IsTree():
		return 2
	case len(m.Merges()) > 0:
		return 1
	}
	return 0
}

// Store persists the record: in a file for local clusters, in a ConfigMap on Kubernetes.
type Store interface {
	// Load returns the record, or an empty record if none has been saved. An unreadable record must be an error, so
	// that it is not mistaken for a new cluster.
	Load(ctx context.Context) (*Record, error)
	// Save writes r to stable storage and updates r.Version. It returns cluster.ErrConflict if the stored record has
	// changed since r was loaded.
	Save(ctx context.Context, r *Record) error
}
