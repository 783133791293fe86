package standbysteps

import (
	"encoding/json"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The entries of the store.Replication namespace.
const (
	stateEntry  = "partition"
	recordEntry = "cluster"
)

// state is a partition's part in replication. Its JSON tags are part of the stored format.
type state struct {
	Partition uint32 `json:"partition"`
	Version   uint64 `json:"version"` // the highest that a step has had
	Timeline  uint64 `json:"timeline,omitempty"`
	// Index is a position in the log of the timeline's primary. In a standby it is the last entry that was applied, and in the
	// primary the last entry before the timeline began.
	Index uint64 `json:"index,omitempty"`
}

func loadState(st *store.Store, partition uint32) (s state) {
	_ = json.Unmarshal(st.Metadata(store.Replication, stateEntry), &s) // it is absent before the first step
	if s.Partition != partition {                                      // inherited from the parent
		s.Partition, s.Index = partition, 0
	}
	return s
}

func (s state) save(st *store.Store) { st.PutMetadata(store.Replication, stateEntry, encode(s)) }

// RecordOf returns the record in the store of partition 0, or nil. The caller must hold the read lock.
func RecordOf(st *store.Store) []byte { return st.Metadata(store.Replication, recordEntry) }

// OwnLogAfter returns the index after which a partition's log holds the writes of its own clients. It returns false if the
// partition follows another cluster. The caller must hold the read lock.
func OwnLogAfter(st *store.Store, partition uint32) (index uint64, ok bool) {
	if st.MetadataCount(store.Replication) == 0 {
		return 0, true
	}
	return loadState(st, partition).Index, st.Access() < store.Following
}

// Initialize turns a snapshot of a primary's partition, taken at index, into the first state of a standby's. record is nil except for
// partition 0.
func Initialize(st *store.Store, partition uint32, index uint64, record []byte) {
	inherited := loadState(st, partition)
	for name := range st.AllMetadata(store.Replication) {
		st.PutMetadata(store.Replication, name, nil)
	}
	state{Partition: partition, Timeline: inherited.Timeline, Index: index}.save(st)
	st.PutMetadata(store.Replication, recordEntry, record)
	st.SetAccess(store.Following)
}
