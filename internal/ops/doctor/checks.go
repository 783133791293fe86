package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/health"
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
		report(ch.commands.Advice(health.ReconciliationPaused), "spec.paused is set: changes are not applied, and lost replicas are not rebuilt")
	}
}

// checkStopped reports a cluster that has stopped on request, and returns whether it has.
func (ch *checker) checkStopped() bool {
	if !ch.o.Stopped || slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return n.Up() }) {
		return false
	}
	start := ch.commands.Advice(health.Stopped)
	deleted := ch.o.BlockedBy(health.ClaimsDeleted)
	if deleted != nil {
		ch.problem(start, "%s", deleted.Line())
	} else {
		ch.note(start, "the cluster is stopped: no nodes are running, and the data is kept on the volumes")
	}
	return true
}

// checkCoordinator reports an unreadable record, and moves in progress.
func (ch *checker) checkCoordinator() {
	if ch.o.RecordErr != nil { // without the reason, because the operator's report says what the rebuild waits for
		ch.problem(ch.commands.Advice(health.RecordUnreadable), "the cluster record cannot be read: %v", ch.o.RecordErr)
	}
	if ch.isRebalancing() {
		ch.note("", "rebalancing: %d of %d replicas moved", ch.o.Progress.MovesDone, ch.o.Progress.MovesTotal)
	}
}

// checkNodes reports nodes that are down or not ready.
func (ch *checker) checkNodes() {
	for i := range ch.o.Nodes {
		n := &ch.o.Nodes[i]
		switch {
		case n.PodUID == "" && ch.o.Object != "" && ch.o.Stale != "": // no operator to create its pod
		case n.Abandoned:
			ch.add(health.Problemf(health.VolumeAbandoned, "node %s needs an empty volume: %s", n.Name, cluster.AbandonedVolume),
				ch.abandonedAdvice(n.Name))
		case !n.Up():
			ch.add(health.Problemf(health.NodesDown, "node %s is down: %v", n.Name, n.Err), ch.downNodeAdvice(n))
		case n.NotReady != "":
			ch.problem("if this persists, check the partitions listed below and the node's log", "node %s is not ready: %s", n.Name, n.NotReady)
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
	case n.Volume != nil && n.Volume.MachineDeleted:
		return "the operator replaces that volume after a minute, if every partition has a quorum; to do it now: PROGRAM emptymachine " +
			n.Volume.Machine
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

// electionAdvice is the advice for leaderless partitions whose nodes are all up.
const electionAdvice = "a leader election takes about a second and a half, so check again; if the problem persists, check the network " +
	"between the nodes"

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
		if ch.o.BlockedBy(health.DataLost) != nil {
			advice = "" // the nodes are back, but empty
		} else if len(down) > 0 {
			advice = "bring back " + joinNames(slices.Sorted(maps.Keys(down))) + ", or enough of them to give each partition a quorum. " +
				"If they are gone for good: " + ch.waysOut()
		}
		ch.add(health.Problemf(health.PartitionsUnavailable, "%s unavailable for reads and writes, because a majority of replicas is down: %s",
			units.Plural(len(lost), "partition"), namePartitions(lost)), advice)
	}
	if len(leaderless) > 0 {
		ch.add(health.Problemf(health.PartitionsUnavailable, "%s without a leader, although a majority of replicas is up: %s",
			units.Plural(len(leaderless), "partition"), namePartitions(leaderless)), electionAdvice)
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
		ch.add(health.Problemf(health.CopiesMissing, "only one healthy replica is left for %s", namePartitions(last)),
			"keep the node with that replica running, and bring back the others")
	}
	if len(few) > 0 {
		advice := ch.commands.Advice(health.CopiesMissing)
		if ch.isRebalancing() {
			advice = "wait for the missing replicas to be rebuilt"
		}
		ch.add(health.Problemf(health.CopiesMissing, "fewer than %d healthy replicas for %s", wanted, namePartitions(few)), advice)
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

// checkCapacity reports nodes that are close to a limit. health.Check reports those that have reached one.
func (ch *checker) checkCapacity() {
	for _, n := range ch.o.Nodes {
		s := n.Status
		if s == nil {
			continue
		}
		if s.HasEvictionPolicy && s.MemoryLimit == 0 {
			ch.note("set a memory limit; see ringkv's docs/operate/size.md#memory", "%s has an eviction policy but no memory limit, so it "+
				"never evicts keys", n.Name)
		}
		free := fmt.Sprintf("%s of %s free", units.Bytes(s.DiskFree), units.Bytes(s.DiskTotal))
		data := fmt.Sprintf("%s of data, and has snapshot space for %s", units.Bytes(s.DiskData), units.Bytes(s.DiskDataLimit))
		diskFull := slices.ContainsFunc(s.Problems, cluster.IsDiskFull)
		// A node that cannot spill fills its memory too, but what it needs is disk space.
		cannotSpill := s.HasTiering() && s.Tier.Full
		switch {
		case cannotSpill && (diskFull || s.MemoryFull()):
			continue
		case diskFull:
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
		used := float64(s.MemoryRetained()) / float64(s.MemoryLimit)
		if s.MemoryLimit > 0 && used > 1-lowMemoryFraction && !s.MemoryFull() {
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
			ch.addWithAdvice(health.Problemf(health.ForeignData, "node %s belongs to another cluster: %s", n.Name, s.ClusterID))
		case s.Revision > m.Revision:
			ch.problem(ch.commands.Advice(health.RecordUnreadable),
				"node %s has map revision %d, but the cluster record has only revision %d", n.Name, s.Revision, m.Revision)
		case s.Revision < m.Revision:
			ch.note("", "node %s has map revision %d and has not received revision %d yet", n.Name, s.Revision, m.Revision)
		}
	}
	for _, member := range m.Members {
		if member.State == cluster.MemberLost && !m.IsAbandoned(member.ID) {
			ch.addWithAdvice(health.Problemf(health.VolumeLost, "the volume of node %s (%s) is lost", member.Name, member.ID.Short()))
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

// checkCutOff reports unreachable nodes if the fault is probably in this program's own connections: their pods are ready, and
// without them the cluster would have an outage that the operator does not see. It returns whether that is so.
func (ch *checker) checkCutOff() bool {
	if ch.o.Object == "" || !ch.o.Available || ch.o.Stale != "" {
		return false
	}
	down := slices.DeleteFunc(slices.Clone(ch.o.Nodes), func(n target.Node) bool { return n.Up() })
	if 2*len(down) <= len(ch.o.Nodes) || slices.ContainsFunc(down, func(n target.Node) bool { return n.PodUID == "" || n.NotReady != "" }) {
		return false
	}
	ch.problem("try again; if it persists, check that this works: KUBECTL port-forward "+down[0].Name+" 7000",
		"cannot reach %d of %d nodes from here, although the operator reports the cluster as available: %v",
		len(down), len(ch.o.Nodes), down[0].Err)
	return true
}
