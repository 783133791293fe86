package walltime

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// machine runs a cluster of one node without replicas.
type machine struct {
	Router
	service.Replicas
	monotonic, wall, suspended time.Duration
}

func (m *machine) Monotonic() int64      { return m.monotonic.Nanoseconds() }
func (m *machine) WallMillis() int64     { return m.wall.Milliseconds() }
func (*machine) Map() *cluster.Map       { return &cluster.Map{Members: make([]cluster.Member, 1)} }
func (*machine) All() []*replica.Replica { return nil }

func startAlone() (*machine, *Clock) {
	m := &machine{wall: 1000 * time.Hour}
	c := New(m, func() time.Duration { return m.suspended })
	rt := &service.Runtime{Clock: m, Logger: slog.New(slog.DiscardHandler), WakeHousekeeping: func() {}}
	c.Attach(Config{Runtime: rt, Mux: peer.NewMux(nil, 0), Router: m, Replicas: m})
	m.run(c, 0)
	return m, c
}

func (m *machine) run(c *Clock, d time.Duration) {
	m.monotonic, m.wall = m.monotonic+d, m.wall+d
	c.Tick(m.Monotonic())
}

func TestStepIsAcceptedOnlyIfItLasts(t *testing.T) {
	m, c := startAlone()
	right := m.wall
	m.wall += time.Hour
	_, isChecked := c.Correct(replica.ReadBoth(m))
	require.False(t, isChecked)
	require.Equal(t, right.Milliseconds(), c.WallMillis(), "before the tick")

	m.run(c, 0)
	m.run(c, stepHold-time.Second)
	now, isChecked := c.Correct(replica.ReadBoth(m))
	require.True(t, isChecked)
	require.Equal(t, right+stepHold-time.Second, time.Duration(now))
	require.Equal(t, []string{"its clock is 1h0m0s ahead, and the node ignores it: check the time synchronization (NTP) of its machine"},
		Problems(c.Status()))

	m.run(c, time.Second)
	require.Equal(t, m.WallMillis(), c.WallMillis())
	require.Empty(t, Problems(c.Status()))
}

func TestSuspensionIsNoStep(t *testing.T) {
	m, c := startAlone()
	m.wall, m.suspended = m.wall+8*time.Hour, 8*time.Hour
	m.run(c, 0)
	require.Equal(t, m.WallMillis(), c.WallMillis())
	require.Empty(t, Problems(c.Status()))
}
