package objects

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AnnotationSelectedNode on a claim names the Kubernetes node for which the scheduler had its volume provisioned.
const AnnotationSelectedNode = "volume.kubernetes.io/selected-node"

// VolumeHost identifies the only machine on which a volume can be used.
type VolumeHost struct {
	Name string // of the Node, or its host name if only that is known
	// Labels select the machine even if its Node has another name. They are nil if the volume refers to the Node by name.
	Labels map[string]string
}

// HostOf returns the machine that a volume is local to, or nil. It needs no Node, so it also works after the Node was deleted.
//
// That no Node satisfies a volume's affinity does not make it local: a zonal disk can be attached as soon as its zone has a machine
// again. The affinity must name one machine: by its name, by its host name, or by a driver's own label, such as
// topology.topolvm.io/node, whose value is the name of the Node that the volume was provisioned for.
func HostOf(volume *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) *VolumeHost {
	affinity := volume.Spec.NodeAffinity
	if affinity == nil || affinity.Required == nil || len(affinity.Required.NodeSelectorTerms) != 1 { // terms are alternatives
		return nil
	}
	term, selected := affinity.Required.NodeSelectorTerms[0], claim.Annotations[AnnotationSelectedNode]
	for _, r := range slices.Concat(term.MatchFields, term.MatchExpressions) {
		switch {
		case r.Operator != corev1.NodeSelectorOpIn, len(r.Values) != 1:
		case r.Key == corev1.LabelTopologyZone, r.Key == corev1.LabelTopologyRegion:
		case r.Key == metav1.ObjectNameField:
			return &VolumeHost{Name: r.Values[0]}
		case r.Key == corev1.LabelHostname, selected != "" && r.Values[0] == selected:
			return &VolumeHost{Name: cmp.Or(selected, r.Values[0]), Labels: map[string]string{r.Key: r.Values[0]}}
		}
	}
	return nil
}

// IsMachineNotReady reports whether Kubernetes has found a machine not ready, or has lost contact with it.
func IsMachineNotReady(machine *corev1.Node) bool {
	return slices.ContainsFunc(machine.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue
	})
}

// IsMachineOutOfService reports whether an administrator has declared a machine shut down. As in Kubernetes' pod garbage collector
// (gcTerminating in pkg/controller/podgc), the taint counts only while the machine is not ready.
func IsMachineOutOfService(machine *corev1.Node) bool {
	isOutOfService := func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService }
	return IsMachineNotReady(machine) && slices.ContainsFunc(machine.Spec.Taints, isOutOfService)
}
