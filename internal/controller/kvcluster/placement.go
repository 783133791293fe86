package kvcluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/units"
)

// labelControlPlane marks the Kubernetes nodes that do not normally run workloads.
const labelControlPlane = "node-role.kubernetes.io/control-plane"

// checkPlacement warns about partitions that would not survive the loss of one machine. Pods are only preferably spread,
// and the coordinator knows zones but not machines. It is silent if Kubernetes has too few machines to do better.
func (r *Reconciler) checkPlacement(ctx context.Context, s *scope) error {
	if s.result == nil || s.result.Progress.Active || len(s.result.Health.Colocated) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // see zone
	defer cancel()
	machines := &metav1.PartialObjectMetadataList{}
	machines.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if err := r.List(ctx, machines, client.UnsafeDisableDeepCopy); err != nil {
		ctrl.LoggerFrom(ctx).V(1).Info("cannot count the Kubernetes nodes", "error", err.Error())
		return nil
	}
	workers := 0
	for i := range machines.Items {
		if _, control := machines.Items[i].Labels[labelControlPlane]; !control {
			workers++
		}
	}
	if workers < min(s.result.ReplicationFactor, 3) {
		return nil
	}
	var found []string
	for _, machine := range slices.Sorted(maps.Keys(s.result.Health.Colocated)) {
		var pods []string
		for _, name := range s.podNames() {
			if podNamed(s.pods, name).Spec.NodeName == machine {
				pods = append(pods, name)
			}
		}
		found = append(found, fmt.Sprintf("%s would be unavailable if machine %s failed, because it runs %s",
			units.Plural(s.result.Health.Colocated[machine], "partition"), machine, units.List(pods, ", ")))
	}
	s.warnings = append(s.warnings,
		health.Problemf(health.ReplicasColocated, "%s. Move one of these pods to another machine", joinLimited(found)))
	return nil
}

// memberZones returns the zone of each member. While the cluster scales, they say nothing about the result, so it returns nil.
func (s *scope) memberZones() (zones []string) {
	for _, m := range s.result.Members {
		if m.State == cluster.MemberActive {
			zones = append(zones, m.Zone)
		}
	}
	if len(zones) != s.wanted() {
		return nil
	}
	return zones
}

// zonesUneven returns the ZonesUneven condition, or nil if it does not apply.
func (s *scope) zonesUneven() *condition.Value {
	uneven := coordinator.UnevenZones(s.memberZones(), s.result.ReplicationFactor)
	if uneven == "" {
		return nil
	}
	return ptr.To(condition.True(health.UnevenNodeCounts, "%s", uneven))
}

// dependsOnZone returns the DependsOnZone condition, or nil if it does not apply.
func (s *scope) dependsOnZone() *condition.Value {
	critical := coordinator.CriticalZones(s.memberZones(), s.result.ReplicationFactor)
	if len(critical) == 0 {
		return nil
	}
	return ptr.To(condition.True(health.QuorumInOneZone, "partitions would lose their quorum if zone %s failed: spread the nodes across "+
		"more zones, as ringkv's docs/operate/size.md#zones describes", strings.Join(critical, " or ")))
}
