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
func (e *checker) checkOperator() {
	if e.o.Stale != "" {
		e.problem(e.o.Remedy, "%s: changes are not applied, lost replicas are not rebuilt and nodes are not restarted until this is fixed", e.o.Stale)
	}
}

// checkCoordinator reports the coordinator's own faults, and whether its status is current.
func (e *checker) checkCoordinator() {
	e.checkOperator()
	if e.o.RecordErr != nil {
		e.problem("restore the cluster record: no changes are made without it", "the cluster record cannot be read: %v", e.o.RecordErr)
	}
	for _, b := range e.o.Blocked {
		for _, fault := range splitFaults(b) {
			switch reason, _, _ := strings.Cut(fault, ": "); {
			case slices.Contains(transientReasons, reason):
				e.note("", "%s", fault)
			case !e.isCoveredByOtherCheck(fault):
				e.problem(e.adviceFor(fault), "%s", fault)
			}
		}
	}
	if e.isRebalancing() {
		e.note("", "rebalancing: %d of %d replicas moved", e.o.Progress.MovesDone, e.o.Progress.MovesTotal)
	}
}

// transientReasons resolve on their own unless another fault is present.
var transientReasons = []string{"Starting", "Restoring", "NotObserved", "Deleting"}

// isCoveredByOtherCheck reports whether another check detects the given fault directly and describes it in more detail.
func (e *checker) isCoveredByOtherCheck(what string) bool {
	node := func(is func(*target.Node) bool) bool {
		return slices.ContainsFunc(e.o.Nodes, func(n target.Node) bool { return is(&n) })
	}
	switch reason, _, _ := strings.Cut(what, ": "); reason {
	case "NodesDown", "CopiesMissing":
		return node(func(n *target.Node) bool { return !n.Up() })
	case "PartitionsUnavailable", "Unavailable":
		return slices.ContainsFunc(e.partitions, func(p target.Partition) bool { return p.Leader == nil })
	case "NodeProblems":
		return node(func(n *target.Node) bool { return n.Status != nil && len(n.Status.Problems) > 0 })
	}
	return false
}

// checkNodes reports nodes that are down, not ready, or report problems themselves.
func (e *checker) checkNodes() {
	for i := range e.o.Nodes {
		n := &e.o.Nodes[i]
		switch {
		case n.PodUID == "" && e.o.Object != "" && e.o.Stale != "":
			continue // no operator to create its pod
		case !n.Up():
			e.problem(e.downNodeAdvice(n), "node %s is down: %v", n.Name, n.Err)
		case n.NotReady != "":
			e.problem("if this persists, check the partitions listed below and the node's log", "node %s is not ready: %s", n.Name, n.NotReady)
		}
		if n.Status == nil {
			continue
		}
		for _, p := range n.Status.Problems {
			if !strings.HasPrefix(p, cluster.DiskFullPrefix) { // reported by checkCapacity
				e.problem("", "node %s: %s", n.Name, p)
			}
		}
	}
}

// downNodeAdvice returns the advice for a node that is down.
func (e *checker) downNodeAdvice(n *target.Node) string {
	switch {
	case e.o.Object == "":
		if n.LastExit != "" {
			return fmt.Sprintf("its process exited (%s): check its log and restart it with its volume", n.LastExit)
		}
		return "check its log and restart it with its volume"
	case n.Volume != nil && n.Volume.Cordoned:
		return fmt.Sprintf("kubectl uncordon %s; if that machine is not coming back: PROGRAM emptymachine %[1]s", n.Volume.Machine)
	case n.Volume != nil && n.Volume.Unbound:
		return "KUBECTL describe pvc " + n.Volume.Claim
	case n.PodUID == "":
		return "find out why Kubernetes is not creating the pod: KUBECTL get events --sort-by=.lastTimestamp"
	case n.LastExit != "":
		return fmt.Sprintf("its process exited (%s): KUBECTL logs %s --previous; if its volume is lost or damaged: PROGRAM replacevolume %[2]s", n.LastExit, n.Name)
	}
	return fmt.Sprintf("KUBECTL describe pod %s; if its volume is lost: PROGRAM replacevolume %[1]s", n.Name)
}

