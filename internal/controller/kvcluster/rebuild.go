package kvcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// The operator repairs the cluster record by itself:
//
//	ConfigMap                                          repaired from
//	deleted while this process knows its content       that content
//	missing or without a map, but there is a cluster   the nodes
//	older than a node's map                            the nodes

// errRecordRebuilt ends a pass whose earlier phases have seen no record.
var errRecordRebuilt = errors.New("the cluster record has been rebuilt")

// repairRecord returns errRecordRebuilt if it has repaired the record. If that is not possible yet, it sets s.coordinatorErr.
func (r *Reconciler) repairRecord(ctx context.Context, s *scope, runner *coordinatorRunner, record *coordinator.Record) error {
	isLost := record.Map == nil && (record.ClusterID != "" || s.nodesHaveCluster())
	isStale := record.Map != nil && s.nodesAreAhead(record.Map)
	waited := runner.timers.since("record", (isLost || isStale) && !s.isStopped(), r.Clock())
	switch {
	case s.kvc.Spec.Paused:
		return nil
	case record.Map != nil && record.Version == "":
		if err := runner.store.Save(ctx, record); err != nil {
			return s.reportRecordError(err)
		}
		r.event(s, corev1.EventTypeWarning, "RecordRebuilt", "Rebuild", "ConfigMap %s was deleted, and has been created again",
			objects.RecordName(s.kvc.Name))
		return errRecordRebuilt
	case s.isStopped(), !isLost && !isStale:
		return nil
	}
	if isLost { // the cluster may have more members than the spec asks for
		for n := len(s.slots); n < s.claimedOrdinals(); n++ {
			s.slots = append(s.slots, coordinator.MemberSlot{Name: objects.PodName(s.kvc.Name, n)})
		}
	}
	ask, cancel := context.WithTimeout(ctx, tickTimeout/2)
	defer cancel()
	rebuild := coordinator.Rebuild{Old: record, MemberSlots: s.slots, Dial: runner.dial, MajoritySuffices: waited > startGrace}
	rebuilt, err := rebuild.Record(ask)
	switch {
	case err != nil && isStale:
		return nil // the coordinator reports it
	case errors.Is(err, coordinator.ErrNodesEmpty):
		return nil // likewise
	case err != nil:
		s.coordinatorErr = fmt.Sprintf("the cluster record, ConfigMap %s, is lost and will be rebuilt from the nodes: %v",
			objects.RecordName(s.kvc.Name), err)
		return nil
	}
	if err := runner.store.SaveRebuilt(ctx, rebuilt); err != nil {
		return s.reportRecordError(err)
	}
	r.event(s, corev1.EventTypeWarning, "RecordRebuilt", "Rebuild", "rebuilt ConfigMap %s from the nodes: it was lost or out of date",
		objects.RecordName(s.kvc.Name))
	return errRecordRebuilt
}

// reportRecordError sets s.coordinatorErr, or returns a conflict, which the next pass resolves.
func (s *scope) reportRecordError(err error) error {
	if errors.Is(err, cluster.ErrConflict) {
		return err
	}
	s.coordinatorErr = err.Error()
	return nil
}

func (s *scope) nodesHaveCluster() bool {
	return slices.ContainsFunc(s.podNames(), func(pod string) bool { return s.nodeStatuses[pod].ClusterID != "" })
}

func (s *scope) nodesAreAhead(m *cluster.Map) bool {
	return slices.ContainsFunc(s.podNames(), func(pod string) bool {
		n := s.nodeStatuses[pod]
		return n.ClusterID == m.ClusterID && n.Revision > m.Revision
	})
}

// claimedOrdinals returns the number of pods needed to cover all volumes.
func (s *scope) claimedOrdinals() (n int) {
	for ordinal, claim := range s.claims {
		if claim.Spec.VolumeName != "" {
			n = max(n, ordinal+1)
		}
	}
	return n
}

// hasOlderVolumes reports whether some claims existed before the KVCluster. Only their nodes can tell whether they hold a cluster.
func (s *scope) hasOlderVolumes() bool {
	for _, claim := range s.claims {
		if claim.Spec.VolumeName != "" && !claim.CreationTimestamp.After(s.kvc.CreationTimestamp.Time) {
			return true
		}
	}
	return false
}

// recreateRecord creates the missing record of a KVCluster that is being deleted, so that the password and the access settings stay with
// the volumes. If it has no map, the next KVCluster gets that from the nodes. It returns nil if there is nothing to keep.
func (r *Reconciler) recreateRecord(ctx context.Context, s *scope) (*corev1.ConfigMap, error) {
	keepsVolumes := false
	for _, claim := range s.claims {
		keepsVolumes = keepsVolumes || !s.goesWithCluster(claim)
	}
	if s.oldStatus.ClusterID == "" || !keepsVolumes {
		return nil, nil
	}
	store := r.runners.getOrStart(s.kvc).store
	store.Forget()
	record, err := store.Load(ctx)
	if err != nil {
		return nil, nil //nolint:nilerr // a ConfigMap with another owner has the name
	}
	if err := store.SaveAccess(ctx, s.accessInStatus()); err != nil {
		return nil, err
	}
	err = store.Save(ctx, record)
	if apierrors.IsForbidden(err) {
		return nil, nil // the namespace is being deleted
	}
	if err != nil {
		return nil, err
	}
	return r.record(ctx, s)
}
