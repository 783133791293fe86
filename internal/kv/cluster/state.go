package cluster

import "context"

// StateStatus is a fingerprint of one node's replica of a partition. Tests and operators use it to check that replicas
// at the same Revision agree.
type StateStatus struct {
	Node      NodeID `json:"node"`
	Partition uint32 `json:"partition"`
	// Replica is the ID of this node's replica. If it has none, this and all later fields are zero.
	Replica  uint64       `json:"replica"`
	State    ReplicaState `json:"state,omitempty"`
	Revision uint64       `json:"revision,omitempty"` // incremented by every applied write
	Hash     string       `json:"hash,omitempty"`     // of all keys, values, versions and expiry times: 16 hexadecimal digits
	// MetadataHash covers the part of the state that changes without a new revision, such as scripts and transaction locks.
	// Hash includes it, so only states with the same Revision and MetadataHash must have the same Hash.
	MetadataHash string `json:"metadataHash,omitempty"`
}

// StateInspector reports the fingerprints of a node's replicas. It is implemented by *node.Node and, over the peer
// port, by *admin.Client.
type StateInspector interface {
	// PartitionState hashes every key of the partition, blocking writes meanwhile.
	PartitionState(ctx context.Context, partition uint32) (*StateStatus, error)
}
