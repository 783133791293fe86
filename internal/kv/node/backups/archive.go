package backups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

const (
	// shipmentBytes is the target size of the entries in one archive object.
	shipmentBytes = 8 << 20
	// Building an object takes up to three times its size. A node with tiering can receive many times its memory in a burst, as in a
	// merge, so its objects are 1/shipmentShare of its memory limit if that is less, but at least minShipmentBytes.
	shipmentShare, minShipmentBytes = 32, 2 << 20
	// idleMarkerInterval is how often a node of an idle cluster records in the archive that nothing was written.
	idleMarkerInterval = time.Minute
	// shipTimeout bounds one round.
	shipTimeout = 5 * time.Minute
)

// Archiver ships the logs of the partitions that this node leads to the backup location. Each round reads the newly
// committed entries from the log on disk. The shipped position of each partition is read back from the backup location,
// so a new leader continues where the old one stopped, and the local log only has to retain entries after it. Failures
// are retried and never block writes.
type Archiver struct {
	service.Base
	rt           *service.Runtime
	router       Router
	replicas     Replicas
	log          *wal.Log
	openLocation Opener
	newPacer     func(ratio int) func()
	isSuperseded func() bool
	hasStandby   func() bool
	hold         func() *cluster.BackupProblem
	version      string
	objectBytes  int // see shipmentBytes

	heldAt        atomic.Int64 // wall time at which the node last held back, until a round has seen it
	running       atomic.Bool
	failing       atomic.Bool // the last round failed
	urgent        atomic.Bool // a snapshot or the removal of a replica waits for beginRound
	isRoundWanted atomic.Bool // see StartRound
	tenures       tenures
	sending       sendRequests
	flushes       flushes
	activity      *activity
	uploads       *uploads
	delays        *delays
	next          int64  // monotonic time of the next round; owned by Tick
	written       uint64 // log bytes written as of the last round; owned by Tick

	// The remaining fields are owned by the running round.

	started        cluster.Millis // when the node began to act for the cluster
	location       cluster.BackupLocation
	identity       cluster.Identity
	bucket         bucket.Bucket
	shipped        map[uint32]backup.LogPart // newest archived entries known to this node
	unchecked      *backup.HistoryEnd        // see checkHistory
	recovery       string                    // the ID of the map's latest recovery
	rollback       cluster.Millis            // see backup.LastRollback
	ownAfter       map[uint32]uint64         // see standbysteps.OwnLogAfter
	peersActive    bool                      // other nodes have shipped entries recently; releases before 0.4.0 send no notices
	peersVersion   uint64                    // activity.version when the last object was written
	peersWereQuiet bool                      // it was the same for the object before
	refresh        *refresh                  // nil unless one is running, or has not been applied
	lastRefresh    int64                     // monotonic time of the last refreshShipped; 0 if never
	lastWrite      int64                     // monotonic time at which the last object was written
	applied        uint64                    // sum of the local applied indexes at that time
	wasIdle        bool                      // the sum was the same for the object before
	lastObjectTime time.Time                 // timestamp in the last object's name
	lastError      string                    // last error logged
}

// NewArchiver returns an Archiver for a node's log. version is the node's release, which is recorded in each object. hold returns why
// the node must leave the backup location alone, or nil.
func NewArchiver(c Config, mux *peer.Mux, log *wal.Log, version string, hold func() *cluster.BackupProblem) *Archiver {
	objectBytes := int64(shipmentBytes)
	if c.Tiered {
		objectBytes = min(max(c.Memory.Usage().Limit/shipmentShare, minShipmentBytes), shipmentBytes)
	}
	return &Archiver{
		rt: c.Runtime, router: c.Router, replicas: c.Replicas, log: log, openLocation: c.Open, newPacer: c.NewPacer, version: version,
		isSuperseded: c.IsSuperseded, hasStandby: c.HasStandby, objectBytes: int(objectBytes), activity: newActivity(mux),
		uploads: newUploads(mux), delays: newDelays(c, mux), hold: hold, started: cluster.Millis(c.Runtime.Time.WallMillis()),
	}
}

// ArchivingEnabled reports whether m enables log archiving.
func ArchivingEnabled(m *cluster.Map) bool {
	return m != nil && m.Settings.Backups.Location.URL != "" && m.Settings.Backups.LogSeconds > 0 &&
		(m.Restore == nil || m.Restore.Finished)
}

