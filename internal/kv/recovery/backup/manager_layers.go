package backup

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// requestLayers prepares an incremental backup if any of the snapshots comes from a node with tiering. Otherwise it returns nil.
func (am *activeManager) requestLayers(
	ctx context.Context, location bucket.Bucket, set *SnapshotSet, u *UploadRequest,
) (*LayerRequest, error) {
	if !set.isTiered {
		return nil, nil
	}
	am.refreshMu.Lock()
	all, err := am.list(ctx)
	am.refreshMu.Unlock()
	if err != nil {
		return nil, err
	}
	return claimLayers(ctx, location, u, chooseBase(all))
}

// requireLayers returns an error unless all layers of a new backup exist. They can have been deleted by hand, or together with the claim.
func requireLayers(ctx context.Context, location bucket.Bucket, m *Manifest) error {
	if !hasLayers(m.Partitions) {
		return nil
	}
	sizes, err := NewCatalog(location, m.ClusterID).listLayers(ctx)
	if damage := findMissingLayer(m, sizes); err == nil && damage != "" {
		return damaged(m.Name, "%s", damage)
	}
	return err
}

// collectLayers deletes unused layers if a backup has ended or was deleted since it last succeeded.
func (am *activeManager) collectLayers(ctx context.Context) {
	if am.layersAreCollected.Swap(true) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, expiryTimeout)
	defer cancel()
	location, err := am.open()
	if err == nil {
		err = CollectLayers(ctx, location, am.clusterID)
	}
	if err != nil {
		am.layersAreCollected.Store(false)
		am.manager.opts.Logger.Warn("failed to delete the data that no backup needs; will retry", "error", err)
	}
}
