package cluster

// TierStatus describes the values that a node keeps on its volume. Sizes are in bytes.
type TierStatus struct {
	// Enabled is false on a node that only has value files left from an earlier run.
	Enabled bool `json:"enabled"`
	// Full is set while the value files have reached FileLimit, or cannot be written.
	Full bool `json:"full,omitempty"`
	// ColdKeys is the number of keys whose value is in a file. ColdBytes also includes the cold parts of large collections.
	ColdKeys  uint64 `json:"coldKeys"`
	ColdBytes uint64 `json:"coldBytes"`
	// FileBytes includes dead values.
	FileBytes uint64 `json:"fileBytes"`
	FileLimit uint64 `json:"fileLimit"`
	// KeyBytes is the memory of the index and of the stubs that stand for cold values.
	KeyBytes uint64 `json:"keyBytes"`
	// Reads counts the cold values that commands have read since the node started, and BlockingReads those read under a lock.
	Reads         uint64 `json:"reads"`
	BlockingReads uint64 `json:"blockingReads"`
}

// HasTiering reports whether the node moves cold values to its volume.
func (s *NodeStatus) HasTiering() bool { return s.Tier != nil && s.Tier.Enabled }

// Estimates for TieredMemory: a stub with its index entry and a name of typical length, the share of a large collection that its stubs and
// inner nodes take, and the size of a key and its value below which the value stays in memory.
const (
	coldKeyBytes  = 80
	coldTreeShare = 24
	smallKeyBytes = 128
)

// TieredMemory estimates the least memory that a node with tiering needs for that many keys and bytes of data.
func TieredMemory(keys, bytes uint64) uint64 {
	if bytes < keys*smallKeyBytes {
		return bytes
	}
	return max(keys*coldKeyBytes, bytes/coldTreeShare)
}

// unspillable estimates the memory that tiering cannot free. A node that spills stays well below its limit, so it is all memory above 96%.
func (s *NodeStatus) unspillable() uint64 {
	if !s.HasTiering() || s.Tier.Full || s.MemoryUsed > s.MemoryLimit/100*96 {
		return s.MemoryUsed
	}
	estimate := uint64(0)
	for _, r := range s.Replicas {
		estimate += TieredMemory(r.Keys, r.Bytes)
	}
	return max(estimate, s.Tier.KeyBytes) + s.IndexBytes()
}
