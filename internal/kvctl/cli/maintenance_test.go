package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestMaintenanceRequiresHealthyReplicas(t *testing.T) {
	for name, test := range map[string]struct {
		copies   int // 0 means 3
		inject   func(o *target.Observation)
		args     string
		requests []string // nil if the command is rejected
		wantText string   // expected in the output or the error
	}{
		"a volume": {args: "replacevolume n2", requests: []string{"replace n2"},
			wantText: "n2 rebuilt: every partition is fully replicated again"},
		"without waiting": {args: "replacevolume n2 --no-wait", requests: []string{"replace n2"}, wantText: "Replacing the volume of n2"},
		"node is down": {args: "replacevolume n2 --no-wait", inject: down("n2"), requests: []string{"replace n2"},
			wantText: "Replacing the volume of n2"},
		"another replica is missing": {args: "replacevolume n2", inject: down("n3"),
			wantText: "the replica on n3 is missing because that node is down: dial tcp n3:7000: connect: connection refused; " +
				"see kubectl kv doctor"},
		"only one replica": {args: "replacevolume n2", copies: 1,
			wantText: "n2 has the only replica of some partitions; raise the replication factor first: kubectl kv setreplica 3"},
		"no such node": {args: "replacevolume n9", wantText: "node n9 not found in the test cluster; its nodes are n1, n2, n3, n4"},
		"operator is down": {
			args: "replacevolume n2", inject: func(o *target.Observation) { o.Stale, o.Remedy = "the operator is away", "look at it" },
			wantText: "nothing was changed: the operator is away (look at it)",
		},
		"the cluster is stopped": {args: "replacevolume n2", inject: func(o *target.Observation) { o.Stopped = true },
			wantText: "is stopped, and rebuilding a volume requires running nodes"},
		"a machine": {
			args: "emptymachine m1", requests: []string{"close m1", "replace n1", "replace n4"}, wantText: "no nodes remain on machine m1",
		},
		"drain is stuck": {args: "emptymachine m1", inject: down("n4"),
			requests: []string{"close m1", "replace n4", "replace n1"}, wantText: "no nodes remain on machine m1"},
		"replica missing on another machine": {args: "emptymachine m1", inject: down("n2"), wantText: "the replica on n2 is missing"},
		"volumes that can be reattached": {
			args: "emptymachine m1", inject: func(o *target.Observation) {
				for i := range o.Nodes {
					o.Nodes[i].Volume.Machine = ""
				}
			},
			requests: []string{"close m1", "evict n1", "evict n4"}, wantText: "no nodes remain on machine m1",
		},
		"a dead machine with local volumes": {
			args: "emptymachine m2", inject: func(o *target.Observation) { down("n2")(o); o.Node("n2").MachineDown = true },
			requests: []string{"close m2", "replace n2"}, wantText: "no nodes remain on machine m2",
		},
		"a dead machine with two nodes": {
			args: "emptymachine m1", copies: 5, inject: down("n1", "n4"),
			requests: []string{"close m1", "replace n1", "replace n4"}, wantText: "its replicas are being rebuilt; n4 is still down",
		},
		"a deleted machine with two nodes": {
			args: "emptymachine m1", copies: 5, inject: func(o *target.Observation) {
				down("n1", "n4")(o)
				o.Node("n1").Volume.MachineDeleted, o.Node("n4").Volume.MachineDeleted = true, true
			},
			requests: []string{"replace n1", "replace n4"}, wantText: "no nodes remain on machine m1",
		},
		"a dead machine with a majority": {args: "emptymachine m1", inject: down("n1", "n4"), wantText: "n1 is still needed"},
		"a dead machine with an attached volume": {
			args: "emptymachine m2", inject: func(o *target.Observation) {
				down("n2")(o)
				o.Node("n2").MachineDown, o.Node("n2").Volume.Machine = true, ""
			},
			wantText: "kubectl taint node m2 node.kubernetes.io/out-of-service",
		},
		"hold the format": {args: "upgrade hold", requests: []string{"hold format true"},
			wantText: "until you run: kubectl kv upgrade finalize"},
		"stop with a missing replica": {args: "stop", inject: down("n3"), wantText: "stopped nodes cannot rebuild missing replicas, and"},
		"stop with a deleted claim": {args: "stop", inject: func(o *target.Observation) { o.Node("n3").Volume.Deleted = true },
			wantText: "their data must be rescued first: data-n3"},
		"stop": {args: "stop", requests: []string{"stopped true"},
			wantText: "is stopped, and all data is kept on the volumes. To start it again: kubectl kv start"},
		"start": {args: "start", requests: []string{"stopped false"}, wantText: "is running again with all its data"},
	} {
		t.Run(name, func(t *testing.T) {
			copies := test.copies
			if copies == 0 {
				copies = 3
			}
			k := targettest.NewMaintainer(targettest.Observe(max(4, copies), 16, copies), 3, true)
			if test.inject != nil {
				test.inject(k.Observation)
			}
			var out bytes.Buffer
			cmd := newCommand(&session.Session{Plugin: true, Target: k})
			cmd.SetOut(&out)
			cmd.SetArgs(strings.Fields(test.args))
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			err := cmd.ExecuteContext(ctx)
			require.Equal(t, test.requests, k.Requests, "%v", err)
			if test.requests == nil {
				require.ErrorIs(t, err, target.ErrRefused)
				require.ErrorContains(t, err, test.wantText)
				return
			}
			require.NoError(t, err, "%s", &out)
			require.Contains(t, out.String(), test.wantText)
		})
	}
}

// down returns a function that takes nodes down and elects new leaders.
func down(nodes ...string) func(*target.Observation) {
	return func(o *target.Observation) {
		for _, node := range nodes {
			targettest.SetDown(o, node)
		}
		targettest.ElectLeaders(o)
	}
}

func TestChangeDoesNotWaitForUnavailableOperator(t *testing.T) {
	seen := targettest.Observe(3, 16, 3)
	seen.Stale, seen.Remedy = "the operator has not answered for 2 minutes", "look at deployment ringkv in namespace ringkv-system"
	seen.Settled = false
	for args, code := range map[string]int{"setreplica 2": exitFailed, "setreplica 2 --no-wait": 0} {
		fake := &targettest.Target{Observation: seen}
		var lastReport bytes.Buffer
		cmd := newCommand(&session.Session{Target: fake})
		cmd.SetOut(new(bytes.Buffer))
		cmd.SetErr(&lastReport)
		cmd.SetArgs(strings.Fields(args))
		err := cmd.ExecuteContext(t.Context())
		require.Equal(t, code, exitCode(err))
		require.Equal(t, []string{"copies 2"}, fake.Requests)
		if err != nil {
			lastReport.WriteString(err.Error())
		}
		require.Contains(t, lastReport.String(), "has not answered for 2 minutes (look at deployment ringkv in namespace ringkv-system): the "+
			"change is recorded, but will not be applied")
	}
}

func TestWaitsNameAPausedCluster(t *testing.T) {
	require.Contains(t, session.OperatorStatus(&target.Observation{Paused: true}), "spec.paused is set")
}
