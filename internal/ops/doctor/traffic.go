package doctor

import (
	"strconv"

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
		note := health.Notef("", "another node would split the cluster's partitions: %s", f)
		note.NamesKeys = len(f.Prefixes) > 0
		ch.addAbout(health.Subject{Count: strconv.Itoa(nodes)}, note.In(health.SplitAhead))
	}
	if f == nil && len(ch.partitions) <= 1 {
		return
	}
	proposals := coordinator.ProposeKeyGroups(statuses, ch.o.KeyGroups()...)
	for _, p := range proposals { // the command replaces all rules
		note := health.Notef("", "%s", p)
		note.NamesKeys = true
		rules := coordinator.KeyGroupArguments(ch.o.KeyGroups(), proposals...)
		ch.addAbout(health.Subject{Rules: rules}, note.In(health.KeyGroupProposed))
	}
}
