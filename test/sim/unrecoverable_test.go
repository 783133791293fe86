package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/test/long"
)

// runUnrecoverableFault injects f into a cluster with fewer than three replicas and returns the coordinator's final
// list of blockers. Reads of lost data must not return empty results, and intact partitions must stay available.
//
// The process is shut down cleanly first, because a sole replica cannot always detect that the last batch before a
// crash is missing (see docs/inside/log-format.md).
func runUnrecoverableFault(t *testing.T, replicas int, f Fault) []coordinator.Blocked {
	f.At, f.For = 9*time.Second, time.Second
	r := Run(Config{
		Seed: uint64(replicas), Machines: 3, Partitions: 4, Replicas: replicas, Duration: 12 * time.Second, Beyond: true,
		Faults: []Fault{{At: 8 * time.Second, Kind: "graceful restart", Machine: f.Machine, For: time.Second}, f},
	})
	require.Nil(t, r.Failure, "%d replicas, %v: %+v", replicas, f, r.Failure)
	require.Equal(t, 2, r.Faults)
	for _, b := range r.Blocked {
		require.Equal(t, map[int]coordinator.Reason{1: coordinator.ReasonDataLost, 2: coordinator.ReasonQuorumLost}[replicas], b.Reason)
		require.Contains(t, b.Message, "reattach one of the volumes")
	}
	return r.Blocked
}

func TestUnrecoverableLossIsReportedAndNotServedEmpty(t *testing.T) {
	for replicas := 1; replicas <= 2; replicas++ {
		require.Len(t, runUnrecoverableFault(t, replicas, Fault{Kind: "lost volume"}), 1)
		lost := 0
		for n := 0; n < 8; n += long.Pick(3, 1) { // covers corruption of snapshots and of the log
			lost += len(runUnrecoverableFault(t, replicas, Fault{Kind: "rot", Machine: n / 4, N: 64*(14000+200*n) + n}))
		}
		require.Positive(t, lost, "%d replicas: none of the corruption caused data loss", replicas)
	}
}
