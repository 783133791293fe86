package cpuload

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// limitedProcess uses its whole quota at the start of each period, and is then throttled until the next.
type limitedProcess struct {
	starvation
	quota, now, used time.Duration
	due              time.Duration
	timer            func()
}

func newLimitedProcess(quota time.Duration) *limitedProcess {
	p := &limitedProcess{quota: quota}
	p.cpuTime = func() time.Duration { return p.used }
	p.clock.now = func() int64 { return p.now.Nanoseconds() }
	p.clock.afterFunc = func(d time.Duration, f func()) { p.due, p.timer = p.now+d, f }
	return p
}

// run lets time pass, and returns the condition afterwards.
func (p *limitedProcess) run(d time.Duration) cluster.DiskCondition {
	for end := p.now + d; p.now < end; p.now += time.Millisecond {
		if p.now%period >= p.quota {
			continue
		}
		p.used += time.Millisecond
		timer := p.timer
		if timer != nil && p.now >= p.due {
			p.timer = nil
			timer()
		}
	}
	return p.condition(p.now.Nanoseconds())
}

func TestStarvedProcessIsSlowAndThenRecovers(t *testing.T) {
	p := newLimitedProcess(5 * time.Millisecond)
	p.suspect()
	require.Equal(t, cluster.DiskSlow, p.run(time.Second))
	require.Equal(t, cluster.DiskSlow, p.run(time.Minute))
	p.quota = period
	require.Equal(t, cluster.DiskRecovering, p.run(29*time.Second))
	require.Equal(t, cluster.DiskFine, p.run(2*time.Second))
	require.Nil(t, p.timer, "it has stopped probing")
}

func TestBusyProcessIsNotStarved(t *testing.T) {
	for _, quota := range []time.Duration{12, 25, 50, 100} {
		p := newLimitedProcess(quota * time.Millisecond)
		p.suspect()
		require.Equal(t, cluster.DiskFine, p.run(2*time.Second), "with %d %% of a CPU", quota)
	}
}

func TestOnePauseIsNotStarvation(t *testing.T) {
	p := newLimitedProcess(0)
	p.suspect()
	p.run(10 * time.Second)
	p.quota = period
	require.Equal(t, cluster.DiskFine, p.run(time.Second))
}