// isDrill reports whether the cluster is a drill. That archives nothing, so there is no point in waiting for it.
func (a *Archiver) isDrill() bool {
	hold := a.hold()
	return hold != nil && hold.Reason == cluster.BackupDrill
}

// Tick implements service.Service. It starts a round if one is due.
func (a *Archiver) Tick(now int64) {
	m := a.router.Map()
	on := ArchivingEnabled(m) && a.openLocation != nil
	a.log.KeepForArchive(on)
	if !on {
		a.delays.end(nil, false)
		return
	}
	if a.hold() != nil { // the log is kept, because the node may yet find that it is the original
		a.heldAt.Store(a.rt.Time.WallMillis())
		a.delays.end(nil, false)
		a.next = now
		return
	}
	a.delays.announce(now, m.Settings.Backups.Location.URL)
	written, interval := a.log.Stats().Bytes, time.Duration(m.Settings.Backups.LogSeconds)*time.Second
	if a.activity.announce(now, written, interval); a.running.Load() {
		return
	}
	// The log holds the entries of all local replicas, but only the leaders' entries are shipped.
	flush := a.flushes.asked.Load()
	due := a.isRoundWanted.Swap(false) || a.flushes.served.Load() < flush || now >= a.next ||
		written-a.written >= uint64(m.ReplicationFactor)*shipmentBytes
	if !due && !a.urgent.Load() || !a.running.CompareAndSwap(false, true) {
		return
	}
	if a.urgent.Store(false); due {
		a.next, a.written = now+interval.Nanoseconds(), written
	}
	a.delays.begin(now)
	a.rt.Background(func() {
		defer a.running.Store(false)
		defer a.flushes.served.Store(flush)
		ctx, stop := a.rt.Context()
		defer stop()
		ctx, cancel := context.WithTimeout(ctx, shipTimeout)
		defer cancel()
		round := a.shipLog
		if !due {
			round = a.beginRound
		}
		if err := round(ctx, m); !a.rt.IsStopping() {
			a.logResult(err)
			a.delays.end(err, !due)
		}
	})
}

// StartRound starts the next round without waiting for the interval.
func (a *Archiver) StartRound() { a.isRoundWanted.Store(true) }

// awaitUrgentRound asks for beginRound, and waits for a tick.
func (a *Archiver) awaitUrgentRound(ctx context.Context) error {
	a.urgent.Store(true)
	a.rt.WakeHousekeeping()
	return a.rt.Sleep(ctx, a.rt.Timing.Tick)
}

// ArchiveNow archives all writes that this node has acknowledged as a leader so far, if log archiving is enabled.
func (a *Archiver) ArchiveNow(ctx context.Context) error {
	m := a.router.Map()
	if !ArchivingEnabled(m) || a.openLocation == nil {
		return nil
	}
	if hold := a.hold(); hold != nil {
		return hold
	}
	for !a.running.CompareAndSwap(false, true) {
		if err := a.rt.Sleep(ctx, a.rt.Timing.Tick); err != nil {
			return err
		}
	}
	defer a.running.Store(false)
	a.wasIdle = false // an idle partition must advance too, or it limits the latest restorable time
	return a.shipLog(ctx, m)
}

// logResult logs the result of a round if it differs from the previous one.
func (a *Archiver) logResult(err error) {
	lastError := ""
	if err != nil {
		lastError = backup.ProblemOf(err).Message
	}
	switch {
	case lastError == a.lastError:
	case err == nil:
		a.rt.Logger.Info("log archiving resumed")
	default:
		a.rt.Logger.Error("failed to archive the log; it stays on the volume until a retry succeeds", "error", lastError)
	}
	a.lastError = lastError
	a.failing.Store(err != nil)
}

// replicaPositions returns the position of every local replica that does not follow another cluster, and the sum of their applied
// indexes, which changes with every write.
func (a *Archiver) replicaPositions() (all map[uint32]replica.Checkpoint, applied uint64) {
	all, a.ownAfter = map[uint32]replica.Checkpoint{}, map[uint32]uint64{}
	a.replicas.Visit(func(r *replica.Replica) {
		p, s, own := r.Partition(), r.Checkpoint(), false
		r.State().View(func(st *store.Store) { a.ownAfter[p], own = standbysteps.OwnLogAfter(st, p) })
		if own {
			all[p] = s
		} else { // the primary archives these writes
			a.log.Group(p).MarkArchived(s.Applied)
		}
	})
	for _, s := range all {
		applied += s.Applied
	}
	return all, applied
}

