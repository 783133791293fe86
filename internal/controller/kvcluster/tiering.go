package kvcluster

import (
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// tieringProblems lists the nodes on which tiering cannot make room, by what is short.
type tieringProblems struct {
	keysFill, volumeFull []string
	// memory is the highest data memory among keysFill, in bytes.
	memory uint64
}

// add classifies a node.
func (p *tieringProblems) add(name string, n *cluster.NodeStatus) {
	switch {
	case !n.HasTiering() || !n.MemoryFull():
	case n.Tier.Full:
		p.volumeFull = append(p.volumeFull, name)
	default:
		p.keysFill, p.memory = append(p.keysFill, name), max(p.memory, n.MemoryUsed)
	}
}

func (p *tieringProblems) findings() (found []condition.Finding) {
	if len(p.volumeFull) > 0 {
		found = append(found, condition.Findingf(reasonWritesRejected, "writes fail with DISKFULL, because the volume of %s has no "+
			"space for more values: raise storage.size, delete keys, or add nodes in every zone", joinLimited(p.volumeFull)))
	}
	if len(p.keysFill) > 0 {
		// Data has three quarters of the pod's memory, and a third of that should be left for hot values and growth.
		found = append(found, condition.Findingf(reasonKeysFillMemory, "writes fail with OOM, because keys and short values fill the "+
			"memory of %s, and tiering cannot move those: raise resources.limits.memory to %dMi or more, delete keys, or add nodes in "+
			"every zone", joinLimited(p.keysFill), (2*p.memory>>26+1)<<6))
	}
	return found
}
