package coordinator

import (
	"cmp"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// A cluster restored from a backup is created like any other (see createCluster), with these additions:
//
//	no map          all nodes have enough capacity                       initial map, with Restore
//	map             nodes load the backup, then confirm the map          no node serves requests
//	all confirmed   all replicas of each partition are identical         Restore.Finished: nodes serve
//
// The initial map's Restore carries over to any map that replaces it, so neither a spec change nor a lost node can make
// the cluster start empty.
//
// The primary can lose the snapshot from which a standby starts. So the first map of a standby is tentative: no node joins until
// all have loaded their data, and until then the cluster can start over.

// restoreMargin leaves a tenth of a node's memory limit free, because the sizes of the partitions are not known yet.
const restoreMargin = 9

// initialRestore returns the Restore field for the initial map.
func (p *planner) initialRestore(from *cluster.Restore) *cluster.Restore {
	if from == nil {
		return nil
	}
	r := *from
	r.Finished, r.Tentative = false, r.Standby != nil
	for _, n := range p.nodes {
		r.OwnUsers = r.OwnUsers || n.slot.Wanted && n.status.RequiresLogin
	}
	return &r
}

// canRestore reports whether all members of the initial map m have capacity for the backup, if there is one.
// If not, it adds a Blocked entry.
func (p *planner) canRestore(m *cluster.Map) bool {
	if m.Restore == nil {
		return true
	}
	slots, ranges := map[cluster.NodeID]uint64{}, m.Ranges()
	for partition, initial := range m.Initial {
		for _, r := range initial {
			slots[r.Node] += uint64(ranges[partition].Len())
		}
	}
	for _, member := range m.Members {
		n := p.nodes[member.ID]
		part := func(all uint64) uint64 { return all * slots[member.ID] / ring.Slots }
		share := part(restoredBytes(m.Restore))
		limit := m.Restore.MemoryLimit(part(m.Restore.Keys), part(m.Restore.Bytes), n.status.HasTiering(), restoreMargin)
		retained := min(limit*9/10, share) // capacityProblem applies the same margin
		problem := capacityProblem(n.status, share, retained)
		if problem != "" {
			p.block(ReasonNotEnoughRoom, "the backup has %s of data, and %s would get %s of it: %s; %s",
				units.Bytes(restoredBytes(m.Restore)), member.Name, units.Bytes(share), problem, capacityAdvice(m, n.status))
			return false
		}
	}
	return true
}

// restoredBytes estimates the size of one replica of the whole backup.
func restoredBytes(r *cluster.Restore) uint64 { return cluster.RestoredBytes(r.Keys, r.Bytes) }

// capacityAdvice suggests how many nodes of the given size the restore needs.
func capacityAdvice(m *cluster.Map, like *cluster.NodeStatus) string {
	capacity := uint64(0) // bytes that capacityProblem allows per node
	if like.MemoryLimit > 0 {
		capacity = like.MemoryLimit / 10 * 9
	}
	if bytes := restoredBytes(m.Restore); like.HasTiering() && bytes > 0 {
		capacity = min(capacity*(bytes/max(cluster.TieredMemory(m.Restore.Keys, bytes), 1)), capacity+like.Tier.FileLimit)
	} else if disk := like.DiskFree / 2; like.DiskTotal > 0 && (capacity == 0 || disk < capacity) {
		capacity = disk
	}
	slots := capacity * ring.Slots / restoredBytes(m.Restore) // that fit on one node
	if slots == 0 {
		return "give the nodes more capacity"
	}
	return fmt.Sprintf("use %d nodes of this size, or give the nodes more capacity", (ring.Slots*uint64(m.ReplicationFactor)+slots-1)/slots)
}

// isLoading reports whether n is restoring the initial map's backup.
func (p *planner) isLoading(n *node) bool {
	return n.status.Revision == 0 && n.status.Restore != nil && n.status.Restore.ClusterID == p.m.ClusterID
}

// mayJoin reports whether n has loaded a restore that is no longer tentative.
func (p *planner) mayJoin(n *node) bool {
	return p.isLoading(n) && n.status.Restore.Loaded && !p.m.IsTentative()
}

// decideTentativeRestore lets the nodes join once all have their data, or starts over if they cannot get it. waiting has the member slots
// that have not joined.
func (p *planner) decideTentativeRestore(waiting []string) {
	var replacement *cluster.Restore
	loading, loaded := 0, 0
	for _, slot := range waiting {
		if n := p.byName[slot]; n != nil && p.isLoading(n) {
			loading, replacement = loading+1, cmp.Or(replacement, n.status.Restore.Replacement)
			if n.status.Restore.Loaded {
				loaded++
			}
		}
	}
	switch {
	case loaded == len(waiting):
		p.NextMap = p.m.Clone()
		p.NextMap.Revision++
		p.NextMap.Restore.Tentative = false
	case replacement != nil && loading == len(p.m.Members) && p.canStartOver():
		p.startOver(replacement, "whose snapshot of the primary was lost")
	}
}

// reportRestore reports the progress of the nodes that have not confirmed the initial map.
func (p *planner) reportRestore(waiting []string) {
	var all cluster.RestoreProgress
	var silent []string
	for _, slot := range waiting {
		n := p.byName[slot]
		if n == nil || !p.isLoading(n) {
			silent = append(silent, slot)
			continue
		}
		r := n.status.Restore
		all.AddBytes(r)
		if r.Problem != nil {
			p.block(Reason(r.Problem.Reason), "%s cannot restore: %s", slot, r.Problem.Message)
		}
	}
	if len(silent) > 0 {
		p.block(ReasonWaitingForNodes, "distributing the initial cluster map; waiting for %s", formatList(silent))
	}
	if all.Total > 0 || all.Done > 0 {
		percent := uint64(0)
		if all.Total > 0 {
			percent = min(99, 100*all.Done/all.Total)
		}
		p.block(ReasonRestoring, "restoring backup %s: %d%% done; the nodes accept requests once the restore is complete",
			p.m.Restore.Backup, percent)
	}
}

// isRestored reports whether a majority of each partition's replicas has been restored, and all with identical
// contents. If not, it adds a Blocked entry.
func (p *planner) isRestored() bool {
	hash, replicas := map[uint32]string{}, map[uint32]int{}
	for _, n := range p.sortedNodes() {
		if n.status.Restore == nil || n.status.Restore.ClusterID != p.m.ClusterID {
			continue
		}
		for _, c := range n.status.Restore.Replicas {
			if replicas[c.Partition]++; replicas[c.Partition] > 1 && hash[c.Partition] != c.Hash {
				p.block(ReasonCopiesDiffer, "the replica of partition %d restored on %s differs from the other replicas, so the cluster "+
					"will not serve requests: %s; the backup is unchanged", c.Partition, n.slot.Name, cluster.StartOver)
				return false
			}
			hash[c.Partition] = c.Hash
		}
	}
	for partition, initial := range p.m.Initial {
		if len(initial) > 0 && replicas[uint32(partition)] <= len(initial)/2 {
			p.block(ReasonDataLost, "a volume was lost while restoring backup %s, and too few replicas of partition %d remain: %s; "+
				"the backup is unchanged", p.m.Restore.Backup, partition, cluster.StartOver)
			return false
		}
	}
	return true
}

// finishRestore marks a completed restore as finished, which lets the nodes serve requests.
func (p *planner) finishRestore(next *cluster.Map) {
	if next.Restore == nil || next.Restore.Finished || !p.isRestored() {
		return
	}
	next.Restore.Finished = true
	p.event("RestoreFinished", "all nodes have restored backup %s and accept requests", next.Restore.Backup)
}

func restoreFinished(m *cluster.Map) bool { return m.Restore == nil || m.Restore.Finished }
