package node

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Collector returns the node's metrics.
func (n *Node) Collector() prometheus.Collector { return collector{n} }

type collector struct{ n *Node }

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("ringkv_"+name, help, labels, nil)
}

var (
	descReplicas   = desc("replicas", "Replicas on this node, by state and role.", "state", "role")
	descKeys       = desc("keys", "Keys in the replicas on this node.")
	descLedKeys    = desc("leader_keys", "Keys in the partitions that this node leads.")
	descData       = desc("data_bytes", "Bytes of keys and values in the replicas on this node.")
	descMemory     = desc("memory_used_bytes", "Memory used by the data.")
	descGarbage    = desc("memory_garbage_bytes", "Memory held by overwritten and deleted data that has not been freed yet.")
	descWriteWait  = desc("write_wait_seconds_total", "Time for which writes have waited for memory or disk space, summed over the writes.")
	descDiskData   = desc("disk_data_bytes", "Size of a snapshot of all replicas.")
	descDiskLimit  = desc("disk_data_limit_bytes", "Data size at which writes are rejected, to leave space for the next snapshot.")
	descMemLimit   = desc("memory_limit_bytes", "Memory limit for the data; 0 means no limit.")
	descLog        = desc("log_bytes", "Size of the write-ahead log on the volume.")
	descDiskFree   = desc("disk_free_bytes", "Free space on the volume.")
	descDiskTotal  = desc("disk_total_bytes", "Size of the volume.")
	descDiskFull   = desc("disk_full", "1 while writes are rejected because the volume is almost full.")
	descEpoch      = desc("map_epoch", "Epoch of this node's cluster map.")
	descRevision   = desc("map_revision", "Revision of this node's cluster map.")
	descLeaderless = desc("leaderless_partitions", "Partitions with no leader known to this node.")
	descForwards   = desc("forwards_open", "Commands forwarded to other nodes that are waiting for a reply.")
	descRetained   = desc("log_retained_bytes", "Part of the log that is kept only for the archive or a standby.")
	descRetention  = desc("log_retained_limit_bytes", "Size at which that part of the log is dropped.")
	descLogDropped = desc("log_dropped_bytes_total", "Log that was deleted although the archive or a standby needed it.")
	descSyncs      = desc("log_syncs_total", "Syncs of the log to stable storage.")
	descSyncTime   = desc("log_sync_seconds_total", "Time spent syncing the log.")
	descStalled    = desc("disk_stalled_seconds", "For how long the volume has not finished a log write or a read; 0 below 0.8 seconds.")
	descSyncMax    = desc("log_sync_seconds_max", "Duration of the slowest log sync.")
	descLogWritten = desc("log_written_bytes_total", "Bytes written to the log.")
	descConnected  = desc("peers_connected", "Connected peers.")
	descDropped    = desc("peer_messages_dropped_total", "Raft messages dropped because the send queue was full or the peer was "+
		"disconnected.")
	descInvalid = desc("peer_messages_refused_total", "Invalid messages from other nodes, which indicate a faulty node or an "+
		"incompatible version.")
	descSnapSent  = desc("snapshots_sent_total", "Snapshots sent to other nodes.")
	descSnapBytes = desc("snapshot_sent_bytes_total", "Bytes of snapshots sent to other nodes.")
	descPublished = desc("messages_sent_total", "Pub/sub messages sent to other nodes, counted once per node.")
	descReceived  = desc("messages_received_total", "Pub/sub messages received from other nodes.")
	descLost      = desc("messages_dropped_total", "Pub/sub messages not delivered to a node because it was unreachable, too slow or "+
		"running an older version.")
	descUsersAge = desc("access_age_seconds", "Time since this node last confirmed that its user list is current; reported only if the "+
		"cluster has users.")
	descBuild           = desc("build_info", "Always 1, labeled with the running version.", "version")
	descNodes           = desc("nodes", "Member nodes of the cluster, including unreachable ones.")
	descPartitions      = desc("partitions", "Partitions in the cluster.")
	descUnderReplicated = desc("underreplicated_partitions", "Partitions led by this node that are under-replicated: a replica is missing, "+
		"unreachable or catching up.")
	descLag = desc("replication_lag_entries", "Log entries by which the slowest replica lags, across the partitions that this "+
		"node leads.")
	descBehind = desc("apply_lag_entries", "Committed entries that this node's replicas have not applied yet.")
)

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, ch) }

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	type kind struct {
		state cluster.ReplicaState
		role  cluster.Role
	}
	count := map[kind]int{}
	var keys, led, data, behind, invalid, lag uint64
	wanted, underReplicated := c.n.desiredReplicas(), 0
	for _, r := range c.n.replicas.All() {
		s := r.Status()
		count[kind{s.State, s.Role}]++
		keys += s.Keys
		data += s.Bytes
		invalid += r.Dropped()
		if s.Role == cluster.RoleLeader {
			led += s.Keys
			copies, slowest := inSyncVoters(&s)
			lag = max(lag, slowest)
			if s.Progress != nil && copies < max(wanted, len(s.Config.Voters)) {
				underReplicated++
			}
		}
		if s.CommitIndex > s.AppliedIndex {
			behind += s.CommitIndex - s.AppliedIndex
		}
	}
	for k, n := range count {
		gauge(descReplicas, float64(n), string(k.state), string(k.role))
	}
	gauge(descKeys, float64(keys))
	gauge(descLedKeys, float64(led))
	gauge(descData, float64(data))
	gauge(descBehind, float64(behind))
	gauge(descUnderReplicated, float64(underReplicated))
	gauge(descLag, float64(lag))
	gauge(descBuild, 1, c.n.opts.Version)
	memory := c.n.admission.ledger.Usage()
	gauge(descMemory, float64(memory.Live))
	gauge(descGarbage, float64(memory.Garbage))
	ch <- prometheus.MustNewConstMetric(descWriteWait, prometheus.CounterValue, time.Duration(c.n.admission.waited.Load()).Seconds())
	gauge(descMemLimit, float64(memory.Limit))
	collectBudget(c.n.budget, ch)
	c.n.eviction.collect(ch)
	c.n.tiering.Collect(ch)
	c.n.time.Collect(ch)
	c.n.indexes.Collect(ch)
	c.collectTransactions(ch)
	c.collectWork(ch)
	collectStandby(c.n.role.Status(), ch)
	usage := c.n.log.Usage()
	gauge(descLog, float64(usage.Log))
	backlog := c.n.role.Backlog()
	gauge(descRetained, float64(backlog.Bytes))
	gauge(descRetention, float64(backlog.Limit))
	ch <- prometheus.MustNewConstMetric(descLogDropped, prometheus.CounterValue, float64(backlog.Dropped))
	gauge(descDiskFree, float64(usage.Free))
	gauge(descDiskTotal, float64(usage.Total))
	storage := c.n.admission.ledger.Storage(c.n.clock.Monotonic())
	gauge(descDiskData, float64(storage.Used))
	gauge(descDiskLimit, float64(max(storage.Limit, 0)))
	counter := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v)
	}
	log := c.n.log.Stats()
	counter(descSyncs, float64(log.Sync.Count))
	counter(descSyncTime, log.Sync.Sum.Seconds())
	gauge(descStalled, float64(c.n.disks.Status().StalledMillis)/1000)
	gauge(descSyncMax, log.Sync.Max.Seconds())
	counter(descLogWritten, float64(log.Bytes))
	net := c.n.transport.Stats()
	collectCopies(c.n.origin.Status(), len(net.Duplicates), ch)
	connected, dropped := 0, uint64(0)
	for _, p := range net.Peers {
		if p.Connected {
			connected++
		}
		dropped += p.MessagesDropped
	}
	gauge(descConnected, float64(connected))
	counter(descDropped, float64(dropped))
	counter(descInvalid, float64(invalid))
	messages := c.n.pubsub.Stats()
	counter(descPublished, float64(messages.Sent))
	counter(descReceived, float64(messages.Received))
	counter(descLost, float64(messages.Dropped))
	counter(descSnapSent, float64(net.SnapshotsSent))
	counter(descSnapBytes, float64(net.SnapshotBytesSent))
	full := 0.0
	if c.n.diskProblem() != "" {
		full = 1
	}
	gauge(descDiskFull, full)
	if c.n.Users().Revision() > 0 {
		gauge(descUsersAge, c.n.users.Age().Seconds())
	}
	gauge(descForwards, float64(c.n.router.PendingForwards()))
	if v := c.n.router.View(); v != nil {
		gauge(descEpoch, float64(v.Map.Epoch))
		gauge(descRevision, float64(v.Map.Revision))
		lost := func(m cluster.Member) bool { return m.State == cluster.MemberLost }
		gauge(descNodes, float64(len(slices.DeleteFunc(slices.Clone(v.Map.Members), lost))))
		gauge(descPartitions, float64(v.SlotMap.Partitions()))
		leaderless, _ := v.Leaders.Leaderless()
		gauge(descLeaderless, float64(leaderless))
	}
}

