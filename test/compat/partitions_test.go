package compat

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// startPartitioned runs three nodes with the given number of partitions until the test ends.
func startPartitioned(t *testing.T, partitions int) *dedicatedCluster {
	return startDedicatedCluster(t, func(o *localcluster.Options) { o.Nodes, o.Partitions = 3, partitions })
}

// startSingleNode runs one node with the given number of partitions until the test ends, and returns its address.
func startSingleNode(t *testing.T, partitions int) string {
	return startDedicatedCluster(t, func(o *localcluster.Options) { o.Partitions = partitions }).address
}

func needLong(t *testing.T) {
	if !long.Enabled() {
		t.Skip("takes minutes: enable with RINGKV_LONG=1")
	}
}

// seedIfLong returns a new seed for a long run, and a constant one otherwise.
func seedIfLong(t *testing.T) uint64 {
	if long.Enabled() {
		return seeds.Pick(t)
	}
	return 1
}

// The differential tests of package resp cover all commands and options. By default they use a server without partitions.
func TestAllCommandsMatchRedis(t *testing.T) {
	needLong(t)
	for _, partitions := range []int{1, 16} {
		t.Run(fmt.Sprint("partitions=", partitions), func(t *testing.T) {
			out, err := exec.CommandContext(t.Context(), "../../hack/go-test", "../../internal/kv/protocol/resp", "-count=1", "-timeout=20m",
				"-run=^Test(Replies|Collections|GeoAndHyperLogLog|Streams)MatchRedis$",
				"-differential-commands=20000", "-differential-address="+startSingleNode(t, partitions)).CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Contains(t, string(out), "--- PASS: TestStreamsMatchRedis")
		})
	}
}
