package cluster

import "github.com/ringkv/ringkv/internal/kv/cluster/ring"

// ChangeLayout asks a node to move database 0 to another layout, in one transaction. It is idempotent, because After gives the
// expected number of earlier changes. NodeStatus reports the result.
type ChangeLayout struct {
	ClusterID string      `json:"clusterID"`
	Databases ring.Layout `json:"databases,omitempty"`
	After     int         `json:"after,omitempty"`
}

// LayoutAttempt describes a node's latest attempt to serve a ChangeLayout.
type LayoutAttempt struct {
	After   int  `json:"after,omitempty"` // as in the request
	Running bool `json:"running,omitempty"`
	// Refusal says why the keys that move did not fit, or is empty.
	Refusal string `json:"refusal,omitempty"`
}

// Layout returns the current layout, as far as the coordinator knows.
func (m *Map) Layout() ring.Layout { return m.LayoutChange.Or(m.Databases) }
