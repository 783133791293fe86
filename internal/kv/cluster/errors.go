package cluster

import "errors"

// Errors that are preserved across the admin endpoints; compare with errors.Is.
var (
	ErrConflict     = errors.New("the state has changed: read it again and retry")
	ErrNotLeader    = errors.New("not the leader of this partition")
	ErrWrongCluster = errors.New("the request is for another cluster")
	ErrNotFound     = errors.New("no such replica on this node")
	ErrInvalid      = errors.New("invalid request")
)

// StartOver is the advice for a cluster that cannot be repaired. It names the volumes and the record because they outlive
// a deleted KVCluster, and a new one with the same name would adopt them.
const StartOver = "delete this cluster, including its volumes and cluster record, and create it again"
