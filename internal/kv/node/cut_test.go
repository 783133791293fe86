package node

import (
	"context"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Each case lists the memory in use at successive checks.
func TestFrozenStatesAreGivenUpBeforeWritesAreRefused(t *testing.T) {
	for _, c := range []struct {
		name  string
		used  []uint64 // the first value is at snapshot time; the limit is 1000
		given bool
	}{
		{"nothing changes", []uint64{990, 990, 990}, false},
		{"there is room", []uint64{500, 600, 700}, false},
		{"it has been full before", []uint64{1000, 1000, 1000}, false},
		{"it grows fast", []uint64{500, 700, 850}, true},
		{"it is full now", []uint64{900, 1000, 1000}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := &Node{clock: clock{}, logger: slog.New(slog.DiscardHandler), cuts: cuts{open: map[string]*cut{}}}
			now := n.clock.Monotonic()
			n.lookAfterCuts(now, capacity.Usage{Live: int64(c.used[0]), Limit: 1000}, false)
			_, err := n.cuts.begin("cut", now, c.used[0])
			require.NoError(t, err)
			for _, used := range c.used[1:] {
				n.lookAfterCuts(now, capacity.Usage{Live: 400, Garbage: int64(used) - 400, Limit: 1000}, false)
			}
			u, err := n.LookAtCut(context.Background(), "cut")
			require.NoError(t, err)
			if !c.given {
				require.Nil(t, u.Problem)
				return
			}
			require.NotNil(t, u.Problem)
			require.Equal(t, cluster.BackupNotEnoughRoom, u.Problem.Reason)
		})
	}
}

func TestFrozenStatesThatNobodyAsksForAreGivenUp(t *testing.T) {
	n := &Node{clock: clock{}, logger: slog.New(slog.DiscardHandler), cuts: cuts{open: map[string]*cut{}}}
	now := n.clock.Monotonic()
	for _, name := range []string{"a", "b", "c"} {
		_, err := n.cuts.begin(name, now, 0)
		require.NoError(t, err)
	}
	_, err := n.cuts.begin("d", now, 0)
	require.ErrorIs(t, err, cluster.ErrConflict)
	later := now + backup.CutPatience.Nanoseconds() + 1
	_, err = n.cuts.find("b", later)
	require.NoError(t, err)
	n.lookAfterCuts(later, capacity.Usage{}, false)
	require.Len(t, n.cuts.open, 1)
	_, err = n.LookAtCut(context.Background(), "a")
	require.ErrorIs(t, err, cluster.ErrNotFound)
}
