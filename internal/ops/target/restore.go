package target

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Restore describes a new cluster that begins with a backup.
type Restore struct {
	cluster.RestoreWish
	// Secret has the credentials for the place; empty: the pods' identity has the rights.
	Secret string
	// Claim is a PersistentVolumeClaim that all pods mount, for a place that is a folder.
	Claim string
	Nodes int // 0: as Like or the backup has it, or three
	// Storage is the size of each volume, such as 20Gi; empty: as Like or the backup has it, or the default.
	Storage string
	// Like is a cluster whose spec the new one gets; empty: the settings that the backup records.
	Like string
	// MakeBackups says whether the new cluster makes backups; nil: only if it has the name of the cluster that made the backup.
	MakeBackups *bool
}

// Restored describes where a restored cluster came from.
type Restored struct {
	Backup  string // CLUSTERID/NAME
	Cluster string // NAMESPACE/NAME of the cluster that made it; empty if the backup does not record it
	// ChangedSettings are the fields of the spec that differ from that cluster's.
	ChangedSettings []string
	MakesBackups    bool
	// Candidates are the clusters in the location, one line each, while the restore waits for a choice.
	Candidates []string
}

// Restorer is a Target that somebody else can make of a backup: a KVCluster that is not there yet.
type Restorer interface {
	Target
	// Manifest returns the object to be made.
	Manifest(ctx context.Context, r Restore) (any, error)
	// Make makes it. The error is ErrRefused if there is one of that name.
	Make(ctx context.Context, manifest any) error
	// Restored tells what became of it.
	Restored(ctx context.Context) (*Restored, error)
}
