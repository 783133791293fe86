package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

func TestPodsAreAdmittedInGroups(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, multipleOf int32
		// pods has a letter for each ordinal: s is scheduled, v waits for its volume on a chosen machine, p is pending, and - is missing.
		// A capital P is the pending pod of a member.
		pods string
		want int
	}{
		"a new cluster":                     {9, 0, "", 3},
		"one pod of the group is pending":   {9, 0, "pss", 3},
		"one pod of the group is missing":   {9, 0, "s-s", 3},
		"the group is scheduled":            {9, 0, "sss", 6},
		"its volumes are being provisioned": {9, 0, "svv", 6},
		"the second group is pending":       {9, 0, "sssssp", 6},
		"a partial group is filled":         {9, 0, "sssp", 6},
		"the last group is partial":         {7, 0, "ssssss", 7},
		"members are not waited for":        {9, 0, "sPs", 6},
		"existing pods stay":                {9, 0, "-ssssss", 7},
		"groups of nodesMultipleOf":         {7, 4, "ssss", 8},
		"scaling in":                        {3, 0, "ssssss", 3},
	} {
		t.Run(name, func(t *testing.T) {
			spec := v1alpha1.KVClusterSpec{Nodes: c.nodes, NodesMultipleOf: c.multipleOf, ReplicationFactor: 3}
			s := &scope{kvc: &v1alpha1.KVCluster{Spec: spec}, pods: map[int]*corev1.Pod{}, claims: map[int]*corev1.PersistentVolumeClaim{}}
			var members []int
			for n, state := range c.pods {
				s.pods[n], s.claims[n] = &corev1.Pod{}, &corev1.PersistentVolumeClaim{}
				switch state {
				case 's':
					s.pods[n].Spec.NodeName = "worker"
				case 'v':
					s.claims[n].Annotations = map[string]string{objects.AnnotationSelectedNode: "worker"}
				case 'P':
					members = append(members, n)
				case '-':
					delete(s.pods, n)
				}
			}
			require.Equal(t, c.want, s.admittedPods(members))
		})
	}
}
