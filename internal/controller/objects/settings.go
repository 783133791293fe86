package objects

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

const (
	// AnnotationRestoreSettings on a KVCluster with spec.restore lists, separated by commas, the fields of the spec that the operator
	// replaces with those recorded in the backup. See RestorableSettings.
	AnnotationRestoreSettings = "ringkv.dev/restore-settings"
	// AnnotationSettingsRestored names the backup whose settings were copied. They are copied only once.
	AnnotationSettingsRestored = "ringkv.dev/settings-restored"
)

// The names of the restorable settings that `kubectl kv restore` has flags for.
const (
	SettingNodes   = "nodes"
	SettingStorage = "storage.size"
	SettingBackup  = "backup"
)

type spec = v1alpha1.KVClusterSpec

// restorable maps each restorable setting to a function that copies it. It excludes settings that reference other
// objects, which may be gone, and settings that control what code runs, its permissions, or who can reach it: write
// access to a bucket must not grant that control.
var restorable = map[string]func(to, from *spec){
	SettingNodes:        func(to, from *spec) { to.Nodes = from.DesiredNodes() },
	"replicationFactor": func(to, from *spec) { to.ReplicationFactor = from.ReplicationFactor },
	"partitions":        func(to, from *spec) { to.Partitions = from.Partitions },
	"databases":         func(to, from *spec) { to.Databases = from.Databases },
	"keyGroups":         func(to, from *spec) { to.KeyGroups = from.KeyGroups },
	"virtualNodes":      func(to, from *spec) { to.VirtualNodes = from.VirtualNodes },
	"reads":             func(to, from *spec) { to.Reads = from.Reads },
	"sync":              func(to, from *spec) { to.Sync = from.Sync },
	"compaction":        func(to, from *spec) { to.Compaction = from.Compaction },
	"eviction":          func(to, from *spec) { to.Eviction = from.Eviction },
	"failover":          func(to, from *spec) { to.Failover = from.Failover },
	"rebalance":         func(to, from *spec) { to.Rebalance = from.Rebalance },
	"resources": func(to, from *spec) {
		to.Resources.Requests, to.Resources.Limits = from.Resources.Requests, from.Resources.Limits
	},
	SettingStorage: func(to, from *spec) {
		if from.Storage.Size.Cmp(to.Storage.Size) > 0 {
			to.Storage.Size = from.Storage.Size
		}
	},
	"storage.tiering": func(to, from *spec) { // it sorts after the resources, which it needs
		to.Storage.Tiering = to.Storage.Tiering || from.Storage.Tiering && !to.Resources.Limits.Memory().IsZero()
	},
	SettingBackup: func(to, from *spec) { // the policy, not the location
		if to.Backup != nil && from.Backup != nil {
			from.Backup.BackupPlace = to.Backup.BackupPlace
			from.Backup.Encryption = cmp.Or(to.Backup.Encryption, from.Backup.Encryption)
			to.Backup = from.Backup
		}
	},
}

// RestorableSettings returns the sorted field names that AnnotationRestoreSettings accepts.
func RestorableSettings() []string { return slices.Sorted(maps.Keys(restorable)) }

// RestoreSettings copies the named settings.
func RestoreSettings(to, from *v1alpha1.KVClusterSpec, names []string) error {
	from = from.DeepCopy()
	for _, name := range names {
		copySetting, ok := restorable[name]
		if !ok {
			return fmt.Errorf("%q is not one of %v", name, RestorableSettings())
		}
		copySetting(to, from)
	}
	to.ReplicationFactor = min(to.ReplicationFactor, to.Nodes)
	return nil
}

// maxSettingsSize bounds the recorded spec, which is distributed in the cluster map.
const maxSettingsSize = 32 << 10

// RecordedSettings encodes the spec for recording in backups. It returns "" if the spec is too large.
func RecordedSettings(s *v1alpha1.KVClusterSpec) string {
	b, err := json.Marshal(withoutState(s))
	if err != nil || len(b) > maxSettingsSize {
		return ""
	}
	return string(b)
}

// ReadSettings is the inverse of RecordedSettings. It returns nil for backups that record no KVCluster spec.
func ReadSettings(recorded string) *v1alpha1.KVClusterSpec {
	s := &v1alpha1.KVClusterSpec{}
	if err := json.Unmarshal([]byte(recorded), s); err != nil || s.Nodes == 0 {
		return nil
	}
	return s
}

// ChangedSettings lists the top-level fields in which two specs differ, sorted.
func ChangedSettings(a, b *v1alpha1.KVClusterSpec) []string {
	left, right := *convert[map[string]json.RawMessage](withoutState(a)), *convert[map[string]json.RawMessage](withoutState(b))
	all := maps.Clone(left)
	maps.Copy(all, right)
	maps.DeleteFunc(all, func(name string, _ json.RawMessage) bool { return bytes.Equal(left[name], right[name]) })
	return slices.Sorted(maps.Keys(all))
}

// withoutState leaves out the fields that are requests rather than settings, and spec.pod, whose environment
// variables may hold credentials.
func withoutState(s *spec) *spec {
	out := *s
	out.Restore, out.Stopped, out.Paused, out.Rebalance.Paused = nil, false, false, false
	out.Follow, out.Promote = nil, nil
	out.Pod, out.Databases = v1alpha1.PodSpec{}, cmp.Or(s.Databases, v1alpha1.DatabasesSpread)
	if s.MinReady() == v1alpha1.DefaultMinReady {
		out.MinReadySeconds = nil // as in the backups of releases before 0.5.0
	}
	return &out
}

// GoalOf converts spec.rebalance.goal.
func GoalOf(goal v1alpha1.RebalanceGoal) coordinator.Goal {
	if goal == v1alpha1.GoalFewestPartitions {
		return coordinator.FewestPartitions
	}
	return coordinator.LeastMovement
}