// beginRound is the part of a round that needs no proof of leadership.
func (a *Archiver) beginRound(ctx context.Context, m *cluster.Map) error {
	a.identity = m.Settings.Backups.Identity
	if at := a.heldAt.Swap(0); at != 0 { // the original may have written until then, so the history is checked as after a restart
		a.started, a.bucket = cluster.Millis(at), nil
	}
	if a.recovery != m.Recovery.ID { // the survivors may lack archived entries, so the history is checked as after a restart
		a.recovery, a.bucket = m.Recovery.ID, nil
	}
	if err := a.open(m.Settings.Backups.Location); err != nil {
		return err
	}
	if a.unchecked == nil {
		end, err := backup.LoadHistoryEnd(ctx, a.bucket, m)
		if err != nil {
			return err
		}
		a.unchecked = end
	}
	if a.lastRefresh == 0 {
		if err := a.refreshShipped(ctx, m.ClusterID); err != nil {
			return err
		}
	}
	if err := a.shipFormer(ctx, m.ClusterID); err != nil {
		return err
	}
	return a.shipBeforeSending(ctx, m.ClusterID)
}

// shipLog runs one round.
func (a *Archiver) shipLog(ctx context.Context, m *cluster.Map) error {
	if err := a.beginRound(ctx, m); err != nil { // first, because the new leader's objects would hide a gap from refreshShipped
		return err
	}
	if a.isRefreshDue() {
		if err := a.refreshShipped(ctx, m.ClusterID); err != nil {
			return err
		}
	}
	peersVersion := a.activity.version()
	now := cluster.Millis(a.rt.Time.WallMillis())
	before, applied := a.replicaPositions()
	quiet, peersQuiet := applied == a.applied, peersVersion == a.peersVersion
	peersIdle := peersQuiet && a.peersWereQuiet && !a.peersActive
	if quiet && a.wasIdle && peersIdle && a.rt.Clock.Monotonic()-a.lastWrite < idleMarkerInterval.Nanoseconds() {
		return nil
	}
	if quiet && a.wasIdle && a.isSuperseded() { // its history has ended, and must not look more recent than its successor's
		return nil
	}
	all, err := a.awaitProof(ctx, before)
	if err != nil {
		return err
	}
	var led []shipTarget
	for _, p := range slices.Sorted(maps.Keys(all)) {
		if s := all[p]; s.ProvesLeaderAt(before[p], a.rt.Timing) {
			led = append(led, shipTarget{s, now})
		} else if s.Term != 0 {
			led = append(led, shipTarget{s, 0})
			quiet = false // the next round must try again to prove how far the log is complete
		}
	}
	if err := a.ship(ctx, m.ClusterID, led); err != nil {
		return err
	}
	a.applied, a.wasIdle, a.peersVersion, a.peersWereQuiet = applied, quiet, peersVersion, peersQuiet
	return nil
}

// awaitProof returns the positions when every replica that led before has either proved that, or lost its leadership. A node that is
// short of CPU skips ticks, so this can take longer than Timing.Proof.
func (a *Archiver) awaitProof(ctx context.Context, before map[uint32]replica.Checkpoint) (map[uint32]replica.Checkpoint, error) {
	giveUp := a.rt.Clock.Monotonic() + 5*a.rt.Timing.LeaderProofDelay().Nanoseconds() // one stuck replica must not hold up the others
	for wait := a.rt.Timing.LeaderProofDelay(); ; wait = 2 * a.rt.Timing.Tick {
		if err := a.sleepUntilFlush(ctx, wait); err != nil {
			return nil, err
		}
		all, _ := a.replicaPositions()
		pending := false
		for p, s := range all {
			pending = pending || s.Term != 0 && s.Term == before[p].Term && !s.ProvesLeaderAt(before[p], a.rt.Timing)
		}
		if !pending || a.flushes.isPending() || a.rt.Clock.Monotonic() >= giveUp {
			return all, nil
		}
	}
}

// shipTarget is the position up to which the log of a partition led by this node is to be shipped.
type shipTarget struct {
	replica.Checkpoint
	completeUntil cluster.Millis // includes every write acknowledged before this time; 0 if unknown
}

