package kvcluster

import "github.com/ringkv/ringkv/internal/kv/cluster/formats"

// ignoredFields returns the fields of the spec that the desired image silently ignores. Nodes that are about to get another image do
// not count, so that one change can upgrade the nodes and enable a feature.
func (s *scope) ignoredFields() (fields []string) {
	if !s.applied || s.templateUnseen || s.heldImage != "" {
		return nil
	}
	format := formats.Latest
	for _, pod := range s.pods {
		// A node's status can outlive its pod, but then the new pod is not ready yet.
		if n, ok := s.nodeStatuses[pod.Name]; ok && podReady(pod) && isNodeUp(s.result, pod.Name) &&
			podImage(&pod.Spec) == templateImage(s.statefulSet) {
			format = min(format, n.BatchFormat)
		}
	}
	spec := &s.kvc.Spec
	for _, feature := range []struct {
		field  string
		isUsed bool
		format int
	}{
		{"spec.eviction", spec.Eviction != nil, formats.Eviction},
		{"spec.externalAccess", spec.ExternalAccess != nil, formats.OutsideAddresses},
		{"spec.sentinel", spec.Sentinel.DiscoveryPort != "" || len(spec.Sentinel.MasterNames) > 0, formats.Sentinel},
		{"spec.storage.tiering", spec.Storage.Tiering, formats.Tiering},
	} {
		if feature.isUsed && format < feature.format {
			fields = append(fields, feature.field)
		}
	}
	return fields
}
