package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// UploadRequest tells a node where to upload the snapshots of a set.
type Upload struct {
	Cut       string              `json:"cut"`
	Place     cluster.BackupPlace `json:"place"`
	ClusterID string              `json:"clusterID"`
	Backup    string              `json:"backup"`
	Attempt   string              `json:"attempt"`
}

// Object returns the object name for a partition's snapshot.
func (u *Upload) Object(partition int) string {
	return StateName(u.ClusterID, u.Backup, u.Attempt, partition)
}

// UploadProgress is the status of a node's upload.
type Uploaded struct {
	Done    uint64                 `json:"done"` // bytes of keys and values
	Stored  []Stored               `json:"stored,omitempty"`
	Problem *cluster.BackupProblem `json:"problem,omitempty"` // set if the upload failed
}

// StoredSnapshot describes a partition snapshot that has been uploaded.
type Stored struct {
	Number uint32 `json:"number"`
	Size   int64  `json:"size"`
	CRC    uint32 `json:"crc"`
}

// errNodeLost means that a node stopped or restarted and lost its snapshots. A retry with a new snapshot set may
// succeed.
var errNodeLost = errors.New("the backup's snapshots were lost with node")

const (
	firstLook   = 20 * time.Millisecond
	longestLook = time.Second
	// nodeLostTimeout is how long a node may be unresponsive before it is considered lost.
	silence = 20 * time.Second
)

// Upload makes all nodes upload their snapshots, waits for them to finish, and fills in the sizes and checksums in
// Partitions. It periodically calls progress with the number of key and value bytes uploaded.
func (cut *Cut) Upload(ctx context.Context, u Upload, progress func(done uint64)) error {
	u.Cut = cut.Name
	for _, h := range cut.holders {
		err := withTimeout(ctx, func(ctx context.Context) error { return h.UploadCut(ctx, u) })
		if errors.As(err, new(*cluster.BackupProblem)) {
			return fmt.Errorf("node %s: %w", h.Name, err)
		}
		if err != nil {
			return fmt.Errorf("%w %s: %w", errNodeLost, h.Name, err)
		}
	}
	heard := make([]time.Time, len(cut.holders))
	for i := range heard {
		heard[i] = time.Now()
	}
	for pause := firstLook; ; pause = min(2*pause, longestLook) {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		done, stored := uint64(0), 0
		for i, h := range cut.holders {
			state, err := cut.look(ctx, h)
			switch {
			case err == nil:
				heard[i] = time.Now()
			case errors.As(err, new(*cluster.BackupProblem)):
				return fmt.Errorf("node %s: %w", h.Name, err)
			case errors.Is(err, cluster.ErrNotFound) || time.Since(heard[i]) > silence:
				return fmt.Errorf("%w %s: %w", errNodeLost, h.Name, err)
			default:
				continue // the node may still respond
			}
			done += state.Done
			stored += len(state.Stored)
			for _, s := range state.Stored {
				if int(s.Number) < len(cut.Partitions) {
					cut.Partitions[s.Number].Size, cut.Partitions[s.Number].CRC = s.Size, s.CRC
				}
			}
		}
		progress(done)
		if stored == len(cut.Partitions) {
			return nil
		}
	}
}

// pollUpload returns a node's upload progress.
func (cut *Cut) look(ctx context.Context, h holder) (state *Uploaded, err error) {
	err = withTimeout(ctx, func(ctx context.Context) error { state, err = h.LookAtCut(ctx, cut.Name); return err })
	if err == nil && state.Problem != nil {
		return nil, state.Problem
	}
	return state, err
}

func withTimeout(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, memberAnswer)
	defer cancel()
	return call(ctx)
}
