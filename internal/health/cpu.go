package health

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// starvedMillis is a wait for a CPU that dominates the latency of every command.
const starvedMillis = 25

// checkCPU notes the nodes that lack CPU time. That is not a problem of the cluster: writes commit, and the cause may be the load.
func (o Observation) checkCPU() []Finding {
	var starved []string
	for _, n := range o.Nodes {
		switch s := n.Status; {
		case s == nil:
		case s.CPUWaitMillis >= starvedMillis:
			starved = append(starved, fmt.Sprintf("%s (%d ms each time)", n.Name, s.CPUWaitMillis))
		case s.CPUCondition != cluster.DiskFine: // it may wait less only because it has stopped leading
			starved = append(starved, n.Name+" (it has just had less than a tenth of one)")
		}
	}
	if len(starved) == 0 {
		return nil
	}
	f := Notef("", "commands wait for a CPU on %s", units.List(starved, ", "))
	return []Finding{f.In(CPUStarved)}
}
