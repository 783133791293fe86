package target

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// RestoreOptions describe a new cluster to create from a backup.
type RestoreOptions struct {
	cluster.RestoreRequest
	// Secret names the Secret with the credentials for the backup location. If it is empty, the pods' workload identity
	// is used.
	Secret string
	// Claim names a PersistentVolumeClaim that all pods mount if the backup location is a directory.
	Claim string
	Nodes int // 0 means the value from Like or the backup, or else 3
	// Storage is the size of each volume, such as 20Gi. If it is empty, the size comes from Like or the backup, or else
	// is the default.
	Storage string
	// Like names a cluster whose spec is copied. If it is empty, the settings recorded in the backup are used.
	Like string
	// MakeBackups enables backups for the new cluster. If it is nil, they are enabled only if the new cluster has the
	// original's name.
	MakeBackups *bool
}

// RestoreResult describes the source of a restored cluster.
type RestoreResult struct {
	Backup  string // CLUSTERID/NAME
	Cluster string // NAMESPACE/NAME of the original cluster; empty if not recorded
	// ChangedSettings lists the spec fields that differ from the original cluster.
	ChangedSettings []string
	MakesBackups    bool
	// Candidates describes each cluster in the backup location while the restore waits for one to be selected.
	Candidates []string
}

// Restorer is a Target that can be created from a backup, that is, a KVCluster that does not exist yet.
type Restorer interface {
	Target
	// Manifest returns the object to create.
	Manifest(ctx context.Context, r RestoreOptions) (any, error)
	// Create creates the object. It returns ErrRefused if one with that name exists.
	Create(ctx context.Context, manifest any) error
	// RestoreResult returns the outcome of the restore.
	RestoreResult(ctx context.Context) (*RestoreResult, error)
}
