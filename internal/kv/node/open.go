package node

import (
	crand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"path"
	"runtime"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/backups"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/walltime"
	"github.com/ringkv/ringkv/internal/kv/replication/leader"
	"github.com/ringkv/ringkv/internal/kv/replication/leader/evictor"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// syncOf returns the log sync policy that m specifies.
func syncOf(m *cluster.Map) wal.Sync {
	if m != nil && m.Settings.Sync == cluster.SyncInterval {
		return wal.Interval(time.Second)
	}
	return wal.Always
}

// Open starts a node in a directory, creating a new node if the directory is empty. Damaged replicas are reported in
// the node's status. Open fails only if the whole volume is unusable.
func Open(o Options) (*Node, error) {
	if o.CallTimeout == 0 {
		o.CallTimeout = DefaultCallTimeout
	}
	if o.HistoryBytes == 0 {
		o.HistoryBytes = 256 << 10
	}
	if o.Timing == (replica.Timing{}) {
		o.Timing = replica.DefaultTiming()
	}
	if o.Shards == 0 {
		o.Shards = (runtime.GOMAXPROCS(0) + 1) / 2
	}
	var seed [32]byte
	crand.Read(seed[:]) // never fails
	random := rand.New(rand.NewChaCha8(seed))
	n := &Node{
		opts: o, dir: o.Dir, logger: o.Logger, clock: systemClock{base: time.Now()},
		timing: o.Timing, rt: service.NewRuntime(o.Driver),
		replicas:       newReplicaSet(),
		replayOrder:    replica.NewReplayOrder(int64(o.MemoryLimit)),
		housekeepingCh: make(chan struct{}, 1),
		stopped:        make(chan struct{}),
	}
	n.fs = n.diskReads.In(o.FS)
	suspended := walltime.Suspended
	if o.Driver != nil {
		n.clock, suspended = o.Driver, nil
	} else if o.Clock != nil {
		n.clock, suspended = o.Clock, nil
	}
	n.time = walltime.New(n.clock, suspended)
	n.rt.Time = n.time
	n.rt.Name, n.rt.Clock, n.rt.Timing, n.rt.CallTimeout = o.Name, n.clock, o.Timing, o.CallTimeout
	n.rt.WakeHousekeeping = n.signalHousekeeping
	n.admission = newAdmission(n)
	n.eviction = newEviction(n)
	n.budget = budget.New(o.MemoryLimit, n.admission.ledger.Unlendable)
	n.budget.SetHeapLimit(o.HeapLimit)
	n.rt.Started = time.UnixMilli(n.clock.WallMillis())
	if err := n.open(random); err != nil {
		if n.tiering != nil {
			n.tiering.Close()
		}
		if n.log != nil {
			n.log.Close() // it may still be preallocating files
		}
		if n.lock != nil {
			n.lock.Close()
		}
		if vfs.IsOutOfSpace(err) {
			return nil, fmt.Errorf("%w: enlarge the volume or remove other files from it", err)
		}
		return nil, err
	}
	return n, nil
}

func (n *Node) open(random *rand.Rand) error {
	if err := n.fs.MkdirAll(n.dir); err != nil {
		return fmt.Errorf("create the data directory: %w", err)
	}
	var err error
	if n.lock, err = n.fs.Lock(path.Join(n.dir, lockFile)); err != nil {
		return fmt.Errorf("lock the data directory: %w", err)
	}
	id, err := loadIdentity(n.fs, n.dir)
	if err != nil {
		return err
	}
	n.id = id.NodeID
	n.logger = n.logger.With("node", n.id.Short())
	n.rt.ID, n.rt.Logger = n.id, n.logger
	m, err := n.loadMap()
	if err != nil {
		return err
	}
	options := n.logOptions(m)
	log, found, err := wal.Open(options)
	if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	n.log = log
	n.volume.open(n.clock.Monotonic(), log, n.admission.ledger, spool.In(n.fs, options.SnapshotDir), options.SegmentBytes)
	if err := n.openTiering(options.SegmentBytes); err != nil {
		return err
	}
	var member membership
	if found.Meta != nil {
		if err := json.Unmarshal(found.Meta, &member); err != nil {
			return fmt.Errorf("decode the membership record of the log: %w", err)
		}
	}
	n.membership.Store(&member)
	if m != nil && member.ClusterID == "" {
		return fmt.Errorf("%s has a cluster map, but its log has no cluster membership record, so the log was lost: wipe the volume so "+
			"that the node rejoins as a new node", n.dir)
	}
	n.fence = &fence{self: n.id, logger: n.logger, currentMap: func() *cluster.Map { return n.router.Map() }, replicas: n.replicas}
	peers := transport.Config{
		IsAbandoned: n.fence.excludes, OnAbandoned: n.fence.abandonSelf,
		Self: n.id, ClusterID: func() string { return n.router.ClusterID() },
		Address: n.presentedAddress(m), Drill: n.opts.Drill,
		Handler: n, Logger: n.logger, TLS: n.opts.DialTLS, RequireTLS: n.RequiresPeerTLS,
		LongReply: func(id uint64, size int) transport.ReplyReader { return n.mux.ReplyReader(id, size) },
	}
	if n.opts.Driver != nil {
		n.transport = n.opts.Driver.Transport(peers)
	} else {
		n.transport = transport.New(peers)
	}
	for i := range n.opts.Shards {
		n.replicas.shards = append(n.replicas.shards, newShard(n, i))
	}
	n.wire(random, m)
	if m != nil {
		n.users.Expect(m)
	}
	if err := n.recoverReplicas(found, m); err != nil {
		return err
	}
	n.run()
	return n.finishJoin(m)
}

// The cache of recent log entries is neither data nor part of the budget, so it takes at most 1/logCacheShare of the memory limit.
const logCacheShare, minLogCache = 48, 1 << 20

// logOptions returns Options.Log with the remaining fields filled in.
func (n *Node) logOptions(m *cluster.Map) wal.Options {
	o := n.opts.Log
	o.FS, o.Dir, o.SnapshotDir = n.fs, path.Join(n.dir, logDir), path.Join(n.dir, snapshotDir)
	o.NodeID, o.Sync, o.Logger, o.Fatal = string(n.id), syncOf(m), n.logger, n.opts.Fatal
	o.KeepForArchive = backups.ArchivingEnabled(m) && n.opts.OpenBackups != nil
	o.KeepForStandby = true // until the role service knows better
	if o.SegmentBytes == 0 {
		o.SegmentBytes = segmentBytes(n.fs, n.dir)
	}
	if limit := n.opts.MemoryLimit; o.TailBytes == 0 && limit > 0 {
		o.TailBytes = int64(min(max(limit/logCacheShare, minLogCache), wal.DefaultTailBytes))
	}
	if o.ReserveBytes == 0 {
		o.ReserveBytes = o.SegmentBytes + minSegmentBytes // one more segment, for deletes
	}
	return o
}

// recoverReplicas opens the replicas found in the log.
func (n *Node) recoverReplicas(found *wal.Recovery, m *cluster.Map) error {
	if m != nil && n.membership.Load().Joined {
		n.router.SetMap(m)
	}
	for p, id := range found.Tombstones {
		n.replicas.tombstones[p] = id
	}
	if found.TornTail != nil {
		n.logger.Warn("truncated an incomplete write at the end of the log", "segment", found.TornTail.Segment,
			"offset", found.TornTail.Offset, "bytes", found.TornTail.Bytes)
	}
	for _, d := range found.Damage {
		n.logger.Error("the log is damaged; replicas that may have lost entries are quarantined", "segment", d.Segment,
			"offset", d.Offset, "records", d.Records, "reason", d.Reason)
	}
	if found.MetaStale != nil && !n.membership.Load().Joined {
		return fmt.Errorf("the log has lost this node's cluster membership record (segment %d, offset %d: %s): wipe the volume so that "+
			"the node rejoins as a new node", found.MetaStale.Segment, found.MetaStale.Offset, found.MetaStale.Reason)
	}
	if m == nil && !n.membership.Load().Joined {
		return nil // any replicas are from an interrupted restore, which starts over
	}
	for p, refusal := range found.Quarantined {
		reason := fmt.Sprintf("log segment %d is damaged at offset %d: %s", refusal.Segment, refusal.Offset, refusal.Reason)
		n.replicas.add(replica.NewQuarantined(n.replicaOptions(p, refusal.Replica), reason))
	}
	markSplitsCommitted(found)
	for _, p := range slices.Sorted(maps.Keys(found.Replicas)) {
		if n.replicas.byPartition[p] != nil {
			continue
		}
		n.restorer.RecordInitialState(p, found.Replicas[p].Create)
		rec := found.Replicas[p]
		if v := n.router.View(); v != nil && int(p) < v.Map.Count() {
			v.Leaders.MayHaveLed(p)
		}
		waits, problem := awaitsParent(p, found)
		switch {
		case waits:
			n.replicas.pendingChildren[p] = rec
			continue
		case problem != "":
			n.replicas.add(replica.NewQuarantined(n.replicaOptions(p, rec.Replica), problem))
			continue
		}
		if err := n.startReplica(n.replicaOptions(p, rec.Replica), rec); err != nil {
			return err
		}
	}
	return nil
}

// finishJoin completes an interrupted join and applies the map.
func (n *Node) finishJoin(m *cluster.Map) error {
	if m == nil {
		return nil
	}
	n.mapMu.Lock()
	defer n.mapMu.Unlock()
	if !n.membership.Load().Joined {
		if err := n.join(m); err != nil {
			return err
		}
	}
	n.applyMap(m)
	return nil
}

func (n *Node) replicaOptions(p uint32, id uint64) replica.Options {
	settings, partitions, slots, databases := cluster.DefaultSettings(), uint32(0), ring.Range{}, ring.Spread
	memoryLimit := uint64(n.eviction.OwnMemoryLimit())
	window := sendWindow(memoryLimit, 1)
	if v := n.router.View(); v != nil {
		window = sendWindow(memoryLimit, uint32(v.SlotMap.Partitions()))
		settings, partitions, databases = v.Map.Settings, uint32(v.Map.Count()), v.Map.Databases
		if int(p) < v.Map.Partitions {
			slots = v.SlotMap.RangeAt(p, 0)
		}
	}
	return replica.Options{
		Partition: p, Partitions: partitions, Slots: slots, Databases: databases, ID: id, Node: n.id,
		Host: n.replicas.assignShard(p), Clock: n.clock, Time: n.time, Log: n.log.Group(p), FS: n.fs,
		SnapshotDir: path.Join(n.dir, snapshotDir), Seed: n.seed(p), Logger: n.logger, Timing: n.timing, Settings: settings,
		HistoryBytes: n.opts.HistoryBytes, Gate: n.admission, ReplayOrder: n.replayOrder, Commands: catalog.Commands,
		SendWindow: window, Tiering: n.replicaTiering(), Spools: n.volume.spools,
		Hooks: func(l *replica.Leader) replica.Hooks { return leader.Hooks(l).With(evictor.New(l, n.eviction)) },
	}
}

// While a follower catches up, the entries in flight are in memory on both nodes, as neither data nor part of the budget. The
// partitions therefore share 1/sendWindowShare of the memory limit.
const sendWindowShare = 48

// sendWindow returns replica.Options.SendWindow.
func sendWindow(memoryLimit uint64, partitions uint32) uint64 {
	return memoryLimit / sendWindowShare / uint64(max(partitions, 1))
}

// seed returns the key of a partition's hash function. It is the same on every replica and unknown to clients, so they
// cannot construct colliding keys. The children in the first map share partition 0's key, which makes their merges faster.
func (n *Node) seed(p uint32) uint64 {
	if m := n.router.Map(); m != nil && int(p) >= m.Partitions {
		p = 0
	}
	h := fnv.New64a()
	fmt.Fprintf(h, "%s/%d", n.membership.Load().ClusterID, p)
	return h.Sum64()
}

// startReplica starts a replica found in the log, and quarantines it if its state is unreadable. State in a newer format
// is intact and must not be discarded, so it is an error instead.
func (n *Node) startReplica(o replica.Options, rec *wal.Replica) error {
	r, err := replica.New(o, rec)
	if errors.Is(err, store.ErrNewerFormat) {
		return err
	}
	if err != nil {
		n.logger.Error("replica quarantined", "partition", o.Partition, "replica", o.ID, "error", err)
		r = replica.NewQuarantined(o, err.Error())
	}
	n.replicas.add(r)
	return nil
}
