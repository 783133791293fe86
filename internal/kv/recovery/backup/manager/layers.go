package manager

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// requestLayers prepares an incremental backup if any of the snapshots comes from a node with tiering. Otherwise it returns nil.
func (am *activeManager) requestLayers(
	ctx context.Context, location bucket.Bucket, set *SnapshotSet, u *backup.UploadRequest,
) (*backup.LayerRequest, error) {
	if !set.isTiered {
		return nil, nil
	}
	am.refreshMu.Lock()
	all, err := am.list(ctx)
	am.refreshMu.Unlock()
	if err != nil {
		return nil, err
	}
	return backup.ClaimLayers(ctx, location, u, backup.ChooseBase(all))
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
		err = backup.CollectLayers(ctx, location, am.clusterID)
	}
	if err != nil {
		am.layersAreCollected.Store(false)
		am.manager.opts.Logger.Warn("failed to delete the data that no backup needs; will retry", "error", err)
	}
}
