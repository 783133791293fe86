package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup/delta"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Layer is a patch that turns one snapshot of a partition into the next; see package delta. The first layer of a partition has no base.
// Layers are stored outside the directories of the backups, because they outlive the backup that uploaded them.
type Layer struct {
	// Attempt is the Manifest.Attempt of the backup that uploaded the layer.
	Attempt string `json:"attempt"`
	// Bytes estimates the bytes of keys and values that the layer adds.
	Bytes uint64 `json:"bytes"`
	// Data patches the snapshot. Index patches its index, which only the next backup reads.
	Data  ObjectSum `json:"data"`
	Index ObjectSum `json:"index"`
}

// ObjectSum is the length and the CRC-32C of a stored object.
type ObjectSum struct {
	Size int64  `json:"size"`
	CRC  uint32 `json:"crc"`
}

// layerPart is one of the two objects of a layer.
type layerPart string

// The two objects of a layer.
const (
	DataPart  layerPart = "data"
	indexPart layerPart = "index"
)

func layersDir(clusterID string) string { return clusterID + "/layers/" }

// ObjectName returns the name of one of the layer's objects.
func (l *Layer) ObjectName(clusterID string, partition int, part layerPart) string {
	return fmt.Sprintf("%s%s/%05d.%s.zst", layersDir(clusterID), l.Attempt, partition, part)
}

func (l *Layer) sum(part layerPart) ObjectSum {
	if part == indexPart {
		return l.Index
	}
	return l.Data
}

// eachLayerObject calls f for both objects of every layer in the backup.
func (m *Manifest) eachLayerObject(f func(name string, part layerPart, sum ObjectSum)) {
	for i, p := range m.Partitions {
		for _, l := range p.Layers {
			for _, part := range [...]layerPart{DataPart, indexPart} {
				f(l.ObjectName(m.ClusterID, i, part), part, l.sum(part))
			}
		}
	}
}

// layerReader reads the snapshot or the index that a partition's layers describe. All layers are read side by side.
type layerReader struct {
	top       io.Reader
	objects   []io.Closer
	backup    string
	partition int
}

func openLayers(ctx context.Context, b bucket.Bucket, m *Manifest, partition int, part layerPart) (io.ReadCloser, error) {
	r := &layerReader{top: bytes.NewReader(nil), backup: m.Name, partition: partition}
	for _, l := range m.Partitions[partition].Layers {
		patch, err := OpenObject(ctx, b, m.Name, l.ObjectName(m.ClusterID, partition, part), l.sum(part))
		if err != nil {
			_ = r.Close() // nothing was read
			return nil, err
		}
		r.top, r.objects = delta.NewReader(r.top, patch), append(r.objects, patch)
	}
	return r, nil
}

// Read implements io.Reader.
func (r *layerReader) Read(p []byte) (int, error) {
	n, err := r.top.Read(p)
	if errors.Is(err, delta.ErrCorrupt) {
		err = Damaged(r.backup, "the layers of partition %d: %v", r.partition, err)
	}
	return n, err
}

// Close implements io.Closer.
func (r *layerReader) Close() (err error) {
	for _, o := range r.objects {
		err = errors.Join(err, o.Close())
	}
	return err
}
