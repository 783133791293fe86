package replica

import (
	"encoding/json"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// InitialState describes the slots and the data with which a partition starts. Any data is in a snapshot file that is
// identical on the nodes of all initial replicas.
type InitialState struct {
	File string // File, Size and CRC are as in wal.SnapshotRef
	Size int64
	CRC  uint32
	// Newest is as in SnapshotMeta.
	Newest int64
	// Hash is the hash of the store.
	Hash string
	// Shape is the result of InitialShape.
	Shape *Shape
}

// createRecord is the payload of the log record that creates a replica.
type createRecord struct {
	cluster.Config
	Hash string `json:"hash,omitempty"` // InitialState.Hash
	// SplitFrom is set for a partition that was split from another one.
	SplitFrom *Origin `json:"splitFrom,omitempty"`
}

// CreateWithState is like Create, for a replica that starts with data or with a shape.
func CreateWithState(partition uint32, id uint64, voters []cluster.Replica, b *InitialState) (*wal.Write, error) {
	w, err := Create(partition, id, voters)
	if err != nil {
		return nil, err
	}
	config := InitialConfig(voters)
	w.Snapshot.File, w.Snapshot.Size, w.Snapshot.CRC = b.File, b.Size, b.CRC
	if w.Snapshot.Meta, err = json.Marshal(SnapshotMeta{Config: config, Newest: b.Newest, Shape: b.Shape}); err != nil {
		return nil, err
	}
	w.Create, err = json.Marshal(createRecord{Config: config, Hash: b.Hash})
	return w, err
}

// InitialHash returns the hash of the initial state in a replica's creation record, or "" if the replica started empty.
func InitialHash(create []byte) string {
	var c createRecord
	if json.Unmarshal(create, &c) != nil {
		return ""
	}
	return c.Hash
}

// CreationConfig returns the configuration in a replica's creation record.
func CreationConfig(create []byte) cluster.Config {
	var c createRecord
	if json.Unmarshal(create, &c) != nil {
		return cluster.Config{}
	}
	return c.Config
}
