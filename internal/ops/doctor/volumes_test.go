package doctor

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestNoAdviceEmptiesAVolumeThatMayBeNeeded(t *testing.T) {
	for name, inject := range map[string]func(*target.Observation){
		"the record is missing": func(o *target.Observation) {
			o.Record, o.RecordErr = nil, errors.New("not found")
			o.Blocked = reported("RecordUnreadable: it is lost")
		},
		"the record is another cluster's": func(o *target.Observation) {
			o.Record.Map.ClusterID, o.Blocked = "other", reported("ForeignData: n1 belongs to another cluster")
		},
		"a pod is starting": func(o *target.Observation) {
			o.Nodes[0].Status, o.Nodes[0].Err, o.Nodes[0].PodChanging = nil, errors.New("its pod is Pending"), true
		},
		"the claims of a stopped cluster are deleted": func(o *target.Observation) {
			o.Stopped, o.Blocked = true, reported("ClaimsDeleted: data-n1")
			for i := range o.Nodes {
				o.Nodes[i].Status, o.Nodes[i].Err = nil, errors.New("no pod")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := targettest.NewMaintainer(targettest.Observe(3, 4, 3), 3, true).Observation
			inject(o)
			findings := Examine(o, "kvctl ")
			require.False(t, health.Healthy(findings))
			require.NotRegexp(t, "empty volume|replacevolume", report(findings))
		})
	}
}

func TestNoAdviceWaitsForNodesWhoseDataIsLost(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	o.Blocked = reported("DataLost: every node now reports no data")
	for _, n := range o.Nodes {
		n.Status.Replicas = nil
	}
	report := report(Examine(o, "kvctl "))
	require.Contains(t, report, "restore a backup")
	require.NotRegexp(t, "wait until|bring back", report)
}

func TestAdviceNamesTheNodesIfNoneResponds(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	for _, n := range o.Nodes {
		targettest.SetDown(o, n.Name)
	}
	require.Contains(t, report(Examine(o, "kvctl ")), "bring back n1, n2, n3, or enough")
}

func TestAdviceForACopyNamesTheProgramInUse(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	o.Nodes[0].Status.Origin = &cluster.OriginStatus{Hold: &cluster.BackupProblem{Reason: cluster.BackupCopy, Message: "run 'kvctl takeover'"}}
	require.Contains(t, report(Examine(o, "kubectl kv -n shop ")), "run 'kubectl kv -n shop takeover'")
}
