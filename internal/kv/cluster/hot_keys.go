package cluster

import (
	"cmp"
	"context"
	"slices"
)

// HotKey is a frequently accessed key. The rates are estimates of recent commands per second.
type HotKey struct {
	Key      []byte  `json:"key"`
	Database int     `json:"database,omitempty"`
	Reads    float64 `json:"reads"`
	Writes   float64 `json:"writes"`
}

// HotKeyInspector reports the keys that a node's clients access most. It is implemented by *node.Node and, over the
// peer port, by *admin.Client. Each command is counted by the node that received it from the client.
type HotKeyInspector interface {
	// HotKeys returns the hottest keys first.
	HotKeys(ctx context.Context) ([]HotKey, error)
}

// HeatRanges is the number of equal slot ranges for which a node counts accesses. The ranges are independent of
// partitions.
const HeatRanges = 256

// SlotHeat counts the reads and writes by a node's clients in each slot range since the node started. Under high load
// the counts are estimates.
type SlotHeat struct {
	Reads, Writes [HeatRanges]uint64
}

// MergeHotKeys sums the reports of several nodes by key and returns the hottest keys first.
func MergeHotKeys(answers ...[]HotKey) []HotKey {
	type name struct {
		database int
		key      string
	}
	at, sums := map[name]int{}, []HotKey{}
	for _, k := range slices.Concat(answers...) {
		n := name{k.Database, string(k.Key)}
		i, known := at[n]
		if !known {
			i, at[n] = len(sums), len(sums)
			sums = append(sums, HotKey{Key: k.Key, Database: k.Database})
		}
		sums[i].Reads += k.Reads
		sums[i].Writes += k.Writes
	}
	slices.SortStableFunc(sums, func(a, b HotKey) int { return cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes) })
	return sums
}
