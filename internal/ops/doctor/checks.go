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
		f := health.Problemf("", "%s: changes are not applied, lost replicas are not rebuilt and nodes are not restarted until this is fixed",
			ch.o.Stale)
		f.Advice = ch.o.Remedy
		ch.findings = append(ch.findings, f)
	}
	if ch.o.Paused {
		report := ch.note
		if ch.o.DegradedReason("") != "" && !ch.o.Stopped {
			report = ch.problem
		}
		report(health.ReconciliationPaused, "spec.paused is set: changes are not applied, and lost replicas are not rebuilt")
	}
}

// checkStopped reports a cluster that has stopped on request, and returns whether it has.
func (ch *checker) checkStopped() bool {
	if !ch.o.Stopped || slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return n.Up() }) {
		return false
	}
	deleted := ch.o.BlockedBy(health.ClaimsDeleted)
	if deleted != nil {
		ch.problem(health.Stopped, "%s", deleted.Line())
	} else {
		ch.note(health.Stopped, "the cluster is stopped: no nodes are running, and the data is kept on the volumes")
	}
	return true
}

// checkCoordinator reports an unreadable record, and moves in progress.
func (ch *checker) checkCoordinator() {
	if ch.o.RecordErr != nil { // without the reason, because the operator's report says what the rebuild waits for
		ch.problem(health.RecordUnreadable, "the cluster record cannot be read: %v", ch.o.RecordErr)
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
			f := health.Problemf(health.VolumeAbandoned, "node %s needs an empty volume: %s", n.Name, cluster.AbandonedVolume)
			ch.addAbout(health.Subject{Node: n.Name}, f.In(health.NodeAbandoned))
		case !n.Up():
			f := health.Problemf(health.NodesDown, "node %s is down: %v", n.Name, n.Err)
			situation, subject := ch.whyDown(n)
			if situation == health.ProcessExited {
				f.Message += "; its process exited (" + n.LastExit + ")"
			}
			ch.addAbout(subject, f.In(situation))
		case n.NotReady != "":
			ch.problem(health.NodeNotReady, "node %s is not ready: %s", n.Name, n.NotReady)
		}
	}
}

