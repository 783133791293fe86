package backups

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// initialReplica is a restored replica that is ready to start.
type initialReplica struct {
	write  *wal.Write
	state  *store.Store
	memory footprint
}

// source provides the initial states of the partitions; see restore.Restorer.
type source interface {
	SetNewStore(func() *store.Store)
	ReadLog(ctx context.Context, partitions []uint32, read func(bytes int) error) error
	Groups(partitions []uint32) [][]uint32
	Size(partition uint32) (keys, bytes uint64)
	ReadBytes(group []uint32) uint64
	Newest(partition uint32) cluster.Millis
	Load(ctx context.Context, group []uint32, read func(bytes int) error) ([]*store.Store, error)
	Close() error
}

func (r *restoreJob) openSource() (source, error) {
	config := &r.restorer.config
	if r.m.BeganAsStandby() {
		return standby.OpenSeed(r.ctx, config.Standby, r.m)
	}
	location, err := config.Open(r.m.Restore.Location)
	if err != nil {
		return nil, err
	}
	return restore.Begin(r.ctx, location, r.m, config.Dir)
}

// load restores the replicas that are still missing.
func (r *restoreJob) load() error {
	s := r.restorer
	from, err := r.openSource()
	if err != nil {
		return err
	}
	defer from.Close()
	from.SetNewStore(s.config.NewStore)
	var mine, missing []uint32
	for p, initial := range r.m.Initial {
		if replicaOn(initial, s.rt.ID) == nil {
			continue
		}
		mine = append(mine, uint32(p))
		if r.loaded[uint32(p)] == nil { // otherwise loaded by an earlier attempt
			missing = append(missing, uint32(p))
		}
	}
	if err := cmp.Or(r.checkCapacity(from, mine), r.checkNothingIsEvicted(len(mine))); err != nil {
		return err
	}
	r.initProgress(from, nil) // the total depends on the log
	if err := from.ReadLog(r.ctx, missing, r.progressUpTo(math.MaxUint64)); err != nil {
		return err
	}
	r.initProgress(from, mine)
	for _, run := range from.Groups(missing) {
		if err := r.loadRun(from, run); err != nil {
			return err
		}
		if err := r.checkNothingIsEvicted(len(mine)); err != nil {
			return err
		}
	}
	return nil
}

// blockMargin allows for partly filled blocks; see cluster.Restore.MemoryLimit.
const blockMargin = 16

// checkCapacity returns an error if the partitions would not fit into memory or on the volume.
func (r *restoreJob) checkCapacity(from source, partitions []uint32) error {
	s := r.restorer
	var memory, disk uint64
	for _, p := range partitions {
		keys, bytes := from.Size(p)
		memory += r.m.Restore.MemoryLimit(keys, bytes, s.config.Tiered, blockMargin)
		disk += bytes + bytes/8
		if r.m.Restore.Until > 0 {
			disk += bytes // temporary space for the archived log
		}
	}
	problem := func(format string, args ...any) error {
		return &cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: fmt.Sprintf(format, args...)}
	}
	const unit = 1 << 20
	if limit := uint64(s.config.Memory.Usage().Limit); limit > 0 && memory > limit {
		return problem("its part of the backup needs %d MiB of memory, but the limit for data is %d MiB: give the nodes more memory, or "+
			"recreate the cluster with more nodes", memory/unit, limit/unit)
	}
	if usage := s.config.Log.Usage(); usage.Total > 0 && disk > usage.Free {
		return problem("its part of the backup needs %d MiB on the volume, but only %d MiB is free: give the nodes larger volumes, or "+
			"recreate the cluster with more nodes", disk/unit, usage.Free/unit)
	}
	return nil
}

// initProgress computes the total and the already completed bytes.
func (r *restoreJob) initProgress(from source, mine []uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.Problem = nil
	r.progress.Done, r.progress.Total = 0, 0
	for _, run := range from.Groups(mine) {
		bytes := from.ReadBytes(run)
		r.progress.Total += bytes
		if r.loaded[run[0]] != nil {
			r.progress.Done += bytes
		}
	}
}

// progressUpTo returns a function that adds to the completed bytes, up to a limit.
func (r *restoreJob) progressUpTo(limit uint64) func(bytes int) error {
	return func(bytes int) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.progress.Done = min(r.progress.Done+uint64(bytes), limit)
		return r.ctx.Err()
	}
}

// loadRun restores partitions that come from the same part of the backup.
func (r *restoreJob) loadRun(from source, run []uint32) error {
	r.mu.Lock()
	before, size := r.progress.Done, from.ReadBytes(run)
	r.mu.Unlock()
	stores, err := from.Load(r.ctx, run, r.progressUpTo(before+size)) // size is an estimate
	if err != nil {
		return err
	}
	replicas := make([]*initialReplica, len(run))
	for i, p := range run {
		if replicas[i], err = r.restorer.writeInitialSnapshot(p, r.m, stores[i], from.Newest(p)); err != nil {
			return err
		}
	}
	for i, p := range run { // record a run only when it is complete
		r.loaded[p] = replicas[i]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.Done = before + size
	return nil
}

// writeInitialSnapshot writes the first snapshot of a restored replica.
func (rs *Restorer) writeInitialSnapshot(
	p uint32, m *cluster.Map, st *store.Store, newest cluster.Millis,
) (_ *initialReplica, err error) {
	defer store.CatchFailure(&err)
	initial, memory := m.Initial[p], rs.measure(m, st)
	id := replicaOn(initial, rs.rt.ID).ID
	b := &replica.InitialState{Newest: int64(newest), Hash: fmt.Sprintf("%016x", st.Hash()), Shape: replica.InitialShape(m, p)}
	// The timestamp keeps file names unique across attempts.
	b.File = fmt.Sprintf("p%05d-r%d-restored-%d.snap", p, id, rs.rt.Clock.WallMillis())
	f, err := wal.CreateSnapshotFile(rs.config.FS, rs.config.Log.SnapshotDir(), b.File)
	if err != nil {
		return nil, err
	}
	snapshot := st.Snapshot()
	defer snapshot.Release()
	files, err := snapshot.WriteLocal(f)
	if err != nil {
		f.Abort()
		return nil, err
	}
	files.Close() // the store holds them until its replica starts
	if b.Size, b.CRC, err = f.Commit(); err != nil {
		return nil, err
	}
	w, err := replica.CreateWithState(p, id, initial, b)
	return &initialReplica{write: w, state: st, memory: memory}, err
}

// collect returns the loaded replicas.
func (r *restoreJob) collect() *Restored {
	result := &Restored{Map: r.m, States: map[uint32]*store.Store{}}
	for p := range r.m.Initial {
		if c := r.loaded[uint32(p)]; c != nil {
			result.Writes = append(result.Writes, c.write)
			result.States[uint32(p)] = c.state
		}
	}
	return result
}

// removeSnapshots deletes the snapshots of a superseded restore. Any that remain are deleted at the next start.
func (r *restoreJob) removeSnapshots() {
	s := r.restorer
	for _, c := range r.loaded {
		c.state.CloseFiles()
		if err := s.config.FS.Remove(path.Join(s.config.Log.SnapshotDir(), c.write.Snapshot.File)); err != nil {
			s.rt.Logger.Warn("failed to delete an unused snapshot; it will be deleted at the next start", "error", err)
		}
	}
}
