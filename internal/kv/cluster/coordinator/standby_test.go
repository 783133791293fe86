package coordinator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func TestStandbyAnnouncesNoMergesOfItsOwn(t *testing.T) {
	p := newStandbyPlanner(&cluster.NodeStatus{}, cluster.Restore{})
	p.groups, p.active = []*group{{}, {}}, p.m.Members
	p.m.Placement = ring.Placement{{Slots: ring.Range{End: ring.Slots}, Nodes: []string{"n1"}}}
	require.Equal(t, "2 partitions where 1 would do for 1 node: a standby has the partitions of its primary", p.mergeStatus())
}

func TestStandbyMayBeAsFullAsItsPrimary(t *testing.T) {
	const limit = 100 << 20
	for _, tier := range []*cluster.TierStatus{nil, {Enabled: true, FileLimit: 100 * limit}} {
		fits := func(percent uint64, standby bool) bool {
			status := &cluster.NodeStatus{MemoryLimit: limit, Tier: tier, BackupFormat: 1, BatchFormat: formats.Latest}
			keys := limit / 100 * percent / 64 // too short for tiering
			p := newStandbyPlanner(status, cluster.Restore{Keys: keys, Bytes: 48 * keys})
			if !standby {
				p.m.Restore.Standby = nil
			}
			return p.canRestore(p.m)
		}
		require.Equal(t, []bool{true, false, true, false}, []bool{fits(99, true), fits(101, true), fits(89, false), fits(91, false)})
	}
}

// newStandbyPlanner returns the planner of a standby with one node.
func newStandbyPlanner(status *cluster.NodeStatus, r cluster.Restore) *planner {
	r.Standby = &cluster.StandbyStart{}
	p := &planner{view: &view{nodes: map[cluster.NodeID]*node{"n1": {status: status}}, m: &cluster.Map{
		Partitions: 1, ReplicationFactor: 1, Restore: &r, Members: []cluster.Member{{ID: "n1"}}, Initial: [][]cluster.Replica{{{Node: "n1"}}},
	}}}
	p.spec.ReplicationFactor = 1
	return p
}
