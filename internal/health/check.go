package health

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// Observation is what every program knows about a cluster once it has asked the nodes.
type Observation struct {
	Nodes []Node
	// BrokenLinks omits the links that the observer expects to be back in a moment.
	BrokenLinks []cluster.BrokenLink
	Format      int  // the log format that the cluster writes, or 0 if unknown
	HoldFormat  bool // the user has asked to keep that format
}

// Node is a node of an Observation.
type Node struct {
	Name   string
	Status *cluster.NodeStatus // nil if the node did not respond
}

// Check returns the findings that follow from o. Each of its problems makes a KVCluster Degraded, and makes doctor fail.
func Check(o Observation, commands Commands) []Finding {
	findings := slices.Concat(
		o.checkReplaced(commands), o.checkMaxLoss(), o.checkPause(), o.checkLinks(), o.checkDisks(), o.checkCPU(), o.checkLocks(),
		o.checkMemory(), o.checkNodeProblems(), o.checkFormat(),
	)
	for i, f := range findings {
		findings[i] = commands.Advise(f)
	}
	return findings
}

// checkMemory reports the nodes at their memory limit, by what keeps them from making room.
func (o Observation) checkMemory() (found []Finding) {
	var full, volumeFull, keysFill, nothingToEvict []string
	var keyBytes uint64
	for _, n := range o.Nodes {
		switch s := n.Status; {
		case s == nil || !s.MemoryFull():
		case s.HasTiering() && s.Tier.Full:
			volumeFull = append(volumeFull, n.Name)
		case s.HasTiering():
			keysFill = append(keysFill, n.Name)
			keyBytes = max(keyBytes, s.MemoryUsed)
		case s.HasEvictionPolicy:
			nothingToEvict = append(nothingToEvict, n.Name)
		default:
			full = append(full, n.Name)
		}
	}
	if len(full) > 0 {
		found = append(found, outagef(WritesRejected, "writes fail with OOM, because the memory limit is reached on %s", units.List(full, ", ")))
	}
	if len(volumeFull) > 0 {
		found = append(found, outagef(WritesRejected, "writes fail with DISKFULL, because the volume of %s has no space for more cold values",
			units.List(volumeFull, ", ")))
	}
	if len(keysFill) > 0 {
		// Data has three quarters of a node's memory, and a third of that should be left for hot values and growth.
		found = append(found, outagef(KeysFillMemory, "writes fail with OOM, because keys and short values fill the memory of %s, and "+
			"tiering cannot move those; a node needs %dMi or more", units.List(keysFill, ", "), (2*keyBytes>>26+1)<<6))
	}
	if len(nothingToEvict) > 0 {
		found = append(found, outagef(NothingToEvict, "writes fail with OOM, because keys that the eviction policies do not allow to evict "+
			"fill the memory of %s", units.List(nothingToEvict, ", ")))
	}
	return found
}

func (o Observation) checkNodeProblems() (found []Finding) {
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		var covered []string
		for _, r := range n.Status.Replicas {
			if r.State == cluster.ReplicaQuarantined {
				f := Problemf(NodeProblems, "the replica of partition %d on %s is damaged: %s", r.Partition, n.Name, r.Reason)
				found, covered = append(found, f.In(ReplicaDamaged)), append(covered, r.QuarantineProblem())
			}
		}
		for _, problem := range n.Status.Problems {
			if !slices.Contains(covered, problem) {
				f := Problemf(NodeProblems, "node %s: %s", n.Name, problem)
				f.StopsWrites = cluster.IsDiskFull(problem)
				found = append(found, f)
			}
		}
	}
	return found
}

// checkFormat reports nodes that are all upgraded, but may not use their newer log format.
func (o Observation) checkFormat() []Finding {
	isOld := func(n Node) bool { return n.Status == nil || n.Status.BatchFormat <= o.Format }
	waitsForStandby := func(n Node) bool { return n.Status.WaitsForStandbyUpgrade(o.Format) }
	switch {
	case o.Format == 0, len(o.Nodes) == 0, slices.ContainsFunc(o.Nodes, isOld):
	case slices.ContainsFunc(o.Nodes, waitsForStandby):
		f := Notef(FormatHeld, "the cluster still writes log format %d, because its standby could not follow a newer one", o.Format)
		return []Finding{f.In(StandbyOutdated)}
	case o.HoldFormat:
		return []Finding{Notef(FormatHeld,
			"the upgrade is not finalized: the cluster still writes log format %d, and rejects commands that need a newer one", o.Format)}
	}
	return nil
}
