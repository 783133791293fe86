package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/replica"
)

// handOversAtOnce is how many partitions a shard gives away at a time. Each has no leader
// for a moment, and that moment is as long as the work that all of them make together.
const handOversAtOnce = 2

// Drain implements cluster.Admin. When it returns, the other nodes have the outcome of all
// that they had this one do, and ask it no more: it can go without anybody noticing.
func (n *Node) Drain(ctx context.Context) error {
	n.draining.Store(true)
	for calm := false; ; {
		before := n.turnedAway.Load()
		busy := n.handOver()
		if calm && !busy {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("this node still leads partitions or serves requests from other nodes: %w", ctx.Err())
		case <-n.stopped:
			return errStopping
		case <-time.After(n.timing.Tick):
			calm = !busy && n.turnedAway.Load() == before
		}
	}
}

// handOver gives leaderships away, a few at a time. It tells whether there are more that
// another voter could have, or writes whose outcome the next leader will show.
func (n *Node) handOver() (busy bool) {
	for _, s := range n.shards {
		s.do(func() { busy = s.handOver() || slices.ContainsFunc(s.inOrder, (*replica.Replica).Unsettled) || busy })
	}
	return busy
}

// handOver is called again when one of those that it gives away has gone. It goes on
// behind the last one, so that a partition which nobody takes does not keep the others.
func (s *shard) handOver() (underWay bool) {
	count := 0
	for _, r := range s.inOrder {
		if r.HandingOver() {
			count++
		}
	}
	for range s.inOrder {
		if count >= handOversAtOnce {
			break
		}
		s.lastGiven = (s.lastGiven + 1) % len(s.inOrder)
		if r := s.inOrder[s.lastGiven]; !r.HandingOver() && r.HandOver() {
			s.touch(r)
			count++
		}
	}
	return count > 0
}
