package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Upload says where a node puts the states of a cut.
type Upload struct {
	Cut       string              `json:"cut"`
	Place     cluster.BackupPlace `json:"place"`
	ClusterID string              `json:"clusterID"`
	Backup    string              `json:"backup"`
	Attempt   string              `json:"attempt"`
}

// Object returns the name of the object with the state of a partition.
func (u *Upload) Object(partition int) string {
	return StateName(u.ClusterID, u.Backup, u.Attempt, partition)
}

// Uploaded is how far a node is with that.
type Uploaded struct {
	Done    uint64                 `json:"done"` // bytes of keys and values
	Stored  []Stored               `json:"stored,omitempty"`
	Problem *cluster.BackupProblem `json:"problem,omitempty"` // it has given up
}

// Stored is the state of a partition in its place.
type Stored struct {
	Number uint32 `json:"number"`
	Size   int64  `json:"size"`
	CRC    uint32 `json:"crc"`
}

// errNodeLost: a node has stopped, or has started again, and with it went the states that it had frozen.
// Another cut may do.
var errNodeLost = errors.New("the backup's snapshots were lost with node")

const (
	firstLook   = 20 * time.Millisecond
	longestLook = time.Second
	// silence is after how long without an answer a node is given up.
	silence = 20 * time.Second
)

// Upload has all nodes put their states into a place, and returns when they have. Sizes and
// checksums are in Partitions then. It calls progress with the bytes of keys and values that are
// done, now and then.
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
				continue // it may answer yet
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

// look asks a node how far it is.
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
