package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// MaxLockedKeys is the number of keys above which a call with command.Call.Atomic locks its partitions instead. Locking a key costs
// far more than reading or deleting it.
const MaxLockedKeys = 10_000

func (p *Plan) lockPartition(partition uint32) {
	p.addKey(p.participant(partition), p.Router.PartitionLockKey(partition))
	p.LocksPartitions = true
}

// lockInBulk locks the partitions of a call with many keys, and reports whether it did.
func (p *Plan) lockInBulk(c *command.Call) bool {
	if !c.Atomic {
		return false
	}
	if first, last, step := c.Spec.KeyRange(c.Args); last-first < MaxLockedKeys*step {
		return false
	}
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		p.owner(key)
		return false
	})
	for _, at := range p.Participants {
		p.lockPartition(at.Partition)
	}
	return true
}

// lockAffected locks every partition that one of the commands operates on as a whole.
func (p *Plan) lockAffected(commands []*command.Call) {
	for _, c := range commands {
		for _, partition := range p.Router.AffectedPartitions(c.Spec, c.Args) {
			p.lockPartition(partition)
		}
	}
	if len(p.Participants) == 0 { // a plan needs at least one participant
		p.addKey(p.owner(nil), nil)
	}
}

// lockUndeclared locks the partition of each command that may use undeclared keys there. It also locks the partition that runs the
// commands without keys, unless that is a participant already.
func (p *Plan) lockUndeclared(commands []*command.Call, divided *routing.Fanout) {
	for _, c := range commands {
		if c.Spec.HasKeys() && c.Spec.UsesUndeclaredKeys(c.Args) {
			partition, _ := p.Router.OnePartition(c.Spec, c.Args)
			p.lockPartition(partition)
		}
	}
	const keyless = 0 // see routing.Router.OnePartition
	if len(divided.Calls(keyless)) > 0 && len(p.participant(keyless).Keys) == 0 {
		p.lockPartition(keyless)
	}
}
