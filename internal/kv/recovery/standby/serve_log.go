package standby

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// logWait is how long a request for the log waits for the next point.
	logWait = time.Second
	// initialIndex is the index of a new partition's initial state.
	initialIndex = 1
)

// serveLog serves callLog. It asks the leaders for the entries, and all nodes for those that a leader lacks.
func (s *session) serveLog(ctx context.Context, r *LogRequest) (*LogReply, error) {
	if err := s.checkRecipient(r.To); err != nil {
		return nil, err
	}
	if r.Seen != "" {
		s.pause(ctx, logWait, func() bool { return cmp.Or(s.latestPoint, "none") != r.Seen })
	}
	v := s.view()
	if t := v.record.Timeline; t.Number > r.Timeline && t.Primary != s.clusterID && t.Primary != r.From {
		return &LogReply{Rival: t.Primary}, nil
	}
	if t := v.record.Timeline; t.Primary != s.clusterID || t.Number != r.Timeline {
		return nil, fmt.Errorf("the standby follows timeline %d, but the primary of timeline %d is cluster %s: %w",
			r.Timeline, t.Number, t.Primary, cluster.ErrConflict)
	}
	if v.record.Standby != "" && v.record.Standby != r.From { // its position must not decide what the nodes retain
		return &LogReply{Rival: v.record.Standby}, nil
	}
	wanted, slots := map[uint32]Position{}, s.host.SlotMap()
	for p := range uint32(len(slots.Ranges)) {
		// The log of a merged partition is needed until the standby has merged it too.
		if slots.Exists(p) || slots.IsMerged(p) && r.Confirmed[p] < math.MaxInt64 {
			wanted[p] = cmp.Or(r.After[p], Position{Index: initialIndex})
		}
	}
	all := &LogReply{Latest: v.latestPoint}
	_ = s.collect(ctx, all, r.Confirmed, wanted, func(p uint32, id cluster.NodeID) bool { return s.host.Leader(p) == id })
	if len(wanted) > 0 && s.collect(ctx, all, r.Confirmed, wanted, func(uint32, cluster.NodeID) bool { return true }) == nil {
		// All nodes have responded. An election or a new partition can hide entries for a moment, but not from a known leader.
		all.Missing = slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(p uint32) bool {
			return !slots.IsMerged(p) && s.host.Leader(p) == ""
		})
	}
	return all, nil
}

// collect asks each node for the wanted partitions that match, adds the entries to all, and removes those partitions from wanted.
// Every node learns how far the standby is.
func (s *session) collect(
	ctx context.Context, all *LogReply, confirmed map[uint32]uint64, wanted map[uint32]Position, match func(uint32, cluster.NodeID) bool,
) error {
	var mu sync.Mutex
	asked := maps.Clone(wanted)
	return s.eachNode(func(member *cluster.Member, node Peer) error {
		request := LogRequest{After: maps.Clone(asked), Confirmed: confirmed}
		maps.DeleteFunc(request.After, func(p uint32, _ Position) bool { return !match(p, member.ID) })
		if len(request.After) == 0 { // a node that is down must not delay the standby
			s.tasks.Go(func() { _, _ = s.readNode(s.ctx, node, &request) })
			return nil
		}
		reply, err := s.readNode(ctx, node, &request)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		all.Objects, all.More = append(all.Objects, reply.Objects...), all.More || reply.More
		all.Diverged = append(all.Diverged, reply.Diverged...)
		maps.DeleteFunc(wanted, func(p uint32, _ Position) bool { return match(p, member.ID) && !slices.Contains(reply.Missing, p) })
		return nil
	})
}

func (s *session) readNode(ctx context.Context, node Peer, r *LogRequest) (*LogReply, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*callTimeout)
	defer cancel()
	return callForLog(ctx, node, callEntries, r)
}
