package node

import (
	"fmt"
	"path"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// initialReplica is a restored replica that is ready to start.
type initialReplica struct {
	write *wal.Write
	state *store.Store
}

// load restores the replicas that are still missing.
func (r *restoreJob) load() error {
	n := r.node
	place, err := n.opts.OpenRestore(r.m.Restore.Place)
	if err != nil {
		return err
	}
	from, err := backup.BeginRestore(r.ctx, place, r.m, n.dir)
	if err != nil {
		return err
	}
	defer from.Close()
	var mine, missing []uint32
	for p, initial := range r.m.Initial {
		if replicaOn(initial, n.id) == nil {
			continue
		}
		mine = append(mine, uint32(p))
		if r.loaded[uint32(p)] == nil { // otherwise loaded by an earlier attempt
			missing = append(missing, uint32(p))
		}
	}
	if err := r.checkCapacity(from, mine); err != nil {
		return err
	}
	r.initProgress(from, mine)
	if err := from.ReadLog(r.ctx, missing); err != nil {
		return err
	}
	for _, run := range from.Groups(missing) {
		if err := r.loadRun(from, run); err != nil {
			return err
		}
	}
	return nil
}

// checkCapacity returns an error if the partitions would not fit into memory or on the volume.
func (r *restoreJob) checkCapacity(from *backup.Restorer, partitions []uint32) error {
	n := r.node
	var memory, disk uint64
	for _, p := range partitions {
		keys, bytes := from.Size(p)
		memory += bytes + bytes/16 + 16*keys // partly filled blocks, and the index
		disk += bytes + bytes/8
		if r.m.Restore.Until > 0 {
			disk += bytes // temporary space for the archived log
		}
	}
	problem := func(format string, args ...any) error {
		return &cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: fmt.Sprintf(format, args...)}
	}
	const unit = 1 << 20
	if limit := n.MemoryLimit(); limit > 0 && memory > limit {
		return problem("its part of the backup needs %d MiB of memory, but the limit for data is %d MiB: give the nodes more memory, or "+
			"recreate the cluster with more nodes", memory/unit, limit/unit)
	}
	if usage := n.log.Usage(); usage.Total > 0 && disk > usage.Free {
		return problem("its part of the backup needs %d MiB on the volume, but only %d MiB is free: give the nodes larger volumes, or "+
			"recreate the cluster with more nodes", disk/unit, usage.Free/unit)
	}
	return nil
}

// initProgress computes the total and the already completed bytes.
func (r *restoreJob) initProgress(from *backup.Restorer, mine []uint32) {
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

// loadRun restores partitions that come from the same part of the backup.
func (r *restoreJob) loadRun(from *backup.Restorer, run []uint32) error {
	r.mu.Lock()
	before, size := r.progress.Done, from.ReadBytes(run)
	r.mu.Unlock()
	stores, err := from.Load(r.ctx, run, func(bytes int) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		// The stored size differs slightly from the size in memory, so cap the progress.
		r.progress.Done = min(r.progress.Done+uint64(bytes), before+size)
		return r.ctx.Err()
	})
	if err != nil {
		return err
	}
	copies := make([]*initialReplica, len(run))
	for i, p := range run {
		if copies[i], err = r.node.writeInitialSnapshot(p, r.m.Initial[p], stores[i], from.Newest(p)); err != nil {
			return err
		}
	}
	for i, p := range run { // record a run only when it is complete
		r.loaded[p] = copies[i]
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.Done = before + size
	return nil
}

// writeInitialSnapshot writes the first snapshot of a restored replica.
func (n *Node) writeInitialSnapshot(p uint32, initial []cluster.Replica, st *store.Store, newest cluster.Millis) (*initialReplica, error) {
	id := replicaOn(initial, n.id).ID
	b := &replica.InitialState{Newest: int64(newest), Hash: fmt.Sprintf("%016x", st.Hash())}
	// The timestamp keeps file names unique across attempts.
	b.File = fmt.Sprintf("p%05d-r%d-restored-%d.snap", p, id, n.clock.WallMillis())
	f, err := wal.CreateSnapshotFile(n.fs, n.log.SnapshotDir(), b.File)
	if err != nil {
		return nil, err
	}
	snapshot := st.Snapshot()
	defer snapshot.Release()
	if _, err := snapshot.WriteTo(f); err != nil {
		f.Abort()
		return nil, err
	}
	if b.Size, b.CRC, err = f.Commit(); err != nil {
		return nil, err
	}
	w, err := replica.CreateWithState(p, id, initial, b)
	return &initialReplica{write: w, state: st}, err
}

// initialWrites returns the log writes that create the restored replicas, and their stores.
func (r *restoreJob) initialWrites() (writes []*wal.Write, states map[uint32]*store.Store) {
	states = map[uint32]*store.Store{}
	for p := range r.m.Initial {
		if c := r.loaded[uint32(p)]; c != nil {
			writes = append(writes, c.write)
			states[uint32(p)] = c.state
		}
	}
	return writes, states
}

// removeSnapshots deletes the snapshots of a superseded restore. Any that remain are deleted at the next start.
func (r *restoreJob) removeSnapshots() {
	n := r.node
	for _, c := range r.loaded {
		if err := n.fs.Remove(path.Join(n.log.SnapshotDir(), c.write.Snapshot.File)); err != nil {
			n.logger.Warn("failed to delete an unused snapshot; it will be deleted at the next start", "error", err)
		}
	}
}
