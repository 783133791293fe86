package cpuload

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyLastingLoadCounts(t *testing.T) {
	var used time.Duration
	m, now := New(2, 8, func() time.Duration { return used }), int64(0)
	run := func(minutes, shardPercent, cpus int) {
		for range minutes {
			m.Tick(now)
			m.AddBusy(1, int64(time.Minute)*int64(shardPercent)/100)
			now, used = now+int64(time.Minute), used+time.Duration(cpus)*time.Minute
		}
	}
	run(4, 90, 3)
	require.Equal(t, Load{ShardPercent: []int{0, 0}}, m.Load(now), "before the first window has ended")
	run(2, 90, 3)
	require.Equal(t, Load{ShardPercent: []int{0, 90}, IdleCPUs: 5}, m.Load(now))
	run(13, 0, 0)
	run(1, 100, 5)
	require.Equal(t, Load{ShardPercent: []int{0, 10}, IdleCPUs: 7}, m.Load(now), "a burst")
}
