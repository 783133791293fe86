package cluster

import "context"

// KeyStatus is one node's current view of a key, for observing replication. It is not a consistent read: a follower may
// be stale, and a leader may have been deposed.
type KeyStatus struct {
	Node      NodeID `json:"node"`
	Slot      uint16 `json:"slot"`
	Partition uint32 `json:"partition"`
	// Replica is the ID of this node's replica of the partition. If it has none, this and all later fields are zero.
	Replica      uint64       `json:"replica"`
	State        ReplicaState `json:"state,omitempty"`
	Role         Role         `json:"role,omitempty"`
	Term         uint64       `json:"term,omitempty"`
	AppliedIndex uint64       `json:"appliedIndex,omitempty"`
	// Found reports whether the replica has the key and it has not expired.
	Found bool `json:"found"`
	// Version is the partition revision at which the key was last set, or 0 if it is missing. A write has the same
	// version on every replica.
	Version    uint64 `json:"version,omitempty"`
	ValueBytes int    `json:"valueBytes,omitempty"`
}

// KeyInspector reports a node's view of a key. It is implemented by *node.Node and, over the peer port, by *admin.Client.
type KeyInspector interface {
	// Key returns the node's view of key. It returns ErrNotFound on a node that has no cluster yet.
	Key(ctx context.Context, key []byte) (*KeyStatus, error)
}
