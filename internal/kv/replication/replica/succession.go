package replica

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// succession keeps leadership away from a node whose disk is slow or stalled. A leader proposes its next entry only when the last one
// is on its own disk, so it would delay all writes.
//
// The leader resigns only if a majority of the voters would do better without it. If all disks are slow, it stays.
type succession struct {
	*member
	voter    *voter
	failover *fastFailover

	// target is where the leader's log ended when it wanted to resign, or 0. A voter that has stored that entry has a working disk,
	// whatever has become of its reports.
	target   uint64
	targetAt uint64 // the tick at which it was set
	// retryAt is the earliest tick for the next attempt. Writes wait during a transfer, even one that fails.
	retryAt uint64
}

// disk returns the condition of a voter's disk.
func (m *member) disk(id uint64) cluster.DiskCondition { return m.host.Disk(nodeOf(&m.config, id)) }

// shouldResign reports whether the leader should transfer leadership now. It calls progress only if its disk is sick.
func (s *succession) shouldResign(progress func() []cluster.Progress) bool {
	own := cluster.DiskFine
	if s.leading {
		own = s.host.Disk(s.node)
	}
	if !own.IsSick() || s.ticks < s.retryAt {
		s.target = 0
		return false
	}
	if s.target == 0 {
		s.target, s.targetAt = s.log.LastIndex(), s.ticks
	}
	var better, behind int
	// A leader that is only slow does not make way for a disk that was just as slow a moment ago.
	hasSuccessor := own == cluster.DiskStalled
	for _, p := range progress() {
		isBetter := p.Active && contains(s.config.Voters, p.ID) && s.disk(p.ID) <= cluster.DiskRecovering
		if isBetter && p.Match >= s.target {
			better++
			hasSuccessor = hasSuccessor || s.disk(p.ID) == cluster.DiskFine
		} else if isBetter {
			behind++
		}
	}
	// A stalled leader cannot read what a voter lacks, but its successor can. If that voter's disk hung too, it would have said so by now.
	if own == cluster.DiskStalled && better > 0 && s.ticks-s.targetAt >= uint64(s.timing.ElectionTicks)/2 {
		better += behind
	}
	if better <= len(s.config.Voters)/2 || !hasSuccessor {
		return false
	}
	s.retryAt = s.ticks + 2*uint64(s.timing.ElectionTicks)
	return true
}

// defersCampaign reports whether the replica leaves an election to voters with better disks. It campaigns once they have had their
// chance, or have shown that they lack entries.
func (s *succession) defersCampaign() bool {
	if !s.host.Disk(s.node).IsSick() || s.failover.ahead || s.ticks-s.voter.lastContact > 2*uint64(s.timing.ElectionTicks) {
		return false
	}
	return slices.ContainsFunc(s.config.Voters, func(v cluster.Replica) bool { return !s.host.Disk(v.Node).IsSick() })
}
