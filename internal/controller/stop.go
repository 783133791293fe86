package controller

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
)

// How a cluster stops and starts (spec.stopped):
//
//	stopped   StatefulSet   copies       then
//	true      has pods      not whole    the pods stay; nothing new begins (hold)
//	true      has pods      all whole    it goes to 0 pods, all at once
//	true      0 pods        -            nobody is asked, so nothing is decided
//	false     0 pods        -            all members get their pods back
//
// That the StatefulSet has no pods is the memory of it. It is read past the cache: an
// older one would bring the pods back.

// decideStop takes all pods away when spec.stopped asks for it and every copy is whole.
// It comes after decideSize, and has the last word.
func (r *Reconciler) decideStop(_ context.Context, s *scope) error {
	if s.undecided {
		s.replicas, s.departures = 0, nil // pods would serve the data of before
	}
	if !s.kvc.Spec.Stopped {
		return nil
	}
	if !s.atRest() {
		if s.restart.stopWaits = s.mustRun(); s.restart.stopWaits != "" {
			// No pods come for a larger spec.nodes: they would stop at once.
			s.replicas = min(s.replicas, max(s.liveReplicas(), s.members()))
			return nil
		}
	}
	s.restart.stopped, s.replicas, s.departures = true, 0, nil
	return nil
}

// mustRun says why the pods cannot stop yet; empty when they can.
func (s *scope) mustRun() string {
	switch p := s.plane; {
	case p == nil:
		return "the status of the nodes is unavailable"
	case !p.Initialized:
		for _, b := range p.Blocked {
			if b.Reason != coordinator.ReasonWaitingForNodes && b.Reason != coordinator.ReasonTooFewNodes {
				return b.Message
			}
		}
		return "" // nobody has written anything yet
	case p.Health.Whole():
		return ""
	default:
		if missing := s.situation().missingCopies(); missing != "" {
			return missing
		}
		return fmt.Sprintf("%d of %d partitions are fully replicated", p.Health.Full, p.Health.Partitions)
	}
}

// members is how many pods the members of the map need.
func (s *scope) members() (n int) {
	if s.plane != nil {
		for _, ordinal := range memberOrdinals(s.kvc.Name, s.plane.Members) {
			n = max(n, ordinal+1)
		}
	}
	return n
}

// hold makes a spec that changes nothing of a cluster that is about to stop: what is
// under way ends, lost copies are made anew, and whatever else was changed waits for
// the next start.
func hold(spec coordinator.Spec, m *cluster.Map) coordinator.Spec {
	spec.Paused, spec.OnQuorumLoss = true, coordinator.QuorumLossWait
	if m == nil {
		return spec
	}
	spec.ReplicationFactor, spec.VirtualNodes, spec.Settings = m.ReplicationFactor, m.VirtualNodes, m.Settings
	for i := range spec.Seats {
		spec.Seats[i].Wanted = slices.ContainsFunc(m.Members, func(member cluster.Member) bool {
			return member.Name == spec.Seats[i].Name && member.State == cluster.MemberActive
		})
	}
	return spec
}
