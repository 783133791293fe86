package standby

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// arrangeTimeout is how long a failover waits for the coordinator before it does without the later points.
	arrangeTimeout = 10 * time.Second
	// stragglerTimeout is how long a split or merge waits for the nodes that it can do without.
	stragglerTimeout = time.Second
)

// arrangement describes a wait for the cluster map. The zero value means that the standby is not waiting.
type arrangement struct {
	since    time.Time
	reshapes []cluster.Reshape // for the coordinator
	missing  []string          // the names of the nodes that lack the map
}

// problem returns the status of a standby that waits.
func (a *arrangement) problem() *problem {
	const doing = "following a split or merge of the primary's partitions"
	reason := cluster.StandbyReshaping
	if time.Since(a.since) > silenceTimeout {
		reason = cluster.StandbyReshapeBlocked
	}
	if len(a.missing) > 0 {
		return problemf(reason, "%s: waiting for %s to get the cluster map", doing, strings.Join(a.missing, ", "))
	}
	return problemf(reason, "%s: waiting for the coordinator, which must be running and first finishes moving those partitions", doing)
}

// arrange waits until enough nodes have a cluster map with the given splits and merges. optional is set if the standby can stay where
// it is.
func (s *session) arrange(ctx context.Context, plan []cluster.Reshape, optional bool) error {
	if len(plan) == 0 {
		return nil
	}
	if optional && s.view().failover {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, arrangeTimeout)
		defer cancel()
	}
	s.update(func() { s.arranging.since = time.Now() })
	defer s.update(func() { s.arranging = arrangement{} })
	// The map must first record the earlier ones, as it would have on the primary.
	err := poll(ctx, func() bool {
		recorded, known := s.host.Map().SlotMap(), s.host.SlotMap()
		return slices.Equal(recorded.InOrder(), known.InOrder()) && recorded.Merges() == known.Merges()
	})
	if err != nil {
		return err
	}
	s.update(func() { s.arranging.reshapes = plan })
	s.refresh(ctx)
	var m *cluster.Map
	err = poll(ctx, func() bool {
		m = s.host.Map()
		return !slices.ContainsFunc(plan, func(r cluster.Reshape) bool { return !m.HasAdopted(r) })
	})
	if err != nil {
		return err
	}
	adopted := time.Now()
	return poll(ctx, func() bool {
		missing, asked := s.nodesWithout(ctx, m.Revision)
		var names []string
		for _, member := range missing {
			names = append(names, member.Name)
		}
		slices.Sort(names)
		s.update(func() { s.arranging.missing = names })
		return len(missing) == 0 || time.Since(adopted) >= stragglerTimeout && 2*len(missing) < asked && s.mayDoWithout(missing, plan)
	})
}

// nodesWithout returns the nodes that do not confirm a revision of the map, and how many it has asked.
func (s *session) nodesWithout(ctx context.Context, revision uint64) (missing []*cluster.Member, asked int) {
	ctx, cancel := context.WithTimeout(ctx, stragglerTimeout)
	defer cancel()
	var mu sync.Mutex
	_ = s.eachNode(func(member *cluster.Member, node Peer) error {
		has, err := call[uint64](ctx, node, callRevision, nil)
		mu.Lock()
		defer mu.Unlock()
		if asked++; err != nil || *has < revision {
			missing = append(missing, member)
		}
		return nil
	})
	return missing, asked
}

// mayDoWithout reports whether partitions can split or merge before some nodes have the map. A follower then waits for the map before
// it applies the entry, but the only replica of a partition would not.
func (s *session) mayDoWithout(nodes []*cluster.Member, plan []cluster.Reshape) bool {
	return !slices.ContainsFunc(nodes, func(member *cluster.Member) bool {
		return slices.ContainsFunc(plan, func(r cluster.Reshape) bool { return s.host.Leader(r.Parent) == member.ID })
	})
}
