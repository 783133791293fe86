package main

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestMaintenanceRequiresHealthyReplicas(t *testing.T) {
	for name, test := range map[string]struct {
		copies int // 0 means 3
		harm   func(o *target.Observation)
		args   string
		wishes []string // nil if the command is rejected
		says   string   // expected in the output or the error
	}{
		"a volume":                {args: "replacevolume n2", wishes: []string{"replace n2"}, says: "n2 rebuilt: every partition is fully replicated again"},
		"a volume, unawaited":     {args: "replacevolume n2 --no-wait", wishes: []string{"replace n2"}, says: "Replacing the volume of n2"},
		"of a node that is down":  {args: "replacevolume n2 --no-wait", harm: down("n2"), wishes: []string{"replace n2"}, says: "Replacing the volume of n2"},
		"another copy is missing": {args: "replacevolume n2", harm: down("n3"), says: "the replica on n3 is missing because that node is down: dial tcp n3:7000: connect: connection refused; see kubectl kv doctor"},
		"there is no other copy":  {args: "replacevolume n2", copies: 1, says: "n2 has the only replica of some partitions; raise the replication factor first: kubectl kv setreplica 3"},
		"no such node":            {args: "replacevolume n9", says: "node n9 not found in the test cluster; its nodes are n1, n2, n3, n4"},
		"the operator is away": {
			args: "replacevolume n2", harm: func(o *target.Observation) { o.Stale, o.Remedy = "the operator is away", "look at it" },
			says: "nothing was changed: the operator is away (look at it)",
		},
		"the cluster is stopped": {args: "replacevolume n2", harm: func(o *target.Observation) { o.Stopped = true }, says: "is stopped, and rebuilding a volume requires running nodes"},
		"a machine": {
			args: "emptymachine m1", wishes: []string{"close m1", "replace n1", "replace n4"}, says: "no nodes remain on machine m1",
		},
		"a machine whose drain is stuck":             {args: "emptymachine m1", harm: down("n4"), wishes: []string{"close m1", "replace n4", "replace n1"}, says: "no nodes remain on machine m1"},
		"a machine, and elsewhere a copy is missing": {args: "emptymachine m1", harm: down("n2"), says: "the replica on n2 is missing"},
		"a machine of volumes that can follow": {
			args: "emptymachine m1", harm: func(o *target.Observation) {
				for i := range o.Nodes {
					o.Nodes[i].Volume.Machine = ""
				}
			},
			wishes: []string{"close m1", "evict n1", "evict n4"}, says: "no nodes remain on machine m1",
		},
		"stop, with a copy missing": {args: "stop", harm: down("n3"), says: "stopped nodes cannot rebuild missing replicas, and"},
		"stop":                      {args: "stop", wishes: []string{"stopped true"}, says: "is stopped, and all data is kept on the volumes. To start it again: kubectl kv start"},
		"start":                     {args: "start", wishes: []string{"stopped false"}, says: "is running again with all its data"},
	} {
		t.Run(name, func(t *testing.T) {
			copies := test.copies
			if copies == 0 {
				copies = 3
			}
			k := targettest.NewMaintainer(targettest.Observe(4, 16, copies), 3, true)
			if test.harm != nil {
				test.harm(k.Observation)
			}
			var out bytes.Buffer
			cmd := newCommand(&session{plugin: true, open: k})
			cmd.SetOut(&out)
			cmd.SetArgs(strings.Fields(test.args))
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			err := cmd.ExecuteContext(ctx)
			require.Equal(t, test.wishes, k.Requests, "%v", err)
			if test.wishes == nil {
				require.ErrorIs(t, err, target.ErrRefused)
				require.ErrorContains(t, err, test.says)
				return
			}
			require.NoError(t, err, "%s", &out)
			require.Contains(t, out.String(), test.says)
		})
	}
}

// down returns a function that takes a node down and elects new leaders.
func down(node string) func(*target.Observation) {
	return func(o *target.Observation) {
		targettest.SetDown(o, node)
		targettest.ElectLeaders(o)
	}
}

func TestChangeDoesNotWaitForUnavailableOperator(t *testing.T) {
	seen := targettest.Observe(3, 16, 3)
	seen.Stale, seen.Remedy = "the operator has not answered for 2 minutes", "look at deployment ringkv in namespace ringkv-system"
	seen.Settled = false
	for args, code := range map[string]int{"setreplica 2": exitFailed, "setreplica 2 --no-wait": 0} {
		fake := &targettest.Target{Observation: seen}
		var said bytes.Buffer
		cmd := newCommand(&session{open: fake})
		cmd.SetOut(new(bytes.Buffer))
		cmd.SetErr(&said)
		cmd.SetArgs(strings.Fields(args))
		err := cmd.ExecuteContext(t.Context())
		require.Equal(t, code, exitCode(err))
		require.Equal(t, []string{"copies 2"}, fake.Requests)
		if err != nil {
			said.WriteString(err.Error())
		}
		require.Contains(t, said.String(), "has not answered for 2 minutes (look at deployment ringkv in namespace ringkv-system): the change is recorded, but will not be applied")
	}
}
