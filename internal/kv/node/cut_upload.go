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
	uploadsAtOnce = 2
	// uploadSleepRatio limits the two uploads to a quarter of a CPU in total, enough for 2 GB a minute.
	uploadRests = 7
	// uploadAttempts is the number of attempts per partition. The backoff starts at uploadBackoff and doubles.
	uploadTries = 5
	uploadPause = time.Second
)

// upload is the progress of uploading a snapshot set.
type upload struct {
	begun   bool
	done    atomic.Uint64 // bytes of keys and values
	stored  []backup.Stored
	problem *cluster.BackupProblem
}

// UploadCut implements backup.Member.
func (n *Node) UploadCut(_ context.Context, u backup.Upload) error {
	c, err := n.cuts.find(u.Cut, n.clock.Monotonic())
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
func (n *Node) upload(c *cut, u *backup.Upload, place bucket.Bucket) {
	stop := n.endWithNode(c)
	defer stop()
	states := make(chan *state)
	var workers sync.WaitGroup
	for range uploadsAtOnce {
		workers.Go(func() {
			for s := range states {
				n.uploadState(c, u, place, s.frozen)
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
func (n *Node) endWithNode(c *cut) (stop func()) {
	over := make(chan struct{})
	go func() {
		select {
		case <-n.stopping:
			c.end()
		case <-over:
		}
	}()
	return func() { close(over) }
}

// uploadSnapshot uploads one snapshot and releases it.
func (n *Node) uploadState(c *cut, u *backup.Upload, place bucket.Bucket, frozen *replica.Frozen) {
	partition := frozen.Partition
	if c.take(partition) == nil {
		return
	}
	defer c.free(partition)
	defer frozen.Release()
	var err error
	for try := range uploadTries {
		var size int64
		var crc uint32
		counted := &counted{done: &c.upload.done, most: frozen.Bytes, rest: n.restFor(uploadRests)}
		size, crc, err = backup.PutState(c.ctx, place, u.Object(int(partition)), func(w io.Writer) error {
			counted.w = w
			_, err := frozen.WriteTo(counted)
			return err
		})
		if err == nil {
			counted.complete()
			c.noteStored(backup.Stored{Number: partition, Size: size, CRC: crc})
			return
		}
		counted.takeBack()
		if lasting(err) {
			break
		}
		select {
		case <-time.After(uploadPause << try):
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
func lasting(err error) bool {
	return errors.Is(err, bucket.ErrNoBucket) || errors.Is(err, bucket.ErrRefused) || errors.Is(err, bucket.ErrFull)
}

// remove deletes a released snapshot from the set.
func (c *cut) free(partition uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.states, partition)
}

func (c *cut) noteStored(s backup.Stored) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.upload.stored = append(c.upload.stored, s)
}

// fail releases the set and records the first problem for status requests.
func (c *cut) fail(problem *cluster.BackupProblem) {
	c.mu.Lock()
	if c.upload.problem == nil {
		c.upload.problem = problem
	}
	c.mu.Unlock()
	c.release()
}

// LookAtCut implements backup.Member.
func (n *Node) LookAtCut(_ context.Context, name string) (*backup.Uploaded, error) {
	c, err := n.cuts.find(name, n.clock.Monotonic())
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return &backup.Uploaded{Done: c.upload.done.Load(), Stored: append([]backup.Stored(nil), c.upload.stored...), Problem: c.upload.problem}, nil
}

// progressWriter throttles the upload of a snapshot so that it does not affect clients, and counts its progress. The
// count is capped at limit because an encoded snapshot is larger than its keys and values.
type counted struct {
	w     io.Writer
	done  *atomic.Uint64
	most  uint64
	bytes uint64 // added to done by this writer
	rest  func()
}

// Write implements io.Writer.
func (c *counted) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.add(min(uint64(n), c.most-c.bytes))
	c.rest()
	return n, err
}

func (c *counted) add(n uint64) {
	c.bytes += n
	c.done.Add(n)
}

func (c *counted) complete() { c.add(c.most - c.bytes) }

func (c *counted) takeBack() {
	c.done.Add(-c.bytes)
	c.bytes = 0
}

// expireSnapshotSets releases snapshot sets that have been abandoned. It also aborts them if writes are starved of the
// memory that they pin, or soon will be.
func (n *Node) lookAfterCuts(now int64, memory capacity.Usage, starved bool) {
	cs := &n.cuts
	used, limit, last := uint64(memory.Live+memory.Garbage), uint64(memory.Limit), cs.last
	cs.last = used
	cs.mu.Lock()
	all := make([]*cut, 0, len(cs.open))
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
		forgotten := time.Duration(now-c.asked) > backup.CutPatience
		c.mu.Unlock()
		switch {
		case forgotten:
			n.logger.Warn("released the snapshots of an abandoned backup")
			n.cuts.close(c.name)
		case starved, limit > 0 && soon >= limit && used > c.used:
			n.logger.Warn("released the snapshots of a backup because writes need the memory", "used", used, "limit", limit)
			c.fail(&cluster.BackupProblem{Reason: cluster.BackupNotEnoughRoom, Message: fmt.Sprintf(
				"node %s aborted the backup because writes needed its memory (%d of %d bytes are in use): run the backup when fewer keys "+
					"are changing, or give the nodes more memory",
				n.opts.Name, used, limit)})
		}
	}
}