// desiredReplicas returns the number of replicas that a partition should have.
func (n *Node) desiredReplicas() int {
	v := n.router.View()
	if v == nil {
		return 0
	}
	nodes := 0
	for i := range v.Map.Members {
		if v.Map.Members[i].State == cluster.MemberActive {
			nodes++
		}
	}
	return min(v.Map.ReplicationFactor, nodes)
}

// inSyncVoters returns the number of voters that the leader considers active and not in need of a snapshot, and the lag
// of the slowest member in entries.
func inSyncVoters(leader *cluster.ReplicaStatus) (copies int, slowest uint64) {
	for _, p := range leader.Progress {
		if p.Match < leader.LastIndex {
			slowest = max(slowest, leader.LastIndex-p.Match)
		}
		votes := slices.ContainsFunc(leader.Config.Voters, func(r cluster.Replica) bool { return r.ID == p.ID })
		if votes && p.Active && !p.Snapshot {
			copies++
		}
	}
	return copies, slowest
}

var (
	descRole           = desc("standby_role", "Always 1, labeled with the cluster's role; reported only if it has or is a standby.", "role")
	descTimeline       = desc("standby_timeline", "Number of the timeline, which every switchover and failover increments.")
	descStandbyLag     = desc("standby_lag_seconds", "Age of the standby's consistent point, as this cluster knows it.")
	descStandbyProblem = desc("standby_problem", "Always 1, labeled with the reason; reported while replication has a problem.", "reason")
)

func collectStandby(s *cluster.StandbyStatus, ch chan<- prometheus.Metric) {
	if !s.IsConfirmed() {
		return
	}
	ch <- prometheus.MustNewConstMetric(descRole, prometheus.GaugeValue, 1, string(s.Role))
	ch <- prometheus.MustNewConstMetric(descTimeline, prometheus.GaugeValue, float64(s.Timeline))
	if s.Reason != "" && !s.Reason.IsTransient() {
		ch <- prometheus.MustNewConstMetric(descStandbyProblem, prometheus.GaugeValue, 1, string(s.Reason))
	}
	if s.HasLag() {
		ch <- prometheus.MustNewConstMetric(descStandbyLag, prometheus.GaugeValue, s.LagSeconds)
	}
}
