package doctor

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestNoAdviceEmptiesAVolumeThatMayBeNeeded(t *testing.T) {
	for name, inject := range map[string]func(*target.Observation){
		"the record is missing": func(o *target.Observation) {
			o.Record, o.RecordErr, o.Blocked = nil, errors.New("not found"), []string{"RecordUnreadable: it is lost"}
		},
		"the record is another cluster's": func(o *target.Observation) {
			o.Record.Map.ClusterID, o.Blocked = "other", []string{"ForeignData: n1 belongs to another cluster"}
		},
		"a pod is starting": func(o *target.Observation) {
			o.Nodes[0].Status, o.Nodes[0].Err, o.Nodes[0].PodChanging = nil, errors.New("its pod is Pending"), true
		},
		"the claims of a stopped cluster are deleted": func(o *target.Observation) {
			o.Stopped, o.Blocked = true, []string{"ClaimsDeleted: data-n1"}
			for i := range o.Nodes {
				o.Nodes[i].Status, o.Nodes[i].Err = nil, errors.New("no pod")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := targettest.NewMaintainer(targettest.Observe(3, 4, 3), 3, true).Observation
			inject(o)
			findings := Examine(o, "kvctl ")
			require.False(t, Healthy(findings))
			require.NotRegexp(t, "empty volume|replacevolume", fmt.Sprint(findings))
		})
	}
}

func TestNoAdviceWaitsForNodesWhoseDataIsLost(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	o.Blocked = []string{"DataLost: every node now reports no data"}
	for _, n := range o.Nodes {
		n.Status.Replicas = nil
	}
	report := fmt.Sprint(Examine(o, "kvctl "))
	require.Contains(t, report, "restore a backup")
	require.NotRegexp(t, "wait until|bring back", report)
}

func TestAdviceForACopyNamesTheProgramInUse(t *testing.T) {
	o := targettest.Observe(3, 4, 3)
	o.Nodes[0].Status.Origin = &cluster.OriginStatus{Hold: &cluster.BackupProblem{Reason: cluster.BackupCopy, Message: "run 'kvctl takeover'"}}
	require.Contains(t, fmt.Sprint(Examine(o, "kubectl kv -n shop ")), "run 'kubectl kv -n shop takeover'")
}
