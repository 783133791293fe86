package kvcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// What the operator does about a member that does not respond depends on what Kubernetes states about its machine:
//
//	volume                    Node                                 action
//	any                       ready                                wait
//	any                       not ready                            report NodesDown, and wait
//	can be attached           deleted or out of service            wait: Kubernetes moves the pod with its volume
//	local (objects.HostOf)    deleted or out of service, for       replaceVolume, once the volume's partitions have a
//	                          longer than goneGrace                quorum without it

// goneGrace is how long a machine must stay gone. A kubelet registers its Node again when it restarts, which Kubernetes gives 40
// seconds before it deletes the pods (quarantineTime in pkg/controller/podgc).
const goneGrace = time.Minute

// machineCheck is what Kubernetes has stated about the machine of a member that does not respond.
type machineCheck struct {
	// The check is repeated after podGrace, or as soon as the pod or the claim changes.
	at         time.Time
	podVersion string
	claim      types.UID

	problem   string    // such as "machine worker-2 is not ready", or empty
	goneSince time.Time // zero unless the volume is local to a machine that is gone
}

// checkMachines looks up the machines of the members that do not respond. The cache has neither volumes nor the state of Nodes, so it
// asks the API server. A failure only postpones a repair.
func (r *Reconciler) checkMachines(ctx context.Context, s *scope) error {
	if s.result == nil {
		return nil
	}
	runner, now := r.runners.getOrStart(s.kvc), r.Clock()
	checks, stranded := map[string]machineCheck{}, map[types.UID]bool{}
	for _, m := range s.result.Members {
		ordinal, _ := objects.Ordinal(s.kvc.Name, m.Name)
		pod, claim := s.pods[ordinal], s.claims[ordinal]
		hasData := m.State == cluster.MemberActive || m.State == cluster.MemberLeaving
		if !hasData || claim == nil || s.isStopped() || isNodeUp(s.result, m.Name) {
			continue
		}
		check, err := r.refreshMachineCheck(ctx, runner.machines[m.Name], pod, claim)
		if err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "cannot check the machine of a node", "pod", m.Name)
		}
		checks[m.Name] = check
		// Without a quorum, what to do with the volume is for an administrator to decide.
		if !check.goneSince.IsZero() && now.Sub(check.goneSince) > goneGrace && s.result.Health.AllAvailable() {
			stranded[claim.UID] = true
		}
	}
	runner.machines, runner.stranded = checks, stranded
	s.maintenance.machines = checks
	return nil
}

// refreshMachineCheck returns last if it is still valid, and otherwise a new check. pod may be nil.
func (r *Reconciler) refreshMachineCheck(
	ctx context.Context, last machineCheck, pod *corev1.Pod, claim *corev1.PersistentVolumeClaim,
) (machineCheck, error) {
	next := machineCheck{at: r.Clock(), claim: claim.UID}
	if pod != nil {
		next.podVersion = pod.ResourceVersion
	}
	if last.claim == next.claim && last.podVersion == next.podVersion && next.at.Sub(last.at) < podGrace {
		return last, nil
	}
	if pod != nil && pod.Spec.NodeName != "" {
		machine, err := kubeutil.Find(ctx, r.Reader, &corev1.Node{}, "", pod.Spec.NodeName)
		switch {
		case err != nil:
			return next, err
		case machine == nil:
			next.problem = "machine " + pod.Spec.NodeName + " no longer exists"
		case objects.IsMachineNotReady(machine):
			next.problem = "machine " + pod.Spec.NodeName + " is not ready"
		default:
			return next, nil
		}
	}
	gone, err := r.describeGoneHost(ctx, claim)
	if gone == "" {
		return next, err
	}
	next.problem, next.goneSince = gone, next.at
	if last.claim == next.claim && !last.goneSince.IsZero() {
		next.goneSince = last.goneSince
	}
	return next, nil
}

// describeGoneHost says why the volume of a claim can no longer be used on any machine, or returns "" if Kubernetes does not state that.
func (r *Reconciler) describeGoneHost(ctx context.Context, claim *corev1.PersistentVolumeClaim) (string, error) {
	if claim == nil || claim.Spec.VolumeName == "" {
		return "", nil
	}
	volume, err := kubeutil.Find(ctx, r.Reader, &corev1.PersistentVolume{}, "", claim.Spec.VolumeName)
	if apierrors.IsForbidden(err) {
		return "", nil
	}
	if volume == nil {
		return "", err
	}
	host := objects.HostOf(volume, claim)
	if host == nil {
		return "", nil
	}
	machines, err := r.findMachines(ctx, host)
	switch {
	case err != nil, slices.ContainsFunc(machines, func(m corev1.Node) bool { return !objects.IsMachineOutOfService(&m) }):
		return "", err
	case len(machines) == 0:
		return fmt.Sprintf("its volume is local to machine %s, which no longer exists", host.Name), nil
	}
	return fmt.Sprintf("its volume is local to machine %s, which is out of service", host.Name), nil
}

// findMachines returns the Nodes that may be the host. One that has just registered again has its name, but not yet the labels of its
// storage drivers.
func (r *Reconciler) findMachines(ctx context.Context, host *objects.VolumeHost) ([]corev1.Node, error) {
	var found corev1.NodeList
	if host.Labels != nil {
		if err := r.Reader.List(ctx, &found, client.MatchingLabels(host.Labels)); err != nil {
			return nil, fmt.Errorf("list Kubernetes nodes: %w", err)
		}
	}
	named, err := kubeutil.Find(ctx, r.Reader, &corev1.Node{}, "", host.Name)
	if named != nil {
		return append(found.Items, *named), nil
	}
	return found.Items, err
}

// isStranded reports whether the previous pass found the volume of a claim to be gone with its machine. claim may be nil.
func (s *scope) isStranded(claim *corev1.PersistentVolumeClaim) bool {
	return claim != nil && s.stranded[claim.UID]
}

// isDown reports whether Kubernetes confirms that the pod with an ordinal does not serve. The pod must exist.
func (s *scope) isDown(ordinal int) bool {
	return !podReady(s.pods[ordinal]) || s.isStranded(s.claims[ordinal])
}
