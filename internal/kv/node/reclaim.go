package node

import "time"

const (
	// A shard reclaims memory for reclaimSlice and then pauses for reclaimPause. It thus spends at most a sixth of its
	// time on this, however many partitions were split or large collections deleted.
	reclaimSlice = time.Millisecond
	reclaimPause = 5 * time.Millisecond
	// reclaimSteps bounds a slice when the clock is simulated and does not advance.
	reclaimSteps = 50
)

// IsReclaiming reports whether much memory is being reallocated, as during splits.
func (n *Node) IsReclaiming() bool { return !n.compactor.newChildren.isQuiet(n.clock.Monotonic()) }

// keepReclaiming reclaims memory, one slice at a time, until none is left.
func (s *shard) keepReclaiming() {
	if s.isReclaiming = s.reclaim(); s.isReclaiming {
		s.node.compactor.newChildren.markBusy(s.node.clock.Monotonic())
		s.node.rt.AfterFunc(reclaimPause, func() { s.post(event{fn: s.keepReclaiming}) })
	}
}

// reclaim lets the replicas reclaim memory in turn for one slice, and reports whether work may remain.
func (s *shard) reclaim() (more bool) {
	start := s.node.clock.Monotonic()
	for done, steps := 0, 0; done < len(s.inOrder); {
		s.reclaimCursor %= len(s.inOrder)
		if !s.inOrder[s.reclaimCursor].Reclaim() {
			done++
			s.reclaimCursor++
		} else {
			done, steps = 0, steps+1
		}
		if steps == reclaimSteps || time.Duration(s.node.clock.Monotonic()-start) >= reclaimSlice {
			return steps > 0
		}
	}
	return false
}
