package health

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// checkLinks reports the links that are broken now, or else those that keep breaking.
func (o Observation) checkLinks() []Finding {
	if len(o.BrokenLinks) == 0 {
		return o.checkFlappingLinks()
	}
	f := Problemf(NodesDisconnected, "running nodes cannot reach each other, so the loss of another may cost the quorum: %s",
		units.List(o.BrokenLinks, ", "))
	for _, link := range o.BrokenLinks {
		if link.Error != "" {
			f.Message += "; " + link.From + " reports: " + link.Error
			break
		}
	}
	return []Finding{f}
}

func (o Observation) checkFlappingLinks() []Finding {
	names := map[cluster.NodeID]string{}
	for _, n := range o.Nodes {
		if n.Status != nil {
			names[n.Status.Node] = n.Name
		}
	}
	var links []cluster.BrokenLink
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		for _, peer := range n.Status.Flapping {
			name := names[peer]
			if name != "" && !slices.Contains(links, cluster.BrokenLink{From: name, To: n.Name}) {
				links = append(links, cluster.BrokenLink{From: n.Name, To: name})
			}
		}
	}
	if len(links) == 0 {
		return nil
	}
	return []Finding{Problemf(NodesDisconnected, "connections between running nodes keep stalling, for example because the network drops "+
		"large packets (check the MTU): %s", units.List(links, ", "))}
}
