package node

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShardTableGivesEachPartitionTheLeastUsedShard(t *testing.T) {
	var table shardTable
	removed := map[uint32]bool{}
	assign := func(partition uint32) int {
		table.assign(partition, 3, func(p uint32) bool { return removed[p] })
		return table.of(partition)
	}
	require.Zero(t, table.of(9), "a partition without a shard")
	require.Equal(t, []int{0, 1, 2}, []int{assign(9), assign(3), assign(6)}, "numbers that are equal modulo the shards")
	require.Equal(t, 1, assign(3), "a partition keeps its shard")
	removed[6] = true
	require.Equal(t, 2, assign(12))
	require.Equal(t, 2, table.of(6), "late events of a removed replica go to its old shard")
}
