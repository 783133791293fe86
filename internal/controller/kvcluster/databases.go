package kvcluster

import (
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A change of layout pauses database 0, so only an edit of spec.databases starts one. A value that differs from the data when the
// operator first sees both is not an edit: the KVCluster has adopted retained volumes, and may even have the default of an older schema.
// status.databases is therefore set only once the spec has agreed with the data, and the spec is followed only from then on.

// followsDatabases reports whether the cluster is to be converted to spec.databases.
func (s *scope) followsDatabases() bool {
	return s.kvc.Spec.Databases != "" && s.oldStatus.Databases != ""
}

// observeLayout notes the layout in a cluster map, which may be nil.
func (s *scope) observeLayout(m *cluster.Map) {
	if m != nil {
		s.layout, s.keyGroups = v1alpha1.DatabaseLayout(m.Layout().WithoutKeyGroups().String()), m.Layout().KeyGroups()
	}
}

// databasesStatus returns status.databases and the DatabasesIgnored condition, which is nil if it does not apply. s.layout must be known.
func (s *scope) databasesStatus() (v1alpha1.DatabaseLayout, *condition.Value) {
	wanted := s.kvc.Spec.Databases
	if wanted == "" || wanted == s.layout || s.followsDatabases() {
		return s.layout, nil
	}
	return "", ptr.To(condition.True(health.LayoutDiffers, "spec.databases is %s, but the existing data is %s and was not converted. "+
		"To convert it, set spec.databases to %[2]s, wait for this condition to disappear, and set it to %[1]s", wanted, s.layout))
}

// recordedSpec returns the spec that backups record. It names the actual layout, so that a restore with its settings keeps that.
func (s *scope) recordedSpec() *v1alpha1.KVClusterSpec {
	spec := s.kvc.Spec
	if s.layout != "" {
		spec.Databases = s.layout
	}
	return &spec
}
