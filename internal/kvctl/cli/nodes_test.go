package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestChangesThatMayLeaveTheStandbyTooSmallWarn(t *testing.T) {
	grow := []string{"plan --nodes 6", "plan --replication-factor 2", "addnode n5 --no-wait", "setreplica 2 --no-wait"}
	shrink := []string{"plan --nodes 3", "plan --replication-factor 4", "removenode n4 --no-wait", "setreplica 4 --no-wait"}
	for name, test := range map[string]struct {
		status       *cluster.StandbyStatus
		warns, quiet []string
		advice       string
	}{
		"primary":          {&cluster.StandbyStatus{Role: cluster.Primary, Timeline: 1, Point: 1}, grow, shrink, "enlarge the standby first"},
		"standby":          {&cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1}, shrink, grow, "shrink the primary first"},
		"after a failover": {status: &cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2, Peer: "first"}, quiet: grow},
		"no pair":          {quiet: grow},
	} {
		run := func(args string) string {
			fake := &targettest.Target{Observation: targettest.Observe(4, 8, 3)}
			fake.Observation.Nodes[0].Status.Standby = test.status
			out, err := runOn(t, fake, args)
			require.NoError(t, err, out)
			return out
		}
		for _, args := range test.warns {
			require.Contains(t, run(args), test.advice, "%s: %s", name, args)
		}
		for _, args := range append(test.quiet, "plan") {
			require.NotContains(t, run(args), "standby", "%s: %s", name, args)
		}
	}
}