// checkBlockedDrains reports cordoned machines that hold several of the cluster's local volumes. Draining such a
// machine never finishes: the first evicted pod cannot be scheduled elsewhere, and while it is down the disruption
// budget blocks the next eviction.
func (e *checker) checkBlockedDrains() {
	on := map[string][]string{}
	waits := map[string]bool{}
	for i := range e.o.Nodes {
		if n := &e.o.Nodes[i]; n.Volume != nil && n.Volume.Cordoned {
			on[n.Volume.Machine] = append(on[n.Volume.Machine], fmt.Sprintf("%s (%s)", n.Name, n.Volume.Claim))
			waits[n.Volume.Machine] = waits[n.Volume.Machine] || !n.Up()
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(on)) {
		if len(on[machine]) > 1 && waits[machine] {
			e.problem("PROGRAM emptymachine "+machine, "machine %s cannot be drained: the volumes of %s are local to it, and only one node may be down at a time", machine, joinNames(on[machine]))
		}
	}
}

// checkLeaders reports partitions without a leader, which can be neither read nor written.
func (e *checker) checkLeaders() {
	if e.o.ClusterID() == "" {
		return // a new cluster has no leaders yet
	}
	var lost, leaderless []string
	down := map[string]bool{}
	for _, p := range e.partitions {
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
		advice := "wait until the nodes have started"
		if len(down) > 0 {
			advice = "bring back " + joinNames(slices.Sorted(maps.Keys(down))) + ", or enough of them to give each partition a quorum"
		}
		e.problem(advice, "%s unavailable for reads and writes, because a majority of replicas is down: %s", units.Plural(len(lost), "partition"), joinNames(lost))
	}
	if len(leaderless) > 0 {
		e.problem(electionAdvice, "%s without a leader, although a majority of replicas is up: %s", units.Plural(len(leaderless), "partition"), joinNames(leaderless))
	}
}

// checkReplication reports under-replicated partitions.
func (e *checker) checkReplication() {
	wanted := min(e.o.ReplicationFactor(), len(e.o.Nodes))
	var few, last []string
	for _, p := range e.partitions {
		switch good := p.HealthyReplicas(); {
		case p.Leader == nil || good >= wanted:
		case good == 1:
			last = append(last, strconv.Itoa(int(p.ID)))
		default:
			few = append(few, strconv.Itoa(int(p.ID)))
		}
	}
	if len(last) > 0 {
		e.problem("keep the node with that replica running, and bring back the others", "only one healthy replica is left for %s: %s", units.Plural(len(last), "partition"), joinNames(last))
	}
	if len(few) > 0 {
		advice := "bring back the nodes that are down"
		if e.isRebalancing() {
			advice = "wait for the missing replicas to be rebuilt"
		}
		e.problem(advice, "fewer than %d healthy replicas for %s: %s", wanted, units.Plural(len(few), "partition"), joinNames(few))
	}
}

// checkCorruption reports quarantined replicas.
func (e *checker) checkCorruption() {
	for _, p := range e.partitions {
		for _, c := range p.Replicas {
			if c.QuarantineReason != "" {
				e.problem("the replica is rebuilt automatically; check the node's disk (for details, stop the node and run kvctl wal verify on its volume)",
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

func (e *checker) checkCapacity() {
	for _, n := range e.o.Nodes {
		s := n.Status
		if s == nil {
			continue
		}
		free := fmt.Sprintf("%s of %s free", units.Bytes(s.DiskFree), units.Bytes(s.DiskTotal))
		data := fmt.Sprintf("%s of data, and has snapshot space for %s", units.Bytes(s.DiskData), units.Bytes(s.DiskDataLimit))
		full := slices.IndexFunc(s.Problems, func(p string) bool { return strings.HasPrefix(p, cluster.DiskFullPrefix) })
		switch {
		case full >= 0:
			_, advice, _ := strings.Cut(s.Problems[full], "; ")
			e.problem(cmp.Or(advice, "expand its volume, add nodes, or delete other files from the volume"),
				"%s rejects writes because its disk is almost full: %s", n.Name, free)
		case s.DiskTotal > 0 && float64(s.DiskFree)/float64(s.DiskTotal) < criticalDiskFraction:
			e.problem("expand its volume or add nodes: writes are rejected before the disk is completely full", "the disk of %s is almost full: %s", n.Name, free)
		case s.DiskDataLimit > 0 && float64(s.DiskData)/float64(s.DiskDataLimit) > 1-lowDiskFraction:
			e.problem("expand its volume, add nodes or delete keys: at the limit, writes to all its partitions fail with DISKFULL",
				"the disk of %s holds %s", n.Name, data)
		case s.DiskTotal > 0 && float64(s.DiskFree)/float64(s.DiskTotal) < lowDiskFraction:
			e.note("plan for a larger volume or more nodes", "the disk of %s is filling up: %s", n.Name, free)
		}
		if used := float64(s.MemoryUsed) / float64(s.MemoryLimit); s.MemoryLimit > 0 && used > 1-lowMemoryFraction {
			e.problem("give it more memory, delete keys, or add nodes in every zone: at the limit, writes to all its partitions fail with OOM",
				"%s uses %s of its %s memory limit", n.Name, units.Bytes(s.MemoryUsed), units.Bytes(s.MemoryLimit))
		}
	}
}

// checkClusterMaps reports nodes whose cluster map differs from the record's, and members whose volume is lost.
func (e *checker) checkClusterMaps() {
	if e.o.Record == nil || e.o.Record.Map == nil {
		return
	}
	m := e.o.Record.Map
	for _, n := range e.o.Nodes {
		s := n.Status
		switch {
		case s == nil:
		case s.ClusterID != "" && s.ClusterID != m.ClusterID:
			e.problem("give it an empty volume, or remove it", "node %s belongs to another cluster: %s", n.Name, s.ClusterID)
		case s.Revision > m.Revision:
			e.problem("restore the latest cluster record: no changes are made while it is stale",
				"node %s has map revision %d, but the cluster record has only revision %d", n.Name, s.Revision, m.Revision)
		case s.Revision < m.Revision:
			e.note("", "node %s has map revision %d and has not received revision %d yet", n.Name, s.Revision, m.Revision)
		}
	}
	for _, member := range m.Members {
		if member.State == cluster.MemberLost {
			e.problem("find out why; its replicas are rebuilt automatically from the other nodes", "the volume of node %s (%s) is lost", member.Name, member.ID.Short())
		}
	}
}

// restartThreshold is the restart count that one upgrade and one crash no longer explain.
const restartThreshold = 3

func (e *checker) checkRestarts() {
	for _, n := range e.o.Nodes {
		if n.Restarts >= restartThreshold {
			e.note("check its log for the cause", "node %s has restarted %d times; last exit: %s", n.Name, n.Restarts, n.LastExit)
		}
	}
}

// maxHealthyLag is the largest lag, in log entries, expected of a healthy follower.
const maxHealthyLag = 10_000

func (e *checker) checkLag() {
	worst := map[string]int64{}
	for _, p := range e.partitions {
		for _, c := range p.Replicas {
			if c.Responding && c.Lag > maxHealthyLag {
				worst[c.Node] = max(worst[c.Node], c.Lag)
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(worst)) {
		e.problem("check its disk (ringkv_log_sync_seconds_max) and its network", "replicas on %s lag by up to %s log entries", node, units.Count(worst[node]))
	}
}

// checkZones reports partitions whose replicas are all in one zone.
func (e *checker) checkZones() {
	zoneOf := map[string]string{}
	zones := map[string]bool{}
	for _, n := range e.o.Nodes {
		zone := n.Zone
		if zone == "" && n.Status != nil {
			zone = n.Status.Zone
		}
		zoneOf[n.Name], zones[zone] = zone, true
	}
	if len(zones) < 2 || e.o.ReplicationFactor() < 2 {
		return
	}
	var singleZone []string
	for _, p := range e.partitions {
		in := map[string]bool{}
		for _, c := range p.Replicas {
			in[zoneOf[c.Node]] = true
		}
		if len(p.Replicas) > 1 && len(in) == 1 {
			singleZone = append(singleZone, strconv.Itoa(int(p.ID)))
		}
	}
	if len(singleZone) > 0 {
		e.note("the coordinator spreads replicas across zones automatically where the nodes allow it", "all replicas are in one zone for %s: %s", units.Plural(len(singleZone), "partition"), joinNames(singleZone))
	}
}

// checkReplicationFactor reports replication factors too low to tolerate a node failure.
func (e *checker) checkReplicationFactor() {
	switch e.o.ReplicationFactor() {
	case 1:
		e.note(e.replicationAdvice(), "the replication factor is 1: losing a node's volume loses its data")
	case 2:
		e.note(e.replicationAdvice(), "the replication factor is 2: writes need both replicas and block while either node is down")
	}
}

// replicationAdvice explains how to reach three replicas, each on a different node.
func (e *checker) replicationAdvice() string {
	if missing := 3 - len(e.o.Nodes); missing > 0 {
		return fmt.Sprintf("add %s first, each with PROGRAM addnode; then PROGRAM setreplica 3", units.Plural(missing, "node"))
	}
	return "PROGRAM setreplica 3"
}

func (e *checker) checkVersions() {
	versions := map[string]bool{}
	for _, n := range e.o.Nodes {
		if n.Status != nil {
			versions[n.Status.Version] = true
		}
	}
	if len(versions) > 1 {
		e.note("finish the upgrade", "nodes run different versions: %s", joinNames(slices.Sorted(maps.Keys(versions))))
	}
}
