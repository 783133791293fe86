package kvcluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// spec.stopped stops and starts a cluster as follows:
//
//	stopped   StatefulSet   replicas      action
//	true      has pods      not in sync   keep the pods and start no new work (freezeSpec)
//	true      has pods      all in sync   scale to 0 in one step
//	true      0 pods        -             query no node and decide nothing
//	false     0 pods        -             recreate the pods of all members
//
// The stopped state is recorded only in the StatefulSet's replica count. It is read uncached, because a stale copy
// would bring the pods back.

// decideStop removes all pods if spec.stopped is set and every replica is in sync. It runs after decideSize and
// overrides it.
func (r *Reconciler) decideStop(_ context.Context, s *scope) error {
	if s.restoreConflict {
		s.replicas, s.departures = 0, nil // pods would serve the retained data
	}
	if !s.kvc.Spec.Stopped {
		return nil
	}
	if !s.isStopped() {
		if s.maintenance.stopBlocker = s.stopBlocker(); s.maintenance.stopBlocker != "" {
			// Do not add pods for a larger spec.nodes: they would be stopped right away.
			s.replicas = min(s.replicas, max(s.liveReplicas(), s.members()))
			return nil
		}
	}
	s.maintenance.stopped, s.replicas, s.departures = true, 0, nil
	return nil
}

// stopBlocker returns why the pods cannot be stopped yet, or "" if they can.
func (s *scope) stopBlocker() string {
	switch p := s.result; {
	case len(s.deletedClaims()) > 0:
		return "the data of the deleted volume claims must be rescued first"
	case p == nil:
		return "the status of the nodes is unavailable"
	case !p.Initialized:
		for _, b := range p.Blocked {
			if b.Reason != coordinator.ReasonWaitingForNodes && b.Reason != coordinator.ReasonTooFewNodes {
				return b.Message
			}
		}
		return "" // no data has been written yet
	case p.Health.FullyRedundant():
		return ""
	default:
		if missing := s.situation().missingReplicas(); missing != "" {
			return missing
		}
		return fmt.Sprintf("%d of %d partitions are fully replicated", p.Health.Full, p.Health.Partitions)
	}
}

// members returns the number of pods needed to cover all members of the map.
func (s *scope) members() (n int) {
	if s.result != nil {
		for _, ordinal := range memberOrdinals(s.kvc.Name, s.result.Members) {
			n = max(n, ordinal+1)
		}
	}
	return n
}

// freezeSpec returns a spec that starts no new changes in a cluster that is about to stop. Moves in flight finish and
// lost replicas are rebuilt; all other changes wait for the next start.
func freezeSpec(spec coordinator.Spec, m *cluster.Map) coordinator.Spec {
	spec.Paused, spec.OnQuorumLoss, spec.ChangeDatabases, spec.ChangeKeyGroups = true, coordinator.QuorumLossWait, false, false
	if m == nil {
		return spec
	}
	spec.ReplicationFactor, spec.VirtualNodes, spec.Settings = m.ReplicationFactor, m.VirtualNodes, m.Settings
	for i := range spec.MemberSlots {
		spec.MemberSlots[i].Wanted = slices.ContainsFunc(m.Members, func(member cluster.Member) bool {
			return member.Name == spec.MemberSlots[i].Name && member.State == cluster.MemberActive
		})
	}
	return spec
}