// ship writes the new entries of the given partitions as one or more objects.
func (a *Archiver) ship(ctx context.Context, clusterID string, led []shipTarget) error {
	led, err := a.checkHistory(ctx, clusterID, led)
	if err != nil {
		return err
	}
	rest := a.newPacer(1)
	s, err := backup.NewLogBuilder()
	if err != nil {
		return err
	}
	for _, p := range led {
		for done := false; !done; {
			if done, err = a.fill(s, p, rest); err != nil {
				return fmt.Errorf("partition %d: %w", p.Partition, err)
			}
			if s.Size() < a.objectBytes {
				continue
			}
			if err := a.put(ctx, s, clusterID); err != nil {
				return err
			}
			if s, err = backup.NewLogBuilder(); err != nil {
				return err
			}
		}
	}
	return a.put(ctx, s, clusterID)
}

// open opens the backup location, unless it is already open.
func (a *Archiver) open(location cluster.BackupLocation) error {
	if a.bucket != nil && a.location == location {
		return nil
	}
	b, err := a.openLocation(location)
	if err != nil {
		return err
	}
	a.location, a.bucket, a.shipped, a.lastRefresh = location, b, map[uint32]backup.LogPart{}, 0
	a.unchecked, a.refresh, a.rollback = nil, nil, 0
	return nil
}

// resumeIndex returns the index of the next entry to ship for a partition.
func (a *Archiver) resumeIndex(log *wal.Group, p shipTarget) uint64 {
	known := a.shipped[p.Partition]
	term, err := log.Term(known.Last)
	if known.Last > p.Applied || err == nil && term != known.Term {
		// Entries that were shipped have been lost locally with an unsynced log tail. Ship the whole remaining log
		// again; it supersedes them.
		return log.FirstIndex()
	}
	// If the log starts later, the gap is detectable in the archive.
	return max(known.Last+1, log.FirstIndex())
}

// fill adds a partition's new entries to a shipment until it is full. done reports whether all of them were added.
func (a *Archiver) fill(s *backup.LogBuilder, p shipTarget, rest func()) (done bool, err error) {
	log := a.log.Group(p.Partition)
	next := max(a.resumeIndex(log, p), a.ownAfter[p.Partition]+1)
	s.Begin(p.Partition, next)
	for next <= p.Applied && s.Size() < a.objectBytes {
		rest()
		entries, err := log.Entries(next, p.Applied+1, 1<<20)
		if err != nil {
			return false, err
		}
		for _, e := range entries {
			if next++; e.Kind != uint8(raftpb.EntryNormal) || len(e.Data) == 0 {
				continue
			}
			if err := s.Add(e.Index, e.Data); err != nil {
				return false, err
			}
		}
	}
	term, err := log.Term(next - 1)
	if err != nil {
		return false, err
	}
	if done = next > p.Applied; !done {
		p.completeUntil = 0
	} else if p.Frozen {
		s.MarkFrozen()
	}
	err = s.End(next-1, term, p.completeUntil)
	previous := a.shipped[p.Partition]
	if a.isFuture(previous.Through) {
		previous.Through = 0
	}
	s.KeepThrough(previous)
	return done, err
}

// isFuture reports whether a time comes from a clock that was wrong. It must not be passed on to later objects.
func (a *Archiver) isFuture(t cluster.Millis) bool {
	return int64(t) > a.rt.Time.WallMillis()+cluster.MaxLogAhead.Milliseconds()
}

// put uploads a shipment and allows the local log to discard its entries.
func (a *Archiver) put(ctx context.Context, s *backup.LogBuilder, clusterID string) error {
	if len(s.Parts()) == 0 {
		return nil
	}
	now := time.UnixMilli(a.rt.Time.WallMillis())
	if a.isFuture(cluster.MillisOf(a.lastObjectTime)) {
		a.lastObjectTime = time.UnixMilli(int64(a.rollback))
	}
	if !now.After(a.lastObjectTime) {
		now = a.lastObjectTime.Add(time.Millisecond)
	}
	origin := backup.LogOrigin{Version: a.version, Identity: a.identity, After: a.uploads.latest(a.location.URL), Rollback: a.rollback}
	name, err := s.Put(ctx, a.bucket, clusterID, string(a.rt.ID), origin, now)
	if err != nil {
		return err
	}
	a.uploads.announce(a.rt.ID, a.location.URL, name)
	a.lastObjectTime, a.lastWrite = now, a.rt.Clock.Monotonic()
	for _, p := range s.Parts() {
		a.shipped[p.Partition] = p
		a.log.Group(p.Partition).MarkArchived(p.Last)
	}
	return nil
}
