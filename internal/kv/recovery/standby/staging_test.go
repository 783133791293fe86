package standby

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// stagingHost has a fixed amount of free memory, and executes a step only when the test receives from steps.
type stagingHost struct {
	Host
	free  int64
	steps chan struct{}
}

func (h stagingHost) MayStage(bytes int64) bool { return bytes <= h.free }

func (stagingHost) HasSpace(int64) bool { return true }

func (h stagingHost) Execute(context.Context, uint32, *command.Call) ([]byte, error) {
	h.steps <- struct{}{}
	return []byte("$2\r\n{}\r\n"), nil
}

// roundOf returns a round in which each partition has one entry.
func roundOf(t *testing.T, host Host, partitions uint32, entryBytes int) *staging {
	s := &staging{target: &Point{}, pending: map[uint32][]pending{}}
	s.session = &session{Manager: NewManager(Options{}), host: host}
	entry := make([]byte, entryBytes)
	for p := range partitions {
		q := new(entryQueue)
		require.NoError(t, q.push(1, entry))
		require.NoError(t, q.flush())
		s.pending[p], s.bytes = []pending{{p, q, 1}}, s.bytes+entryBytes
	}
	return s
}

func TestLargeRoundLimitsTheBytesThatAllPartitionsReadAtOnce(t *testing.T) {
	t.Parallel()
	const partitions = 16
	for entryBytes, atOnce := range map[int]int{stagingWindow * 3 / 10: 3, stagingWindow + 1: 1} {
		synctest.Test(t, func(t *testing.T) {
			host := stagingHost{free: 1 << 30, steps: make(chan struct{})}
			s, done := roundOf(t, host, partitions, entryBytes), make(chan error)
			go func() { done <- s.run(t.Context()) }()
			synctest.Wait()
			read := 0
			for _, all := range s.pending {
				if !all[0].remains() {
					read++
				}
			}
			for range 2 * partitions { // the entry, and the step that makes reads wait
				<-host.steps
			}
			require.NoError(t, <-done)
			require.Equal(t, atOnce, read)
		})
	}
}

func TestLargeEntryNeedsMemory(t *testing.T) {
	t.Parallel()
	const entryBytes = safeStagingBytes + 1
	stage := func(free int64) error {
		return roundOf(t, stagingHost{free: free, steps: make(chan struct{}, 2)}, 1, entryBytes).run(t.Context())
	}
	var refusal *problem
	require.ErrorAs(t, stage(entryBytes/2), &refusal)
	require.Equal(t, cluster.StandbyNotEnoughRoom, refusal.reason)
	require.NoError(t, stage(2*entryBytes))
}
