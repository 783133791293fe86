package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// checkOperator reports an operator that is not reconciling the cluster.
func (ch *checker) checkOperator() {
	if ch.o.Stale != "" {
		ch.problem(ch.o.Remedy, "%s: changes are not applied, lost replicas are not rebuilt and nodes are not restarted until this is fixed",
			ch.o.Stale)
	}
	if ch.o.Paused {
		report := ch.note
		if ch.o.DegradedReason("") != "" && !ch.o.Stopped {
			report = ch.problem
		}
		report(ch.adviceFor("ReconciliationPaused"), "spec.paused is set: changes are not applied, and lost replicas are not rebuilt")
	}
}

// checkCoordinator reports the coordinator's own faults, and whether its status is current.
func (ch *checker) checkCoordinator() {
	ch.checkOperator()
	if ch.o.RecordErr != nil {
		ch.problem(ch.recordAdvice(), "the cluster record cannot be read: %v", ch.o.RecordErr)
	}
	for _, b := range ch.o.Blocked {
		for _, fault := range splitFaults(b) {
			switch reason, _, _ := strings.Cut(fault, ": "); {
			case slices.Contains(transientReasons, reason):
				ch.note("", "%s", fault)
			case !ch.isCoveredByOtherCheck(fault):
				ch.problem(ch.adviceFor(fault), "%s", fault)
			}
		}
	}
	if ch.isRebalancing() {
		ch.note("", "rebalancing: %d of %d replicas moved", ch.o.Progress.MovesDone, ch.o.Progress.MovesTotal)
	}
}

// transientReasons resolve on their own unless another fault is present.
var transientReasons = []string{"Starting", "Restoring", "NotObserved", "Deleting"}

// isCoveredByOtherCheck reports whether another check detects the given fault directly and describes it in more detail.
func (ch *checker) isCoveredByOtherCheck(what string) bool {
	node := func(is func(*target.Node) bool) bool {
		return slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return is(&n) })
	}
	switch reason, _, _ := strings.Cut(what, ": "); reason {
	case "NodesDown", "CopiesMissing":
		return node(func(n *target.Node) bool { return !n.Up() })
	case "PartitionsUnavailable", "Unavailable":
		return slices.ContainsFunc(ch.partitions, func(p target.Partition) bool { return p.Leader == nil })
	case "WritesRejected", "KeysFillMemory", "NothingToEvict":
		return node(func(n *target.Node) bool { return n.Status != nil && n.Status.MemoryFull() })
	case "Superseded":
		return ch.o.Standby() != nil && ch.o.Standby().Role == cluster.Superseded
	case "VolumeAbandoned", "WaitingForNodes":
		return node(func(n *target.Node) bool { return n.Abandoned })
	case "NodesDisconnected":
		return len(ch.brokenLinks()) > 0
	case "NodeProblems":
		return node(func(n *target.Node) bool { return n.Status != nil && len(n.Status.Problems) > 0 })
	}
	return false
}

// checkNodes reports nodes that are down, not ready, or report problems themselves.
func (ch *checker) checkNodes() {
	for i := range ch.o.Nodes {
		n := &ch.o.Nodes[i]
		switch {
		case n.PodUID == "" && ch.o.Object != "" && ch.o.Stale != "":
			continue // no operator to create its pod
		case n.Abandoned:
			ch.problem(ch.abandonedAdvice(n.Name), "node %s needs an empty volume: %s", n.Name, cluster.AbandonedVolume)
			continue
		case !n.Up():
			ch.problem(ch.downNodeAdvice(n), "node %s is down: %v", n.Name, n.Err)
		case n.NotReady != "":
			ch.problem("if this persists, check the partitions listed below and the node's log", "node %s is not ready: %s", n.Name, n.NotReady)
		}
		if n.Status == nil {
			continue
		}
		for _, p := range n.Status.Problems {
			if !strings.HasPrefix(p, cluster.DiskFullPrefix) { // reported by checkCapacity
				ch.problem("", "node %s: %s", n.Name, p)
			}
		}
	}
}

