package doctor

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// checkTraffic reports commands that would start to span partitions with the next node, and key groups that would prevent that.
func (ch *checker) checkTraffic() {
	var statuses []*cluster.NodeStatus
	for i := range ch.o.Nodes {
		if n := &ch.o.Nodes[i]; !n.Leaving {
			statuses = append(statuses, n.Status)
		}
	}
	nodes := len(statuses) + 1
	f := coordinator.ForecastTraffic(statuses, len(ch.partitions), coordinator.PartitionsFor(nodes, ch.o.ReplicationFactor()))
	if f != nil {
		ch.note(fmt.Sprintf("before you scale out, %s; preview the change with PROGRAM plan --nodes %d", coordinator.TrafficRemedy, nodes),
			"another node would split the cluster's partitions: %s", f)
		ch.findings[len(ch.findings)-1].NamesKeys = len(f.Prefixes) > 0
	}
	if f == nil && len(ch.partitions) <= 1 {
		return
	}
	proposals := coordinator.ProposeKeyGroups(statuses, ch.o.KeyGroups()...)
	for _, p := range proposals { // the command replaces all rules
		note := health.Notef("", "%s", p)
		// Key prefixes may look like placeholders, so this advice is not expanded.
		note.Advice = ch.commands.Program + "setkeygroups " + coordinator.KeyGroupArguments(ch.o.KeyGroups(), proposals...)
		note.NamesKeys = true
		ch.findings = append(ch.findings, note)
	}
}
