package node

import "time"

const (
	// A shard gives memory back for reclaimFor, and then not for reclaimRest: a sixth of its time at most, however many of its
	// partitions were split, or lost large collections.
	reclaimFor  = time.Millisecond
	reclaimRest = 5 * time.Millisecond
	// reclaimSteps bounds it where no time passes.
	reclaimSteps = 50
)

// IsReclaiming tells whether much memory is changing hands, as while partitions split.
func (n *Node) IsReclaiming() bool { return !n.newborn.isCalm(n.clock.Monotonic()) }

// keepReclaiming gives memory back, slice by slice, until there is none.
func (s *shard) keepReclaiming() {
	if s.isReclaiming = s.reclaim(); s.isReclaiming {
		s.node.newborn.notYet(s.node.clock.Monotonic())
		s.node.afterFunc(reclaimRest, func() { s.post(event{fn: s.keepReclaiming}) })
	}
}

// reclaim lets one replica after the other give memory back for a slice of time, and tells whether there may be more.
func (s *shard) reclaim() (more bool) {
	began := s.node.clock.Monotonic()
	for done, steps := 0, 0; done < len(s.inOrder); {
		s.reclaiming %= len(s.inOrder)
		if !s.inOrder[s.reclaiming].Reclaim() {
			done++
			s.reclaiming++
		} else {
			done, steps = 0, steps+1
		}
		if steps == reclaimSteps || time.Duration(s.node.clock.Monotonic()-began) >= reclaimFor {
			return steps > 0
		}
	}
	return false
}
