package backup

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// slowUploader is a node that finishes the upload of one more snapshot whenever it is asked for its progress.
type slowUploader struct {
	Member
	snapshots []StoredSnapshot
	finished  int
}

func (u *slowUploader) UploadSnapshots(context.Context, UploadRequest) error { return nil }

func (u *slowUploader) UploadStatus(context.Context, string) (*UploadProgress, error) {
	u.finished = min(u.finished+1, len(u.snapshots))
	return &UploadProgress{Stored: u.snapshots[:u.finished]}, nil
}

func TestUploadWaitsForEveryPartition(t *testing.T) {
	t.Parallel()
	set := &SnapshotSet{Partitions: make([]Partition, 3), owners: []snapshotOwner{
		{Peer: Peer{Member: &slowUploader{snapshots: []StoredSnapshot{{Number: 0, Size: 10}}}}},
		{Peer: Peer{Member: &slowUploader{snapshots: []StoredSnapshot{{Number: 1, Size: 11}, {Number: 2, Size: 12}}}}},
	}}
	require.NoError(t, set.Upload(t.Context(), UploadRequest{}, func(uint64) {}))
	require.Equal(t, []Partition{{Size: 10}, {Size: 11}, {Size: 12}}, set.Partitions)
}
