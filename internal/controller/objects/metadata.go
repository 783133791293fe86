package objects

import (
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// These annotations list the keys that SetCustomMetadata has set, so that it can remove them later. Server-side apply cannot do
// that for volume claims, whose labels belong to the StatefulSet controller that copied them from the template.
const (
	annotationCustomLabels      = "ringkv.dev/custom-labels"
	annotationCustomAnnotations = "ringkv.dev/custom-annotations"
)

// SetCustomMetadata sets the given labels and annotations on o, and removes those that an earlier call set and that are no longer
// wanted. Later arguments take precedence. It reports whether it changed o.
func SetCustomMetadata(o metav1.Object, wanted ...v1alpha1.Metadata) bool {
	wantedLabels, wantedAnnotations := map[string]string{}, map[string]string{}
	for _, m := range wanted {
		maps.Copy(wantedLabels, m.Labels)
		maps.Copy(wantedAnnotations, m.Annotations)
	}
	labels, annotations := map[string]string{}, map[string]string{}
	maps.Copy(labels, o.GetLabels())
	maps.Copy(annotations, o.GetAnnotations())
	replace := func(in, with map[string]string, list string) {
		for key := range strings.SplitSeq(annotations[list], ",") {
			delete(in, key)
		}
		delete(annotations, list)
		if len(with) > 0 {
			maps.Copy(in, with)
			annotations[list] = strings.Join(slices.Sorted(maps.Keys(with)), ",")
		}
	}
	replace(labels, wantedLabels, annotationCustomLabels)
	replace(annotations, wantedAnnotations, annotationCustomAnnotations)
	if maps.Equal(labels, o.GetLabels()) && maps.Equal(annotations, o.GetAnnotations()) {
		return false
	}
	o.SetLabels(labels)
	o.SetAnnotations(annotations)
	return true
}
