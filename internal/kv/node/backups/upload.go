package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// maxConcurrentUploads is the number of partitions uploaded at a time: one is compressed while the other waits for
	// the network.
	maxConcurrentUploads = 2
	// The uploads use 1/uploadCPUShare of a CPU in total, enough for 2 GB a minute.
	uploadCPUShare = 4
	// uploadAttempts is the number of attempts per partition. The backoff starts at uploadBackoff and doubles.
	uploadAttempts = 5
	uploadBackoff  = time.Second
)

// upload is the progress of uploading a snapshot set.
type upload struct {
	started bool
	done    atomic.Uint64 // bytes of keys and values
	stored  []manager.StoredSnapshot
	problem *cluster.BackupProblem
	retry   bool // see manager.UploadProgress
}

// UploadSnapshots implements manager.Member.
func (sn *Snapshots) UploadSnapshots(_ context.Context, u backup.UploadRequest) error {
	c, err := sn.find(u.SetName, sn.rt.Clock.Monotonic())
	if err != nil {
		return err
	}
	if sn.openLocation == nil {
		return fmt.Errorf("this node is not configured to access a backup location: %w", cluster.ErrInvalid)
	}
	location, err := sn.openLocation(u.Location)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.upload.started {
		return nil
	}
	c.upload.started = true
	sn.rt.Background(func() {
		workers, put := min(maxConcurrentUploads, len(c.all())), putSnapshot(&u, location)
		if u.Layers != nil {
			workers, put = 1, putLayer(&u, location) // a layer has two objects, which are uploaded together
			for _, s := range c.all() {
				s.frozen.Sort()
			}
		}
		c.detach()
		for range workers {
			sn.rt.Background(func() { sn.upload(c, put, workers*uploadCPUShare-1) })
		}
	})
	return nil
}

// putFunc stores the snapshot that write produces in the backup location.
type putFunc func(ctx context.Context, f *replica.Frozen, write func(io.Writer) error) (manager.StoredSnapshot, error)

func putSnapshot(u *backup.UploadRequest, location bucket.Bucket) putFunc {
	return func(ctx context.Context, f *replica.Frozen, write func(io.Writer) error) (manager.StoredSnapshot, error) {
		size, crc, err := backup.PutSnapshot(ctx, location, u.Object(int(f.Partition)), write)
		return manager.StoredSnapshot{Number: f.Partition, Size: size, CRC: crc}, err
	}
}

func putLayer(u *backup.UploadRequest, location bucket.Bucket) putFunc {
	uploader := backup.NewLayerUploader(location, u)
	return func(ctx context.Context, f *replica.Frozen, write func(io.Writer) error) (manager.StoredSnapshot, error) {
		layers, err := uploader.Put(ctx, int(f.Partition), f.Bytes, write)
		return manager.StoredSnapshot{Number: f.Partition, Layers: layers}, err
	}
}

// upload uploads the snapshots of a set that no other call has taken, in partition order. It sleeps sleepRatio times as long as it works.
func (sn *Snapshots) upload(c *snapshotSet, put putFunc, sleepRatio int) {
	stop := sn.cancelOnStop(c)
	defer stop()
	for _, s := range c.all() {
		if c.ctx.Err() == nil {
			sn.uploadSnapshot(c, s.frozen, put, sleepRatio)
		}
	}
}

// cancelOnStop cancels the set's context if the node stops before the returned function is called.
func (sn *Snapshots) cancelOnStop(c *snapshotSet) (stop func()) {
	over := make(chan struct{})
	go func() {
		select {
		case <-sn.rt.Stopping():
			c.cancel()
		case <-over:
		}
	}()
	return func() { close(over) }
}

// uploadSnapshot uploads one snapshot and releases it.
func (sn *Snapshots) uploadSnapshot(c *snapshotSet, frozen *replica.Frozen, put putFunc, sleepRatio int) {
	partition := frozen.Partition
	if c.take(partition) == nil {
		return
	}
	defer c.remove(partition)
	defer frozen.Release()
	var err error
	var isRevoked atomic.Bool
	for try := range uploadAttempts {
		var stored manager.StoredSnapshot
		counted := &progressWriter{done: &c.upload.done, limit: frozen.Bytes, pace: sn.newPacer(sleepRatio)}
		stored, err = put(c.ctx, frozen, func(w io.Writer) error {
			counted.w = w
			_, err := frozen.WriteTo(counted)
			isRevoked.Store(errors.Is(err, store.ErrRevoked))
			return err
		})
		if err == nil {
			counted.complete()
			c.recordStored(stored)
			return
		}
		counted.rollback()
		if isRevoked.Load() {
			sn.abort(c, sn.memory.Usage())
			return
		}
		if isPermanent(err) {
			break
		}
		if sn.rt.Sleep(c.ctx, uploadBackoff<<try) != nil {
			return // the reason is reported by the code that canceled
		}
	}
	problem := backup.ProblemOf(fmt.Errorf("partition %d: %w", partition, err))
	sn.rt.Logger.Warn("failed to upload a backup snapshot", "partition", partition, "reason", problem.Reason, "error", err)
	c.fail(problem, false)
}

