package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// recordingDriver is a driver that records the delays passed to AfterFunc.
type recordingDriver struct {
	Driver
	delays []time.Duration
}

// AfterFunc implements Driver.
func (p *recordingDriver) AfterFunc(d time.Duration, _ func()) { p.delays = append(p.delays, d) }

// Monotonic implements replica.Clock.
func (*recordingDriver) Monotonic() int64 { return 0 }

func TestRetryIsImmediateAfterLeaderChange(t *testing.T) {
	for name, c := range map[string]struct {
		leads, asked cluster.NodeID
		pause        time.Duration
	}{
		"nobody leads":                     {pause: leaderWaitTimeout},
		"the one that refused leads":       {leads: "a", asked: "a", pause: retryAfter},
		"another one leads":                {leads: "b", asked: "a"},
		"somebody leads, nobody was asked": {leads: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			driver := &recordingDriver{}
			n := &Node{opts: Options{Driver: driver}, clock: driver}
			v := &view{routing: newRouting("self", 1, zeroClock)}
			if c.leads != "" {
				require.True(t, v.routing.update(newLeadership(1, 1, c.leads), false))
			}
			n.scheduleRetry(v, &replica.Request{LastNode: c.asked, Deadline: time.Minute.Nanoseconds()})
			require.Equal(t, []time.Duration{c.pause}, driver.delays)
		})
	}
}
