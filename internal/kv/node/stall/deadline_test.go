package stall

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

type manualClock struct{ now time.Duration }

func (c *manualClock) Monotonic() int64  { return c.now.Nanoseconds() }
func (c *manualClock) WallMillis() int64 { return c.now.Milliseconds() }

func TestADeadlineFollowsLongCommandsItsPartitionAndItsCredit(t *testing.T) {
	clock, rt, mux := new(manualClock), service.NewRuntime(nil), peer.NewMux(nil, 0)
	rt.Clock = clock
	stalls := NewTracker(rt, mux, nil)
	report := func(body string) {
		clock.now += time.Second
		stalls.onReport("peer", []byte(body))
	}
	report("400 1") // before the calls
	merging, unrelated, spanning := stalls.Deadline(1, 0), stalls.Deadline(2, 0), stalls.Deadline(AnyPartition, 0)
	report("100 0 1")
	stalls.onReport("other peer", []byte("100 1")) // the same time
	report("20")
	report("300 x")
	const ms = int64(time.Millisecond)
	require.Equal(t, []int64{120 * ms, 20 * ms, 120 * ms}, []int64{merging.At(), unrelated.At(), spanning.At()})

	var credit Credit
	credit.Add(time.Second)
	unrelated.Join(&credit)
	credit.Add(time.Hour)
	unrelated.Join(nil)
	credit.Add(time.Second)
	unrelated.Extend(time.Millisecond)
	require.Equal(t, Max+21*time.Millisecond, time.Duration(unrelated.At()))

	never := stalls.Deadline(1, math.MaxInt64)
	report("100 1")
	never.Extend(time.Second)
	require.EqualValues(t, math.MaxInt64, never.At())
}
