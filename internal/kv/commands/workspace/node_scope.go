package workspace

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// coversPartition reports whether the commands on all keys apply to a partition; see command.NodeScope. They always apply to the
// partition of the call's keys, whose leader may just have changed. The transaction must be exclusive, so it has one call.
func (x *execution) coversPartition(partition uint32) bool {
	call := x.Calls[0]
	if call.NodeScope == nil {
		return true
	}
	if x.all.covered == nil {
		x.all.covered = make([]bool, x.Router.Partitions)
		for slot := range uint16(ring.Slots) {
			if p := x.Router.Partition(slot); !x.all.covered[p] {
				x.all.covered[p] = call.NodeScope.Slots.Serves(slot)
			}
		}
		for _, key := range keysOf(call.Spec, call.Args) {
			x.all.covered[x.partitionOf(key)] = true
		}
	}
	return x.all.covered[partition]
}

func (x *execution) covers(key []byte) bool {
	return x.Calls[0].NodeScope == nil || x.coversPartition(x.partitionOf(key))
}

func (x *execution) coveredPartitions() []uint32 {
	return slices.DeleteFunc(slices.Clone(x.Router.AllPartitions()), func(p uint32) bool { return !x.coversPartition(p) })
}

// onlyCovered filters keys in place.
func (x *execution) onlyCovered(keys [][]byte) [][]byte {
	return slices.DeleteFunc(keys, func(key []byte) bool { return !x.covers(key) })
}
