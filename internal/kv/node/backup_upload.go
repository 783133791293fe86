package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/backup"
	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/capacity"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

const (
	// maxConcurrentUploads is the number of partitions uploaded at a time: one is compressed while the other waits for
	// the network.
	maxConcurrentUploads = 2
	// uploadSleepRatio limits the two uploads to a quarter of a CPU in total, enough for 2 GB a minute.
	uploadSleepRatio = 7
	// uploadAttempts is the number of attempts per partition. The backoff starts at uploadBackoff and doubles.
	uploadAttempts = 5
	uploadBackoff  = time.Second
)

// upload is the progress of uploading a snapshot set.
type upload struct {
	begun   bool
	done    atomic.Uint64 // bytes of keys and values
	stored  []backup.StoredSnapshot
	problem *cluster.BackupProblem
}

// UploadSnapshots implements backup.Member.
func (n *Node) UploadSnapshots(_ context.Context, u backup.UploadRequest) error {
	c, err := n.snapshotSets.find(u.Cut, n.clock.Monotonic())
	if err != nil {
		return err
	}
	if n.opts.OpenBackups == nil {
		return fmt.Errorf("this node is not configured to access a backup location: %w", cluster.ErrInvalid)
	}
	place, err := n.opts.OpenBackups(u.Place)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.upload.begun {
		return nil
	}
	c.upload.begun = true
	n.background(func() { n.upload(c, &u, place) })
	return nil
}

// upload uploads all snapshots of a set to the backup location, in partition order.
func (n *Node) upload(c *snapshotSet, u *backup.UploadRequest, place bucket.Bucket) {
	stop := n.cancelOnStop(c)
	defer stop()
	states := make(chan *partitionSnapshot)
	var workers sync.WaitGroup
	for range maxConcurrentUploads {
		workers.Go(func() {
			for s := range states {
				n.uploadSnapshot(c, u, place, s.frozen)
			}
		})
	}
	for _, s := range c.all() {
		select {
		case states <- s:
		case <-c.ctx.Done():
		}
	}
	close(states)
	workers.Wait()
}

// cancelOnStop cancels the set's context if the node stops before the returned function is called.
func (n *Node) cancelOnStop(c *snapshotSet) (stop func()) {
	over := make(chan struct{})
	go func() {
		select {
		case <-n.stopping:
			c.cancel()
		case <-over:
		}
	}()
	return func() { close(over) }
}

// uploadSnapshot uploads one snapshot and releases it.
func (n *Node) uploadSnapshot(c *snapshotSet, u *backup.UploadRequest, place bucket.Bucket, frozen *replica.Frozen) {
	partition := frozen.Partition
	if c.take(partition) == nil {
		return
	}
	defer c.remove(partition)
	defer frozen.Release()
	var err error
	for try := range uploadAttempts {
		var size int64
		var crc uint32
		counted := &progressWriter{done: &c.upload.done, limit: frozen.Bytes, pace: n.newPacer(uploadSleepRatio)}
		size, crc, err = backup.PutSnapshot(c.ctx, place, u.Object(int(partition)), func(w io.Writer) error {
			counted.w = w
			_, err := frozen.WriteTo(counted)
			return err
		})
		if err == nil {
			counted.complete()
			c.recordStored(backup.StoredSnapshot{Number: partition, Size: size, CRC: crc})
			return
		}
		counted.rollback()
		if isPermanent(err) {
			break
		}
		select {
		case <-time.After(uploadBackoff << try):
		case <-c.ctx.Done():
		}
		if c.ctx.Err() != nil {
			return // the reason is reported by the code that canceled
		}
	}
	problem := backup.ProblemOf(fmt.Errorf("partition %d: %w", partition, err))
	n.logger.Warn("failed to upload a backup snapshot", "partition", partition, "reason", problem.Reason, "error", err)
	c.fail(problem)
}

// isPermanent reports whether retrying an upload after err is pointless.
func isPermanent(err error) bool {
	return errors.Is(err, bucket.ErrNoBucket) || errors.Is(err, bucket.ErrAccessDenied) || errors.Is(err, bucket.ErrFull)
}

// remove deletes a released snapshot from the set.
func (c *snapshotSet) remove(partition uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.snapshots, partition)
}

func (c *snapshotSet) recordStored(s backup.StoredSnapshot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.upload.stored = append(c.upload.stored, s)
}

// fail releases the set and records the first problem for status requests.
func (c *snapshotSet) fail(problem *cluster.BackupProblem) {
	c.mu.Lock()
	if c.upload.problem == nil {
		c.upload.problem = problem
	}
	c.mu.Unlock()
	c.release()
}

// UploadStatus implements backup.Member.
func (n *Node) UploadStatus(_ context.Context, name string) (*backup.UploadProgress, error) {
	c, err := n.snapshotSets.find(name, n.clock.Monotonic())
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return &backup.UploadProgress{Done: c.upload.done.Load(), Stored: append([]backup.StoredSnapshot(nil), c.upload.stored...), Problem: c.upload.problem}, nil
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
func (c *progressWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.add(min(uint64(n), c.limit-c.bytes))
	c.pace()
	return n, err
}

func (c *progressWriter) add(n uint64) {
	c.bytes += n
	c.done.Add(n)
}

func (c *progressWriter) complete() { c.add(c.limit - c.bytes) }

func (c *progressWriter) rollback() {
	c.done.Add(-c.bytes)
	c.bytes = 0
}

// expireSnapshotSets releases snapshot sets that have been abandoned. It also aborts them if writes are starved of the
// memory that they pin, or soon will be.
func (n *Node) expireSnapshotSets(now int64, memory capacity.Usage, starved bool) {
	cs := &n.snapshotSets
	used, limit, last := uint64(memory.Live+memory.Garbage), uint64(memory.Limit), cs.lastUsed
	cs.lastUsed = used
	cs.mu.Lock()
	all := make([]*snapshotSet, 0, len(cs.open))
	for _, c := range cs.open {
		all = append(all, c)
	}
	cs.mu.Unlock()
	if len(all) == 0 {
		return
	}
	soon := used // extrapolated two checks ahead
	if used > last {
		soon += 2 * (used - last)
	}
	for _, c := range all {
		c.mu.Lock()
		forgotten := time.Duration(now-c.lastAccess) > backup.SnapshotIdleTimeout
		c.mu.Unlock()
		switch {
		case forgotten:
			n.logger.Warn("released the snapshots of an abandoned backup")
			n.snapshotSets.close(c.name)
		case starved, limit > 0 && soon >= limit && used > c.used:
			n.logger.Warn("released the snapshots of a backup because writes need the memory", "used", used, "limit", limit)
			c.fail(&cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: fmt.Sprintf(
				"node %s aborted the backup because writes needed its memory (%d of %d bytes are in use): run the backup when fewer keys "+
					"are changing, or give the nodes more memory",
				n.opts.Name, used, limit)})
		}
	}
}
