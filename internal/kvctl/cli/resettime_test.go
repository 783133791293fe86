package cli

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// electingLeader fails the first reset, and records the others.
type electingLeader struct {
	hasFailed bool
	resets    []uint32
}

func (l *electingLeader) ResetTime(_ context.Context, r cluster.ResetTime) error {
	if !l.hasFailed {
		l.hasFailed = true
		return cluster.ErrNotLeader
	}
	l.resets = append(l.resets, r.Partition)
	return nil
}

// changingTarget shows another observation first, if that is set.
type changingTarget struct {
	*targettest.Target
	first *target.Observation
}

func (c *changingTarget) Observe(ctx context.Context) (*target.Observation, error) {
	if first := c.first; first != nil {
		c.first = nil
		return first, nil
	}
	return c.Target.Observe(ctx)
}

func TestResetTime(t *testing.T) {
	const hour = cluster.Millis(time.Hour / time.Millisecond)
	for name, test := range map[string]struct {
		edit, earlier func(*cluster.NodeStatus)
		says, refusal string
		resets        []uint32
	}{
		"a log in the future": {edit: func(*cluster.NodeStatus) {}, says: "1h0m0s in the future", resets: []uint32{0, 1, 0, 1}},
		"a healthy cluster":   {edit: func(s *cluster.NodeStatus) { s.Clock.LogTime = 0 }, says: "Nothing is dated in the future"},
		"a clock behind":      {edit: func(s *cluster.NodeStatus) { s.Clock.Now -= hour }, refusal: "set the clock that is wrong"},
		"a clock that is still ahead": {
			edit: func(s *cluster.NodeStatus) { s.Clock = cluster.ClockStatus{Now: s.Clock.LogTime} }, refusal: "set the clock that is wrong",
		},
		"a clock that has just been corrected": {
			earlier: func(s *cluster.NodeStatus) {
				s.Clock = cluster.ClockStatus{Now: s.Clock.LogTime, SkewMillis: -int64(hour), IsIgnored: true}
			},
			edit: func(*cluster.NodeStatus) {}, says: "1h0m0s in the future", resets: []uint32{0, 1, 0, 1},
		},
		"a standby": {
			edit: func(s *cluster.NodeStatus) { s.Standby = &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1} }, refusal: "not the primary",
		},
	} {
		t.Run(name, func(t *testing.T) {
			leader, mux, backups := new(electingLeader), http.NewServeMux(), targettest.NewBackups()
			admin.ServeTime(mux, leader)
			server := httptest.NewServer(mux)
			defer server.Close()
			fake := &targettest.Target{Observation: targettest.Observe(1, 2, 1), BackupAdmin: backups}
			node, now, before := &fake.Observation.Nodes[0], cluster.MillisOf(fake.Observation.At), len(backups.Status.Backups)
			node.Addresses[target.Peer] = server.Listener.Addr().String()
			node.Status.Clock = cluster.ClockStatus{Now: now, LogTime: now + hour}
			test.edit(node.Status)

			changing := &changingTarget{Target: fake}
			if test.earlier != nil {
				changing.first = targettest.Observe(1, 2, 1)
				*changing.first.Nodes[0].Status = *node.Status
				test.earlier(changing.first.Nodes[0].Status)
			}

			out, err := runOn(t, changing, "resettime --yes")

			if test.refusal != "" {
				require.ErrorContains(t, err, test.refusal)
			} else {
				require.NoError(t, err)
				require.Contains(t, out, test.says)
			}
			require.Equal(t, test.resets, leader.resets)
			require.Len(t, backups.Status.Backups, before+min(len(test.resets), 1), "a backup follows a reset")
		})
	}
}
