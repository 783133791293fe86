package coordinator

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// A cluster that begins with a backup is made as any other (see create), but for this:
//
//	no map          all nodes know how to restore and have the room    first map, with Restore
//	map             nodes load for minutes, and confirm it afterwards   nobody serves
//	all confirmed   all copies of a partition begin with the same       Restore.Finished: all serve
//
// What is in the first map stays, also in one that takes its place: neither a change of the wish
// nor a lost node makes the cluster begin with nothing.

// beginning returns what the first map says of a backup.
func (p *planner) beginning() *cluster.Restore {
	from := p.spec.Restore
	if p.m != nil {
		from = p.m.Restore
	}
	if from == nil {
		return nil
	}
	r := *from
	r.Finished = false
	for _, n := range p.nodes {
		r.OwnUsers = r.OwnUsers || n.seat.Wanted && n.status.RequiresLogin
	}
	return &r
}

// canRestore tells whether a cluster can begin by a first map, and if not, says why: a backup needs
// room, and nodes that know how to restore it.
func (p *planner) canRestore(m *cluster.Map) bool {
	if m.Restore == nil {
		return true
	}
	copies := map[cluster.NodeID]uint64{}
	for _, initial := range m.Initial {
		for _, r := range initial {
			copies[r.Node]++
		}
	}
	can := true
	for _, member := range m.Members {
		n := p.nodes[member.ID]
		share := restoredBytes(m.Restore) * copies[member.ID] / uint64(m.Partitions)
		if n.status.BackupFormat == 0 {
			p.blockOldBuild(n)
			can = false
		} else if problem := roomFor(n.status, share); problem != "" && can {
			p.block(ReasonNotEnoughRoom, "the backup has %s of data, and %s would get %s of it: %s; %s", units.Bytes(restoredBytes(m.Restore)), member.Name, units.Bytes(share), problem, enough(m, n.status))
			can = false
		}
	}
	return can
}

func (p *planner) blockOldBuild(n *node) {
	p.block(ReasonBuildTooOld, "%s runs kvnode %s, which cannot restore backups: upgrade it", n.seat.Name, n.status.Version)
}

// restoredBytes is about what a copy of everything takes: beside keys and values, each key has
// its place in an index.
func restoredBytes(r *cluster.Restore) uint64 { return r.Bytes + 16*r.Keys }

// enough says how many nodes like one would do.
func enough(m *cluster.Map, like *cluster.NodeStatus) string {
	room := uint64(0) // that roomFor lets a node take
	if like.MemoryLimit > 0 {
		room = like.MemoryLimit / 10 * 9
	}
	if disk := like.DiskFree / 2; like.DiskTotal > 0 && (room == 0 || disk < room) {
		room = disk
	}
	partitions := uint64(m.Partitions)
	copies := room * partitions / restoredBytes(m.Restore) // that one can take
	if copies == 0 {
		return "give the nodes more capacity"
	}
	return fmt.Sprintf("use %d nodes of this size, or give the nodes more capacity",
		(partitions*uint64(m.ReplicationFactor)+copies-1)/copies)
}

// isLoading tells whether a node is at work on the restore of the first map.
func (p *planner) isLoading(n *node) bool {
	return n.status.Revision == 0 && n.status.Restore != nil && n.status.Restore.ClusterID == p.m.ClusterID
}

// reportRestore says how far the nodes are that have not confirmed the first map.
func (p *planner) reportRestore(waiting []string) {
	var done, total uint64
	var silent []string
	for _, seat := range waiting {
		n := p.bySeat[seat]
		if n == nil || !p.isLoading(n) {
			silent = append(silent, seat)
			continue
		}
		r := n.status.Restore
		done, total = done+r.Done, total+r.Total
		if r.Problem != nil {
			p.block(Reason(r.Problem.Reason), "%s cannot restore: %s", seat, r.Problem.Message)
		}
	}
	if len(silent) > 0 {
		p.block(ReasonWaitingForNodes, "distributing the initial cluster map; waiting for %s", list(silent))
	}
	if total > 0 {
		p.block(ReasonRestoring, "restoring backup %s: %d%% done; the nodes accept requests once the restore is complete",
			p.m.Restore.Backup, min(99, 100*done/total))
	}
}

// isRestored tells whether the copies that the nodes begin with are enough, and the same on all of
// them, and if not, says so.
func (p *planner) isRestored() bool {
	hash, copies := map[uint32]string{}, map[uint32]int{}
	for _, n := range p.sortedNodes() {
		if n.status.Restore == nil || n.status.Restore.ClusterID != p.m.ClusterID {
			continue
		}
		for _, c := range n.status.Restore.Copies {
			if copies[c.Partition]++; copies[c.Partition] > 1 && hash[c.Partition] != c.Hash {
				p.block(ReasonCopiesDiffer, "the replica of partition %d restored on %s differs from the other replicas, so the cluster "+
					"will not serve requests: delete and recreate the cluster; the backup is unchanged", c.Partition, n.seat.Name)
				return false
			}
			hash[c.Partition] = c.Hash
		}
	}
	for partition, initial := range p.m.Initial {
		if copies[uint32(partition)] <= len(initial)/2 {
			p.block(ReasonDataLost, "a volume was lost while restoring backup %s, and too few replicas of partition %d remain: delete "+
				"and recreate the cluster; the backup is unchanged", p.m.Restore.Backup, partition)
			return false
		}
	}
	return true
}

// finishRestore lets the nodes serve what they have restored.
func (p *planner) finishRestore(next *cluster.Map) {
	if next.Restore == nil || next.Restore.Finished || !p.isRestored() {
		return
	}
	next.Restore.Finished = true
	p.event("RestoreFinished", "all nodes have restored backup %s and accept requests", next.Restore.Backup)
}

func isFinished(m *cluster.Map) bool { return m.Restore == nil || m.Restore.Finished }
