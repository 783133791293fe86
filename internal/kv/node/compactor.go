package node

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// compactor decides which replicas must write a snapshot so that the node's log, which they share, can be truncated.
type compactor struct {
	rt       *service.Runtime
	log      *wal.Log
	replicas *replicaSet
	volume   *volume
	ledger   *capacity.Ledger

	measuring   service.DiskJob
	newChildren newChildren
	running     atomic.Bool // set while a replica writes a snapshot
}

// begin reports whether a replica may write a snapshot now. If so, end must follow.
func (c *compactor) begin() bool {
	return c.ledger.MaySnapshot() && c.running.CompareAndSwap(false, true)
}

func (c *compactor) end() { c.running.Store(false) }

// freeSpace measures the volume, and requests the snapshots that are due.
func (c *compactor) freeSpace(now int64, v *router.View) {
	c.measuring.Run(c.rt, housekeepingInterval, func() {
		tight := c.compactForDiskSpace(now)
		isLong := c.compactLongLog(v)
		c.snapshotNewChildren(now, isLong || tight)
	})
}

// compactLongLog compacts the partition that pins the oldest log segment once the log is as large as the data, and
// reports whether it is. Snapshotting more often would dominate the work of a loaded node, and at this rate a restart
// reads at most twice the data. With little data, the log may grow larger.
func (c *compactor) compactLongLog(v *router.View) (isLong bool) {
	if v == nil {
		return false
	}
	p, retained, ok := c.log.OldestPin()
	if !ok || retained < max(4*v.Map.Settings.CompactionBytes, c.ledger.Usage().Live) {
		return false
	}
	if r := c.replicas.Get(p); r != nil {
		c.replicas.Post(r, r.CompactIfCaughtUp)
	}
	return true
}

// compactForDiskSpace requests the snapshots that free space on an almost full volume, and reports whether space is
// tight.
func (c *compactor) compactForDiskSpace(now int64) (tight bool) {
	tight, partitions := c.volume.check(now, c.running.Load())
	for _, p := range partitions {
		if r := c.replicas.Get(p); r != nil {
			c.replicas.Post(r, r.Compact)
		}
	}
	return tight
}

// snapshotNewChildren requests the first snapshots of child partitions when they are due.
func (c *compactor) snapshotNewChildren(now int64, isUrgent bool) {
	for _, r := range c.newChildren.take(now, isUrgent) {
		c.replicas.Post(r, r.Compact)
	}
}
