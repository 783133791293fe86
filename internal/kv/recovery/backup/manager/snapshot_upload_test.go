package manager

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// slowUploader is a node that finishes the upload of one more snapshot whenever it is asked for its progress.
type slowUploader struct {
	Member
	snapshots []StoredSnapshot
	finished  int
}

func (u *slowUploader) UploadSnapshots(context.Context, backup.UploadRequest) error { return nil }

func (u *slowUploader) UploadStatus(context.Context, string) (*UploadProgress, error) {
	u.finished = min(u.finished+1, len(u.snapshots))
	return &UploadProgress{Stored: u.snapshots[:u.finished]}, nil
}

func TestUploadWaitsForEveryPartition(t *testing.T) {
	t.Parallel()
	set := &SnapshotSet{Partitions: make([]backup.Partition, 3), owners: []snapshotOwner{
		{Peer: Peer{Member: &slowUploader{snapshots: []StoredSnapshot{{Number: 0, Size: 10}}}}},
		{Peer: Peer{Member: &slowUploader{snapshots: []StoredSnapshot{{Number: 1, Size: 11}, {Number: 2, Size: 12}}}}},
	}}
	require.NoError(t, set.Upload(t.Context(), backup.UploadRequest{}, func(uint64) {}))
	require.Equal(t, []backup.Partition{{Size: 10}, {Size: 11}, {Size: 12}}, set.Partitions)
}
