package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// irreplaceable takes something away where there are fewer than three copies, and returns what
// the coordinator says in the end. No read of what is gone is answered as if there had been
// nothing, and the partitions that have lost nothing are served.
//
// The process was stopped in order before. That a single copy misses the last batch before a
// crash cannot always be seen (docs/inside/log-format.md).
func irreplaceable(t *testing.T, copies int, f Fault) []coordinator.Blocked {
	f.At, f.For = 9*time.Second, time.Second
	r := Run(Config{
		Seed: uint64(copies), Machines: 3, Partitions: 4, Replicas: copies, Duration: 12 * time.Second, Beyond: true,
		Faults: []Fault{{At: 8 * time.Second, Kind: "graceful restart", Machine: f.Machine, For: time.Second}, f},
	})
	require.Nil(t, r.Failure, "%d copies, %v: %+v", copies, f, r.Failure)
	require.Equal(t, 2, r.Faults)
	for _, b := range r.Blocked {
		require.Equal(t, map[int]coordinator.Reason{1: coordinator.ReasonDataLost, 2: coordinator.ReasonQuorumLost}[copies], b.Reason)
		require.Contains(t, b.Message, "reattach one of the volumes")
	}
	return r.Blocked
}

func TestWhatCannotBeReplacedIsCalledLostAndNeverServedEmpty(t *testing.T) {
	for copies := 1; copies <= 2; copies++ {
		require.Len(t, irreplaceable(t, copies, Fault{Kind: "lost volume"}), 1)
		lost := 0
		for n := range 8 { // from a snapshot to a bit of the log
			lost += len(irreplaceable(t, copies, Fault{Kind: "rot", Machine: n / 4, N: 64*(14000+200*n) + n}))
		}
		require.Positive(t, lost, "%d copies: all of the rot was where it does no harm", copies)
	}
}