// whyDown returns the situation of a node that is down.
func (ch *checker) whyDown(n *target.Node) (situation string, subject health.Subject) {
	v := cmp.Or(n.Volume, new(target.Volume))
	subject = health.Subject{Node: n.Name, Machine: v.Machine, Claim: v.Claim}
	switch {
	case ch.o.Object == "":
	case v.MachineDeleted:
		return health.MachineDeleted, subject
	case n.MachineDown && v.Machine == n.Machine:
		return health.VolumeMachineDown, subject
	case n.MachineDown:
		return health.MachineDown, health.Subject{Machine: n.Machine}
	case v.Cordoned:
		return health.MachineCordoned, subject
	case v.Unbound:
		return health.ClaimUnbound, subject
	case n.PodUID == "":
		return health.PodMissing, subject
	case n.PodChanging && n.LastExit == "":
		return health.PodChanging, subject
	}
	if n.LastExit != "" {
		return health.ProcessExited, subject
	}
	return health.PodSilent, subject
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
			f := health.Problemf("", "machine %s cannot be drained: the volumes of %s are local to it, and only one node may be down at a time",
				machine, joinNames(on[machine]))
			ch.addAbout(health.Subject{Machine: machine}, f.In(health.DrainBlocked))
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
		for _, n := range ch.o.Nodes {
			if len(p.Replicas) == 0 && !n.Up() { // no node that knows its replicas has responded
				down[n.Name] = true
			}
		}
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
		f := health.Problemf(health.PartitionsUnavailable, "%s unavailable for reads and writes, because a majority of replicas is down: %s",
			units.Plural(len(lost), "partition"), namePartitions(lost))
		switch {
		case ch.o.BlockedBy(health.DataLost) != nil: // the nodes are back, but empty, and that finding has the advice
			ch.findings = append(ch.findings, f)
		case len(down) > 0:
			ch.addAbout(health.Subject{Node: joinNames(slices.Sorted(maps.Keys(down)))}, f.In(health.MajorityDown))
		default:
			ch.add(f.In(health.ReplicasStarting))
		}
	}
	if len(leaderless) > 0 {
		ch.add(health.Problemf(health.PartitionsUnavailable, "%s without a leader, although a majority of replicas is up: %s",
			units.Plural(len(leaderless), "partition"), namePartitions(leaderless)).In(health.Electing))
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
		ch.add(health.Problemf(health.CopiesMissing, "only one healthy replica is left for %s", namePartitions(last)).In(health.LastReplica))
	}
	if len(few) > 0 {
		f := health.Problemf(health.CopiesMissing, "fewer than %d healthy replicas for %s", wanted, namePartitions(few))
		if ch.isRebalancing() {
			f = f.In(health.ReplicasRebuilding)
		}
		ch.add(f)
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
			ch.note(health.NoMemoryLimit, "%s has an eviction policy but no memory limit, so it never evicts keys", n.Name)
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
			ch.problem(health.DiskAlmostFull, "the disk of %s is almost full: %s", n.Name, free)
		case s.DiskDataLimit > 0 && float64(s.DiskData)/float64(s.DiskDataLimit) > 1-lowDiskFraction:
			ch.problem(health.DiskAlmostFull, "the disk of %s holds %s", n.Name, data)
		case s.HasTiering() && float64(s.Tier.ColdBytes) > float64(s.Tier.FileLimit)*(1-lowDiskFraction):
			ch.problem(health.DiskAlmostFull, "the disk of %s holds %s of cold values, and has space for %s",
				n.Name, units.Bytes(s.Tier.ColdBytes), units.Bytes(s.Tier.FileLimit))
			if cannotSpill {
				continue
			}
		case isDiskBelow(s, lowDiskFraction):
			ch.note(health.DiskFilling, "the disk of %s is filling up: %s", n.Name, free)
		}
		used := float64(s.MemoryRetained()) / float64(s.MemoryLimit)
		if s.MemoryLimit > 0 && used > 1-lowMemoryFraction && !s.MemoryFull() {
			ch.problem(health.MemoryAlmostFull, "%s uses %s of its %s memory limit",
				n.Name, units.Bytes(s.MemoryRetained()), units.Bytes(s.MemoryLimit))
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
			ch.add(health.Problemf(health.ForeignData, "node %s belongs to another cluster: %s", n.Name, s.ClusterID))
		case s.Revision > m.Revision:
			ch.problem(health.RecordUnreadable, "node %s has map revision %d, but the cluster record has only revision %d",
				n.Name, s.Revision, m.Revision)
		case s.Revision < m.Revision:
			ch.note("", "node %s has map revision %d and has not received revision %d yet", n.Name, s.Revision, m.Revision)
		}
	}
	for _, member := range m.Members {
		if member.State == cluster.MemberLost && !m.IsAbandoned(member.ID) {
			ch.add(health.Problemf(health.VolumeLost, "the volume of node %s (%s) is lost", member.Name, member.ID.Short()))
		}
	}
}

// restartThreshold is the restart count that one upgrade and one crash no longer explain.
const restartThreshold = 3

func (ch *checker) checkRestarts() {
	for _, n := range ch.o.Nodes {
		if n.Restarts >= restartThreshold {
			ch.note(health.NodeRestarts, "node %s has restarted %d times; last exit: %s", n.Name, n.Restarts, n.LastExit)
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
		ch.problem(health.ReplicasLag, "replicas on %s lag by up to %s log entries", node, units.Count(worst[node]))
	}
}

// checkReplicationFactor reports replication factors too low to tolerate a node failure.
func (ch *checker) checkReplicationFactor() {
	situation := health.FewReplicas
	if len(ch.o.Nodes) < 3 {
		situation = health.FewNodes
	}
	switch ch.o.ReplicationFactor() {
	case 1:
		ch.note(situation, "the replication factor is 1: losing a node's volume loses its data")
	case 2:
		ch.note(situation, "the replication factor is 2: writes need both replicas and block while either node is down")
	}
}

func (ch *checker) checkVersions() {
	versions := map[string]bool{}
	for _, n := range ch.o.Nodes {
		if n.Status != nil {
			versions[n.Status.Version] = true
		}
	}
	if len(versions) > 1 {
		ch.note(health.VersionsDiffer, "nodes run different versions: %s", joinNames(slices.Sorted(maps.Keys(versions))))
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
	f := health.Problemf("", "cannot reach %d of %d nodes from here, although the operator reports the cluster as available: %v",
		len(down), len(ch.o.Nodes), down[0].Err)
	ch.addAbout(health.Subject{Node: down[0].Name}, f.In(health.ToolCutOff))
	return true
}