// downNodeAdvice returns the advice for a node that is down.
func (ch *checker) downNodeAdvice(n *target.Node) string {
	switch {
	case ch.o.Object == "":
		if n.LastExit != "" {
			return fmt.Sprintf("its process exited (%s): check its log and restart it with its volume", n.LastExit)
		}
		return "check its log and restart it with its volume"
	case n.MachineDown && n.Volume != nil && n.Volume.Machine == n.Machine:
		return fmt.Sprintf("its machine %s is not ready; if that machine is not coming back: PROGRAM emptymachine %[1]s", n.Machine)
	case n.MachineDown:
		return fmt.Sprintf("its machine %s is not ready; if that machine is shut down: %s", n.Machine, target.OutOfServiceCommand(n.Machine))
	case n.Volume != nil && n.Volume.Cordoned:
		return fmt.Sprintf("kubectl uncordon %s; if that machine is not coming back: PROGRAM emptymachine %[1]s", n.Volume.Machine)
	case n.Volume != nil && n.Volume.Unbound:
		return "KUBECTL describe pvc " + n.Volume.Claim
	case n.PodUID == "":
		return "find out why Kubernetes is not creating the pod: KUBECTL get events --sort-by=.lastTimestamp"
	case n.PodChanging && n.LastExit == "":
		return "wait: its pod is stopping or has just been created; for details: KUBECTL describe pod " + n.Name
	case n.LastExit != "":
		return fmt.Sprintf("its process exited (%s): KUBECTL logs %s --previous; if its volume is lost or damaged: PROGRAM replacevolume %[2]s",
			n.LastExit, n.Name)
	}
	return fmt.Sprintf("KUBECTL describe pod %s; if its volume is lost: PROGRAM replacevolume %[1]s", n.Name)
}

