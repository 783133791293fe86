package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/delta"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// A restore reads all layers of a partition at once. So a partition is uploaded completely if it already has maxLayers, or if they
	// are more than maxLayerGrowth times as large as its data.
	maxLayers, maxLayerGrowth = 16, 2
	// layerWindow is the zstd window size. A restore needs a few times that much memory for each layer.
	layerWindow = 256 << 10
)

// LayerRequest asks a node to upload its snapshots as layers.
type LayerRequest struct {
	// Base and BaseAttempt identify the backup whose layers the new ones may build on. They are empty for a full upload.
	Base        string `json:"base,omitempty"`
	BaseAttempt string `json:"baseAttempt,omitempty"`
}

// LayerUploader uploads the snapshots of one node as layers. It is not safe for concurrent use.
type LayerUploader struct {
	bucket  bucket.Bucket
	request *UploadRequest
	base    *Manifest // nil until it has been loaded; empty for a full upload
}

// NewLayerUploader returns the uploader for a request whose Layers is set.
func NewLayerUploader(b bucket.Bucket, u *UploadRequest) *LayerUploader {
	return &LayerUploader{bucket: b, request: u}
}

// loadBase reads the manifest of the base. If it still exists, the manager's claim on its layers came in time; see layer_collect.go.
func (u *LayerUploader) loadBase(ctx context.Context) error {
	want := u.request.Layers
	if u.base != nil {
		return nil
	}
	if want.Base != "" {
		m, err := Load(ctx, u.bucket, u.request.ClusterID, want.Base)
		if err != nil && !IsUnusable(err) {
			return err
		}
		if err == nil && m.Attempt == want.BaseAttempt {
			u.base = m
			return nil
		}
	}
	u.base = &Manifest{}
	return nil
}

// IsUnusable reports whether err means that a backup is missing or damaged, and not that the bucket has failed.
func IsUnusable(err error) bool { return errors.As(err, new(*cluster.BackupProblem)) }

// baseOf returns the layers that a partition of the given size builds on, and the anchors of their index.
func (u *LayerUploader) baseOf(ctx context.Context, partition int, size uint64) ([]Layer, delta.Anchors, error) {
	if err := u.loadBase(ctx); err != nil || partition >= len(u.base.Partitions) {
		return nil, nil, err
	}
	layers, total := u.base.Partitions[partition].Layers, uint64(0)
	for _, l := range layers {
		total += l.Bytes
	}
	if len(layers) >= maxLayers || total > maxLayerGrowth*size {
		return nil, nil, nil
	}
	var anchors delta.Anchors
	index, err := openLayers(ctx, u.bucket, u.base, partition, indexPart)
	if err == nil {
		defer index.Close()
		anchors, err = delta.ReadAnchors(index)
	}
	if IsUnusable(err) || errors.Is(err, delta.ErrCorrupt) {
		return nil, nil, nil
	}
	return layers, anchors, err
}

// Put uploads the difference between the base and a partition's snapshot, and returns all layers of that snapshot. write must produce a
// sorted snapshot (see store.Snapshot.Sort), with size bytes of keys and values.
func (u *LayerUploader) Put(ctx context.Context, partition int, size uint64, write func(io.Writer) error) ([]Layer, error) {
	base, anchors, err := u.baseOf(ctx, partition, size)
	if err != nil {
		return nil, err
	}
	baseIndex := io.NopCloser(bytes.NewReader(nil))
	if len(base) > 0 {
		if baseIndex, err = openLayers(ctx, u.bucket, u.base, partition, indexPart); err != nil {
			return nil, err
		}
	}
	defer baseIndex.Close()
	layer := Layer{Attempt: u.request.Attempt}
	put := func(part layerPart, write func(io.Writer) error) (ObjectSum, error) {
		return putObject(ctx, u.bucket, layer.ObjectName(u.request.ClusterID, partition, part), layerWindow, write)
	}
	var w *delta.Writer
	layer.Data, err = put(DataPart, func(data io.Writer) (err error) {
		layer.Index, err = put(indexPart, func(index io.Writer) error {
			w = delta.NewWriter(data, index, baseIndex, anchors)
			return writePieces(w, write)
		})
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case w.Added == 0: // even the checksum at the end is the same
		return base, nil
	case w.Copied == 0:
		base = nil
	}
	layer.Bytes = uint64(float64(size) * float64(w.Added) / float64(w.Added+w.Copied))
	return append(slices.Clone(base), layer), nil
}

// writePieces divides the snapshot that write produces, and closes w.
func writePieces(w *delta.Writer, write func(io.Writer) error) error {
	r, to := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		_ = to.CloseWithError(write(to)) // nil yields io.EOF
	}()
	err := store.Divide(r, w.WritePiece)
	_ = r.CloseWithError(errUploadAborted)
	if <-written; err != nil {
		return err
	}
	return w.Close()
}

// UploadRequest tells a node where to upload the snapshots of a set.
type UploadRequest struct {
	SetName   string                 `json:"cut"`
	Location  cluster.BackupLocation `json:"place"`
	ClusterID string                 `json:"clusterID"`
	Backup    string                 `json:"backup"`
	Attempt   string                 `json:"attempt"`
	// Layers is set for an incremental backup.
	Layers *LayerRequest `json:"layers,omitempty"`
}

// Object returns the object name for a partition's snapshot.
func (u *UploadRequest) Object(partition int) string {
	return SnapshotObjectName(u.ClusterID, u.Backup, u.Attempt, partition)
}
