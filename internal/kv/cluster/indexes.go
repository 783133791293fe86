package cluster

// IndexesStatus describes the search indexes of a node's replicas.
type IndexesStatus struct {
	// Count is the number of definitions.
	Count int `json:"count"`
	// Builds lists the indexes that cannot answer queries, sorted by database and name.
	Builds []IndexBuild `json:"builds,omitempty"`
}

// IndexBuild is the state of a search index that is not complete.
type IndexBuild struct {
	Database int `json:"database"`
	// Name is printable, and may be shortened.
	Name    string `json:"name"`
	Percent int    `json:"percent"`
	// LacksMemory is set if the build has been given up until more memory is free.
	LacksMemory bool `json:"lacksMemory,omitempty"`
}

// IndexBytes returns the part of MemoryUsed that search indexes take.
func (s *NodeStatus) IndexBytes() (bytes uint64) {
	for i := range s.Replicas {
		bytes += s.Replicas[i].IndexBytes
	}
	return bytes
}

// EvictableIndexBytes estimates the part of IndexBytes that goes with the keys that can be evicted.
func (s *ReplicaStatus) EvictableIndexBytes() uint64 {
	return uint64(float64(s.IndexBytes) * min(float64(s.Evictable)/float64(max(s.Bytes, 1)), 1))
}