// isPermanent reports whether retrying an upload after err is pointless.
func isPermanent(err error) bool {
	return errors.Is(err, bucket.ErrNoBucket) || errors.Is(err, bucket.ErrAccessDenied) || errors.Is(err, bucket.ErrFull)
}

// remove deletes a released snapshot from the set.
func (set *snapshotSet) remove(partition uint32) {
	set.mu.Lock()
	defer set.mu.Unlock()
	delete(set.snapshots, partition)
}

func (set *snapshotSet) recordStored(s manager.StoredSnapshot) {
	set.mu.Lock()
	defer set.mu.Unlock()
	set.upload.stored = append(set.upload.stored, s)
}

// fail releases the set and records the first problem for status requests.
func (set *snapshotSet) fail(problem *cluster.BackupProblem, retry bool) {
	set.mu.Lock()
	if set.upload.problem == nil {
		set.upload.problem, set.upload.retry = problem, retry
	}
	set.mu.Unlock()
	set.release()
}

// UploadStatus implements manager.Member.
func (sn *Snapshots) UploadStatus(_ context.Context, name string) (*manager.UploadProgress, error) {
	c, err := sn.find(name, sn.rt.Clock.Monotonic())
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return &manager.UploadProgress{
		Done: c.upload.done.Load(), Stored: slices.Clone(c.upload.stored), Problem: c.upload.problem, Retry: c.upload.retry,
	}, nil
}

// progressWriter throttles the upload of a snapshot so that it does not affect clients, and counts its progress. The
// count is capped at limit because an encoded snapshot is larger than its keys and values.
type progressWriter struct {
	w     io.Writer
	done  *atomic.Uint64
	limit uint64
	bytes uint64 // added to done by this writer
	pace  func()
}

// Write implements io.Writer.
func (w *progressWriter) Write(b []byte) (int, error) {
	n, err := w.w.Write(b)
	w.add(min(uint64(n), w.limit-w.bytes))
	w.pace()
	return n, err
}

func (w *progressWriter) add(n uint64) {
	w.bytes += n
	w.done.Add(n)
}

func (w *progressWriter) complete() { w.add(w.limit - w.bytes) }

func (w *progressWriter) rollback() {
	w.done.Add(-w.bytes)
	w.bytes = 0
}

// Tick implements service.Service.
func (sn *Snapshots) Tick(now int64) { sn.expire(now, sn.memory.Usage(), sn.memory.IsStarved()) }

// expire releases snapshot sets that have been abandoned. It also aborts them if writes are starved of the
// memory that they pin, or soon will be. A cache is always full, so only the data that cannot be evicted predicts that.
func (sn *Snapshots) expire(now int64, memory capacity.Usage, starved bool) {
	used, limit, last := uint64(memory.Live+memory.Garbage), uint64(memory.Limit), sn.lastUsed
	sn.lastUsed = used
	sn.mu.Lock()
	all := make([]*snapshotSet, 0, len(sn.open))
	for _, c := range sn.open {
		all = append(all, c)
	}
	sn.mu.Unlock()
	if sn.headroom.expire(now, len(all) > 0); len(all) == 0 {
		return
	}
	for _, c := range all {
		soon := used // extrapolated two checks ahead, from the growth since the set was opened
		if before := max(last, c.used); used > before {
			soon += 2 * (used - before)
		}
		c.mu.Lock()
		forgotten := time.Duration(now-c.lastAccess) > manager.SnapshotIdleTimeout
		finished := c.released || c.upload.started && len(c.snapshots) == 0
		c.mu.Unlock()
		switch {
		case forgotten:
			sn.rt.Logger.Warn("released the snapshots of an abandoned backup")
			sn.closeSet(c.name)
		case finished, manager.ForPosition.IsOf(c.name):
		case starved, limit > 0 && soon >= limit+uint64(memory.Evictable) && used > c.used:
			if sn.tiered && !isWorthAborting(c.pinned(), memory.Limit, starved) {
				continue
			}
			sn.abort(c, memory)
		}
	}
}

// abort fails a backup because writes need the memory that its snapshots pin.
func (sn *Snapshots) abort(c *snapshotSet, memory capacity.Usage) {
	used := memory.Live + memory.Garbage
	sn.rt.Logger.Warn("released the snapshots of a backup because writes need the memory", "used", used, "limit", memory.Limit)
	c.fail(&cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: fmt.Sprintf(
		"node %s aborted the backup because writes needed its memory (%d of %d bytes are in use): run the backup when fewer keys "+
			"are changing, or give the nodes more memory",
		sn.rt.Name, used, memory.Limit)}, sn.headroom.grow())
}

// Below 1/minPinnedShare of the memory limit, what a set pins is too little to abort it as a precaution.
const minPinnedShare = 20

// isWorthAborting reports whether a node with tiering gains enough by aborting a set that pins that much data. Such a node is always
// almost full, but has moved the snapshots with cold values to its volume.
func isWorthAborting(pinned, limit int64, starved bool) bool {
	return pinned > limit/minPinnedShare || starved && pinned > 0
}
