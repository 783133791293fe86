package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// LoadVolumes implements target.Maintainer. Kubernetes nodes and persistent volumes are cluster-scoped; without
// permission to read them, only claims and storage classes are filled in.
func (cl *Cluster) LoadVolumes(ctx context.Context, o *target.Observation) error {
	var claims corev1.PersistentVolumeClaimList
	err := cl.client.List(ctx, &claims, client.InNamespace(cl.key.Namespace),
		client.MatchingLabelsSelector{Selector: objects.Selector(cl.key.Name)})
	if err != nil {
		return fmt.Errorf("list the volume claims of %s: %w", cl, err)
	}
	var machines corev1.NodeList
	err = cl.client.List(ctx, &machines)
	if err != nil && !apierrors.IsForbidden(err) {
		return fmt.Errorf("list Kubernetes nodes: %w", err)
	}
	knowsMachines := err == nil
	for i := range o.Nodes {
		n := &o.Nodes[i]
		n.MachineDown = slices.ContainsFunc(machines.Items, func(m corev1.Node) bool { return m.Name == n.Machine && isDown(&m) })
	}
	for i := range claims.Items {
		claim := &claims.Items[i]
		ordinal, ok := objects.ClaimOrdinal(cl.key.Name, claim.Name)
		n := o.Node(objects.PodName(cl.key.Name, ordinal))
		if !ok || n == nil {
			continue
		}
		n.Volume = &target.Volume{Claim: claim.Name, Class: ptr.Deref(claim.Spec.StorageClassName, ""), Deleted: claim.DeletionTimestamp != nil}
		if n.Volume.Unbound = claim.Spec.VolumeName == ""; n.Volume.Unbound {
			continue
		}
		pv := &corev1.PersistentVolume{}
		if err := cl.client.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, pv); err != nil {
			if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) {
				continue
			}
			return fmt.Errorf("read the volume of %s: %w", claim.Name, err)
		}
		host := objects.HostOf(pv, claim)
		if m := pinnedMachine(pv, machines.Items); m != nil {
			n.Volume.Machine, n.Volume.Cordoned = m.Name, m.Spec.Unschedulable
		} else if host != nil && knowsMachines && isDeleted(host, machines.Items) {
			n.Volume.Machine, n.Volume.MachineDeleted = host.Name, true
		}
	}
	return nil
}

// isDown reports whether a machine is not ready, and lacks the taint that lets Kubernetes delete its pods without the kubelet.
func isDown(m *corev1.Node) bool {
	return objects.IsMachineNotReady(m) && !objects.IsMachineOutOfService(m)
}

// isDeleted reports whether none of the machines is the host.
func isDeleted(host *objects.VolumeHost, machines []corev1.Node) bool {
	return !slices.ContainsFunc(machines, func(m corev1.Node) bool {
		return m.Name == host.Name || (host.Labels != nil && labels.SelectorFromSet(host.Labels).Matches(labels.Set(m.Labels)))
	})
}

// pinnedMachine returns the only machine that satisfies the volume's node affinity, or nil.
func pinnedMachine(pv *corev1.PersistentVolume, machines []corev1.Node) *corev1.Node {
	if pv.Spec.NodeAffinity == nil || pv.Spec.NodeAffinity.Required == nil {
		return nil
	}
	var only *corev1.Node
	for i := range machines {
		m := &machines[i]
		if !slices.ContainsFunc(pv.Spec.NodeAffinity.Required.NodeSelectorTerms,
			func(t corev1.NodeSelectorTerm) bool { return matchesTerm(t, m) }) {
			continue
		}
		if only != nil {
			return nil // several machines match
		}
		only = m
	}
	return only
}

// matchesTerm reports whether m satisfies all requirements of term.
func matchesTerm(term corev1.NodeSelectorTerm, m *corev1.Node) bool {
	meets := func(wants []corev1.NodeSelectorRequirement, has labels.Set) bool {
		for _, w := range wants {
			// Node selector operators are label selector operators with a different spelling.
			r, err := labels.NewRequirement(w.Key, operators[w.Operator], w.Values)
			if err != nil || !r.Matches(has) {
				return false
			}
		}
		return true
	}
	return meets(term.MatchExpressions, m.Labels) && meets(term.MatchFields, labels.Set{"metadata.name": m.Name})
}

var operators = map[corev1.NodeSelectorOperator]selection.Operator{
	corev1.NodeSelectorOpIn: selection.In, corev1.NodeSelectorOpNotIn: selection.NotIn,
	corev1.NodeSelectorOpExists: selection.Exists, corev1.NodeSelectorOpDoesNotExist: selection.DoesNotExist,
	corev1.NodeSelectorOpGt: selection.GreaterThan, corev1.NodeSelectorOpLt: selection.LessThan,
}

// explainVolumes adds the claim and storage class to the errors of nodes that cannot start because of their volume. It
// is best effort and omits whatever it cannot read.
func (cl *Cluster) explainVolumes(ctx context.Context, o *target.Observation) {
	if cl.LoadVolumes(ctx, o) != nil {
		return
	}
	for i := range o.Nodes {
		n := &o.Nodes[i]
		// All of the scheduler's volume-related messages contain this word.
		if n.Err == nil || n.Volume == nil || !strings.Contains(strings.ToLower(n.Err.Error()), "persistentvolume") {
			continue
		}
		switch class := n.Volume.Class; {
		case n.Volume.MachineDeleted:
			n.Err = fmt.Errorf("its volume (claim %s) is on machine %s, which no longer exists", n.Volume.Claim, n.Volume.Machine)
		case n.Volume.Machine != "" && n.Volume.Cordoned:
			n.Err = fmt.Errorf("its volume (claim %s) is on machine %s, which is cordoned", n.Volume.Claim, n.Volume.Machine)
		case n.Volume.Machine != "":
			n.Err = fmt.Errorf("its volume (claim %s) is on machine %s, where the pod cannot run: %w", n.Volume.Claim, n.Volume.Machine, n.Err)
		case class == "":
			n.Err = fmt.Errorf("its volume claim %s is pending: it has no storage class, and there is no default storage class", n.Volume.Claim)
		case apierrors.IsNotFound(cl.client.Get(ctx, client.ObjectKey{Name: class}, &storagev1.StorageClass{})):
			n.Err = fmt.Errorf("its volume claim %s is pending: storage class %s does not exist", n.Volume.Claim, class)
		default:
			n.Err = fmt.Errorf("its volume claim %s is waiting for a volume of storage class %s: %w", n.Volume.Claim, class, n.Err)
		}
	}
}