// checkBlockedDrains reports cordoned machines that hold several of the cluster's local volumes. Draining such a
// machine never finishes: the first evicted pod cannot be scheduled elsewhere, and while it is down the disruption
// budget blocks the next eviction.
func (ch *checker) checkBlockedDrains() {
	on := map[string][]string{}
	waits := map[string]bool{}
	for i := range ch.o.Nodes {
		if n := &ch.o.Nodes[i]; n.Volume != nil && n.Volume.Cordoned {
			on[n.Volume.Machine] = append(on[n.Volume.Machine], fmt.Sprintf("%s (%s)", n.Name, n.Volume.Claim))
			waits[n.Volume.Machine] = waits[n.Volume.Machine] || !n.Up()
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(on)) {
		if len(on[machine]) > 1 && waits[machine] {
			ch.problem("PROGRAM emptymachine "+machine, "machine %s cannot be drained: the volumes of %s are local to it, and only one node may "+
				"be down at a time", machine, joinNames(on[machine]))
		}
	}
}

// checkLeaders reports partitions without a leader, which can be neither read nor written.
func (ch *checker) checkLeaders() {
	if ch.o.ClusterID() == "" {
		return // a new cluster has no leaders yet
	}
	var lost, leaderless []string
	down := map[string]bool{}
	for _, p := range ch.partitions {
		switch {
		case p.Leader != nil:
		case p.HasQuorum():
			leaderless = append(leaderless, strconv.Itoa(int(p.ID)))
		default:
			lost = append(lost, strconv.Itoa(int(p.ID)))
			for _, c := range p.Replicas {
				if !c.Responding {
					down[c.Node] = true
				}
			}
		}
	}
	if len(lost) > 0 {
		advice := "wait until the nodes have started; if one reports a missing file, put that back and restart the node"
		if ch.blockedBy("DataLost") != "" {
			advice = "" // the nodes are back, but empty
		} else if len(down) > 0 {
			advice = "bring back " + joinNames(slices.Sorted(maps.Keys(down))) + ", or enough of them to give each partition a quorum. " +
				"If they are gone for good: " + ch.waysOut()
		}
		ch.problem(advice, "%s unavailable for reads and writes, because a majority of replicas is down: %s",
			units.Plural(len(lost), "partition"), namePartitions(lost))
	}
	if len(leaderless) > 0 {
		ch.problem(electionAdvice, "%s without a leader, although a majority of replicas is up: %s", units.Plural(len(leaderless), "partition"),
			namePartitions(leaderless))
	}
}

// checkReplication reports under-replicated partitions.
func (ch *checker) checkReplication() {
	wanted := min(ch.o.ReplicationFactor(), len(ch.o.Nodes))
	var few, last []string
	for _, p := range ch.partitions {
		switch good := p.HealthyReplicas(); {
		case p.Leader == nil || good >= wanted:
		case good == 1:
			last = append(last, strconv.Itoa(int(p.ID)))
		default:
			few = append(few, strconv.Itoa(int(p.ID)))
		}
	}
	if len(last) > 0 {
		ch.problem("keep the node with that replica running, and bring back the others", "only one healthy replica is left for %s",
			namePartitions(last))
	}
	if len(few) > 0 {
		advice := "bring back the nodes that are down"
		if ch.isRebalancing() {
			advice = "wait for the missing replicas to be rebuilt"
		}
		ch.problem(advice, "fewer than %d healthy replicas for %s", wanted, namePartitions(few))
	}
}

// checkCorruption reports quarantined replicas.
func (ch *checker) checkCorruption() {
	for _, p := range ch.partitions {
		for _, c := range p.Replicas {
			if c.QuarantineReason != "" {
				ch.problem("the replica is rebuilt automatically; check the node's disk (for details, stop the node and run kvctl wal verify on "+
					"its volume)",
					"the replica of partition %d on %s is damaged: %s", p.ID, c.Node, c.QuarantineReason)
			}
		}
	}
}

// Thresholds for the free fraction of a node's disk and memory.
const (
	criticalDiskFraction = 0.10
	lowDiskFraction      = 0.15 // early warning; matches the alert RingkvVolumeFilling
	lowMemoryFraction    = 0.15
)

// The manual recommends a volume of volumeFactor times the data, and at least minVolume.
const (
	volumeFactor = 3
	minVolume    = 1 << 30
)

// isDiskBelow reports whether less than a fraction of a node's disk is free. That does not matter on a large, shared disk whose free
// space alone would be a sufficient volume.
func isDiskBelow(s *cluster.NodeStatus, fraction float64) bool {
	data := cmp.Or(s.DiskData, s.MemoryUsed) // releases before 0.3.0 do not report DiskData
	return float64(s.DiskFree) < fraction*float64(s.DiskTotal) && s.DiskFree < max(volumeFactor*data, minVolume)
}

func (ch *checker) checkCapacity() {
	for _, n := range ch.o.Nodes {
		s := n.Status
		if s == nil {
			continue
		}
		free := fmt.Sprintf("%s of %s free", units.Bytes(s.DiskFree), units.Bytes(s.DiskTotal))
		data := fmt.Sprintf("%s of data, and has snapshot space for %s", units.Bytes(s.DiskData), units.Bytes(s.DiskDataLimit))
		full := slices.IndexFunc(s.Problems, func(p string) bool { return strings.HasPrefix(p, cluster.DiskFullPrefix) })
		// A node that cannot spill fills its memory too, but what it needs is disk space.
		cannotSpill := s.HasTiering() && s.Tier.Full
		switch {
		case full >= 0:
			_, advice, _ := strings.Cut(s.Problems[full], "; ")
			advice = cmp.Or(advice, "expand its volume, add nodes, or delete other files from the volume")
			if cannotSpill {
				ch.problem(advice, "%s rejects writes because it has no space for more cold values", n.Name)
				continue
			}
			ch.problem(advice, "%s rejects writes because its disk is almost full: %s", n.Name, free)
		case isDiskBelow(s, criticalDiskFraction):
			ch.problem("expand its volume or add nodes: writes are rejected before the disk is completely full", "the disk of %s is almost full: %s",
				n.Name, free)
		case s.DiskDataLimit > 0 && float64(s.DiskData)/float64(s.DiskDataLimit) > 1-lowDiskFraction:
			ch.problem("expand its volume, add nodes or delete keys: at the limit, writes to all its partitions fail with DISKFULL",
				"the disk of %s holds %s", n.Name, data)
		case s.HasTiering() && float64(s.Tier.ColdBytes) > float64(s.Tier.FileLimit)*(1-lowDiskFraction):
			ch.problem("expand its volume, add nodes or delete keys: at the limit, writes to all its partitions fail with DISKFULL",
				"the disk of %s holds %s of cold values, and has space for %s", n.Name, units.Bytes(s.Tier.ColdBytes), units.Bytes(s.Tier.FileLimit))
			if cannotSpill {
				continue
			}
		case isDiskBelow(s, lowDiskFraction):
			ch.note("plan for a larger volume or more nodes", "the disk of %s is filling up: %s", n.Name, free)
		}
		if used := float64(s.MemoryRetained()) / float64(s.MemoryLimit); s.MemoryLimit > 0 && used > 1-lowMemoryFraction {
			ch.problem("give it more memory, delete keys, or add nodes in every zone: at the limit, writes to all its partitions fail with OOM",
				"%s uses %s of its %s memory limit", n.Name, units.Bytes(s.MemoryRetained()), units.Bytes(s.MemoryLimit))
		}
	}
}

// checkClusterMaps reports nodes whose cluster map differs from the record's, and members whose volume is lost.
func (ch *checker) checkClusterMaps() {
	if ch.o.Record == nil || ch.o.Record.Map == nil {
		return
	}
	m := ch.o.Record.Map
	for _, n := range ch.o.Nodes {
		s := n.Status
		switch {
		case s == nil:
		case s.ClusterID != "" && s.ClusterID != m.ClusterID:
			ch.problem(foreignAdvice, "node %s belongs to another cluster: %s", n.Name, s.ClusterID)
		case s.Revision > m.Revision:
			ch.problem(ch.recordAdvice(),
				"node %s has map revision %d, but the cluster record has only revision %d", n.Name, s.Revision, m.Revision)
		case s.Revision < m.Revision:
			ch.note("", "node %s has map revision %d and has not received revision %d yet", n.Name, s.Revision, m.Revision)
		}
	}
	for _, member := range m.Members {
		if member.State == cluster.MemberLost && !m.IsAbandoned(member.ID) {
			ch.problem("find out why; its replicas are rebuilt automatically from the other nodes", "the volume of node %s (%s) is lost",
				member.Name,
				member.ID.Short())
		}
	}
}

// restartThreshold is the restart count that one upgrade and one crash no longer explain.
const restartThreshold = 3

func (ch *checker) checkRestarts() {
	for _, n := range ch.o.Nodes {
		if n.Restarts >= restartThreshold {
			ch.note("check its log for the cause", "node %s has restarted %d times; last exit: %s", n.Name, n.Restarts, n.LastExit)
		}
	}
}

// maxHealthyLag is the largest lag, in log entries, expected of a healthy follower.
const maxHealthyLag = 10_000

func (ch *checker) checkLag() {
	worst := map[string]int64{}
	for _, p := range ch.partitions {
		for _, c := range p.Replicas {
			if c.Responding && c.Lag > maxHealthyLag {
				worst[c.Node] = max(worst[c.Node], c.Lag)
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(worst)) {
		ch.problem("check its disk (ringkv_log_sync_seconds_max) and its network", "replicas on %s lag by up to %s log entries", node,
			units.Count(worst[node]))
	}
}

// checkReplicationFactor reports replication factors too low to tolerate a node failure.
func (ch *checker) checkReplicationFactor() {
	switch ch.o.ReplicationFactor() {
	case 1:
		ch.note(ch.replicationAdvice(), "the replication factor is 1: losing a node's volume loses its data")
	case 2:
		ch.note(ch.replicationAdvice(), "the replication factor is 2: writes need both replicas and block while either node is down")
	}
}

// replicationAdvice explains how to reach three replicas, each on a different node.
func (ch *checker) replicationAdvice() string {
	if missing := 3 - len(ch.o.Nodes); missing > 0 {
		return fmt.Sprintf("add %s first, each with PROGRAM addnode; then PROGRAM setreplica 3", units.Plural(missing, "node"))
	}
	return "PROGRAM setreplica 3"
}

func (ch *checker) checkVersions() {
	versions := map[string]bool{}
	for _, n := range ch.o.Nodes {
		if n.Status != nil {
			versions[n.Status.Version] = true
		}
	}
	if len(versions) > 1 {
		ch.note("finish the upgrade", "nodes run different versions: %s", joinNames(slices.Sorted(maps.Keys(versions))))
	}
}

// checkFormat reports an upgrade that is waiting to be finalized.
func (ch *checker) checkFormat() {
	if ch.o.Record == nil || ch.o.Record.Map == nil {
		return
	}
	format := ch.o.Record.Map.Format()
	switch {
	case slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return n.Status == nil || n.Status.BatchFormat <= format }):
	case slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return n.Status.WaitsForStandbyUpgrade(format) }):
		ch.note("upgrade the standby, and finalize its upgrade",
			"the cluster still writes log format %d, because its standby could not follow a newer one", format)
	case ch.o.Desired.HoldFormat:
		ch.note("when you no longer need to roll back: PROGRAM upgrade finalize",
			"the upgrade is not finalized: the cluster still writes log format %d, and rejects commands that need a newer one", format)
	}
}

// cutOffNodes returns the unreachable nodes if the fault is probably in this program's own connections: their pods are ready, and
// without them the cluster would have an outage that the operator does not see.
func (ch *checker) cutOffNodes() (down []target.Node) {
	if ch.o.Object == "" || !ch.o.Available || ch.o.Stale != "" {
		return nil
	}
	down = slices.DeleteFunc(slices.Clone(ch.o.Nodes), func(n target.Node) bool { return n.Up() })
	if 2*len(down) <= len(ch.o.Nodes) || slices.ContainsFunc(down, func(n target.Node) bool { return n.PodUID == "" || n.NotReady != "" }) {
		return nil
	}
	return down
}
