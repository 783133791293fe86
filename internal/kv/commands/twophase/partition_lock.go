package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// addPartitionLocks adds a partition lock for every partition that one of the commands operates on as a whole. If the
// commands run on gathered keys rather than in place, they see only those keys; see KeyPattern and isBroadcast.
func (p *Plan) addPartitionLocks(commands []*command.Call, inPlace bool) (locks bool, errMsg string) {
	for _, c := range commands {
		partitions := p.router.AffectedPartitions(c.Spec, c.Args)
		if _, listed := c.Spec.KeyPattern(c.Args); !inPlace && !listed && len(partitions) > 0 && !isBroadcast(c) {
			return false, "ERR SWAPDB must be the only command in its transaction"
		}
		if inPlace || isBroadcast(c) {
			for _, partition := range partitions {
				p.participant(partition).addKey(p.router.PartitionLockKey(partition))
				locks = true
			}
		}
	}
	if len(p.Participants) == 0 { // a plan needs at least one participant
		p.participant(p.router.Partition(p.router.Slot(nil))).addKey(nil)
	}
	return locks, ""
}

// MaxLockedKeys is the number of keys above which a call with command.Call.Atomic locks its partitions instead. Locking a key costs
// far more than reading or deleting it.
const MaxLockedKeys = 10_000

// lockInBulk makes the plan lock the partitions of a call with many keys, and reports whether it did.
func (p *Plan) lockInBulk(c *command.Call) bool {
	if !c.Atomic {
		return false
	}
	if first, last, step := c.Spec.KeyRange(c.Args); last-first < MaxLockedKeys*step {
		return false
	}
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		p.participant(p.router.Partition(p.router.Slot(key)))
		return false
	})
	for _, at := range p.Participants {
		at.addKey(p.router.PartitionLockKey(at.Partition))
	}
	return true
}

// isBroadcast reports whether a command is a write to all partitions that reads no keys, such as FLUSHALL or SCRIPT LOAD. It runs on
// the gathered keys, and again in each partition before they are written back.
func isBroadcast(c *command.Call) bool {
	_, listed := c.Spec.KeyPattern(c.Args)
	return c.Spec.Scope == command.Partitions && c.Spec.IsWrite() && c.Spec.Phases == nil && !listed
}

// needsGathering reports whether a command must run on gathered keys. KEYS does because it is slow: the keys are listed
// before any lock is taken.
func needsGathering(c *command.Call) bool {
	return c.Spec.Name == "keys" || c.Spec.AccessesUndeclared != nil && c.Spec.AccessesUndeclared(c.Spec, c.Args)
}

// lockUndeclared adds a lock on the whole partition for each command that runs in its own partition and may use undeclared
// keys there. It reports whether it added any.
func (p *Plan) lockUndeclared(commands []*command.Call) (added bool) {
	for _, c := range commands {
		if c.Spec.HasKeys() && c.Spec.UsesUndeclaredKeys(c.Args) {
			partition, _ := p.router.OnePartition(c.Spec, c.Args)
			p.participant(partition).addKey(p.router.PartitionLockKey(partition))
			added = true
		}
	}
	return added
}

// lockForKeyless makes a participant of the partition that runs the commands without keys, unless it is one. It reports whether it did.
func (p *Plan) lockForKeyless(commands *routing.Fanout) (added bool) {
	const partition = 0 // see routing.Router.OnePartition
	if len(commands.Calls(partition)) == 0 || len(p.participant(partition).keys) > 0 {
		return false
	}
	p.participant(partition).addKey(p.router.PartitionLockKey(partition))
	return true
}
