package manager

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/tasks"
)

// UploadProgress is the status of a node's upload.
type UploadProgress struct {
	Done    uint64                 `json:"done"` // bytes of keys and values
	Stored  []StoredSnapshot       `json:"stored,omitempty"`
	Problem *cluster.BackupProblem `json:"problem,omitempty"` // set if the upload failed
	// Retry is set with a Problem if the node lacked memory, and will evict keys to make room for the next snapshot set.
	Retry bool `json:"retry,omitempty"`
}

// StoredSnapshot describes a partition snapshot that has been uploaded.
type StoredSnapshot struct {
	Number uint32 `json:"number"`
	Size   int64  `json:"size"`
	CRC    uint32 `json:"crc"`
	// Layers is set instead of Size and CRC for an incremental backup.
	Layers []backup.Layer `json:"layers,omitempty"`
}

// errNodeLost means that a node stopped or restarted and lost its snapshots. A retry with a new snapshot set may
// succeed.
var errNodeLost = errors.New("the backup's snapshots were lost with node")

// errNeedsRoom marks a problem for which UploadProgress.Retry was set.
var errNeedsRoom = errors.New("the node evicts keys before the next attempt")

const (
	minPollInterval = 20 * time.Millisecond
	maxPollInterval = time.Second
	// nodeLostTimeout is how long a node may be unresponsive before it is considered lost.
	nodeLostTimeout = 20 * time.Second
)

// Upload makes all nodes upload their snapshots, waits for them to finish, and fills in the sizes, checksums and
// layers in Partitions. It periodically calls progress with the number of key and value bytes processed.
func (set *SnapshotSet) Upload(ctx context.Context, u backup.UploadRequest, progress func(done uint64)) error {
	u.SetName = set.Name
	for _, h := range set.owners {
		err := withTimeout(ctx, func(ctx context.Context) error { return h.UploadSnapshots(ctx, u) })
		if errors.As(err, new(*cluster.BackupProblem)) {
			return fmt.Errorf("node %s: %w", h.Name, err)
		}
		if err != nil {
			return fmt.Errorf("%w %s: %w", errNodeLost, h.Name, err)
		}
	}
	lastResponse := make([]time.Time, len(set.owners))
	for i := range lastResponse {
		lastResponse[i] = time.Now()
	}
	for pause := minPollInterval; ; pause = min(2*pause, maxPollInterval) {
		if err := tasks.Sleep(ctx, pause); err != nil {
			return err
		}
		done, stored := uint64(0), 0
		for i, h := range set.owners {
			state, err := set.pollUpload(ctx, h)
			switch {
			case err == nil:
				lastResponse[i] = time.Now()
			case errors.As(err, new(*cluster.BackupProblem)):
				return fmt.Errorf("node %s: %w", h.Name, err)
			case errors.Is(err, cluster.ErrNotFound) || time.Since(lastResponse[i]) > nodeLostTimeout:
				return fmt.Errorf("%w %s: %w", errNodeLost, h.Name, err)
			default:
				continue // the node may still respond
			}
			done += state.Done
			stored += len(state.Stored)
			for _, s := range state.Stored {
				if int(s.Number) < len(set.Partitions) {
					p := &set.Partitions[s.Number]
					p.Size, p.CRC, p.Layers = s.Size, s.CRC, s.Layers
				}
			}
		}
		progress(done)
		if stored == len(set.Existing()) {
			return nil
		}
	}
}

// pollUpload returns a node's upload progress.
func (set *SnapshotSet) pollUpload(ctx context.Context, h snapshotOwner) (state *UploadProgress, err error) {
	err = withTimeout(ctx, func(ctx context.Context) error { state, err = h.UploadStatus(ctx, set.Name); return err })
	switch {
	case err != nil || state.Problem == nil:
		return state, err
	case state.Retry:
		return nil, fmt.Errorf("%w; %w", state.Problem, errNeedsRoom)
	}
	return nil, state.Problem
}

func withTimeout(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, memberTimeout)
	defer cancel()
	return call(ctx)
}
