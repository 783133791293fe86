package txn

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
)

// isExclusive reports whether the group's first call needs all partitions to itself; see workspace.Transaction.Exclusive.
func (g *commitGroup) isExclusive() bool { return len(g.members) > 0 && g.members[0].isExclusive() }

// attemptExclusively locks all partitions before it executes the first call, so no key has to be checked. As in one partition, all
// other calls wait for it.
func (g *commitGroup) attemptExclusively() {
	g.shrink(1)
	g.restart()
	g.cache = workspace.Cache{}
	g.locks.RestrictTo(command.AllDatabases)
	if !g.lockPartitions(g.router.AllPartitions()) {
		return
	}
	switch r := g.execute(); {
	case errors.Is(r.Err, workspace.ErrStale): // a leader has changed
		g.retry(twophase.Result{})
	case r.Err != nil:
		g.handleStop(0, r.Err)
	case g.passesFullNodes(r) && g.fitsReplicas(r):
		g.announceReads(r)
		g.commitIfFits(r)
	}
}

// lockPartitions locks whole partitions, in order. If that fails, the group starts over or is answered, and it returns false.
func (g *commitGroup) lockPartitions(partitions []uint32) bool {
	for _, p := range partitions {
		check := twophase.NewCheck(0)
		r := g.step(g.locks.Lock(p, [][]byte{g.router.PartitionLockKey(p)}, check, true))[0]
		if _, ok := g.handleCheck(check, twophase.CheckReply(r.Reply)); !ok {
			g.failLock(r)
			return false
		}
	}
	return true
}

// failLock is like fail for a request that cannot yield to another transaction. It meets one if recovery has taken a lock away.
func (g *commitGroup) failLock(r twophase.Result) {
	if r.Status == twophase.Locked {
		g.retry(r)
	} else {
		g.fail(r)
	}
}
