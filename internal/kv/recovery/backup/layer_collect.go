package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// A layer is deleted once no backup needs it. A complete backup lists its layers in its manifest. A running one has a claim in the
// directory of its attempt, which covers the layers of its base and those that it uploads. Another manager may be collecting at any time:
//
//   - A backup writes its claim before it uploads, and the collector lists the layers before the backups. So it sees the claim on every
//     new layer that it sees.
//   - The nodes use a base only if its manifest still exists after the claim was written. A listing is not atomic, and can overlook both
//     the claim and the manifest. But the claim was then written before that listing ended, so the collector lists the backups twice.
const claimFile = "claim.json"

// claim is the content of a claimFile.
type claim struct {
	// Attempts names the directories whose layers must be kept.
	Attempts []string `json:"attempts"`
}

// ClaimLayers protects the layers that an attempt may use. base may be nil.
func ClaimLayers(ctx context.Context, b bucket.Bucket, u *UploadRequest, base *Manifest) (*LayerRequest, error) {
	request, attempts := &LayerRequest{}, map[string]bool{u.Attempt: true}
	if base != nil {
		request.Base, request.BaseAttempt = base.Name, base.Attempt
		base.eachLayerObject(func(name string, _ layerPart, _ ObjectSum) { attempts[attemptOf(name)] = true })
	}
	content, err := json.Marshal(claim{Attempts: slices.Sorted(maps.Keys(attempts))})
	if err != nil {
		return nil, err
	}
	return request, b.Create(ctx, Dir(u.ClusterID, u.Backup)+u.Attempt+"/"+claimFile, content)
}

// attemptOf returns the attempt that uploaded an object of a layer.
func attemptOf(object string) string { return path.Base(path.Dir(object)) }

// listLayers returns the sizes of the objects of all layers, by name.
func (c *Catalog) listLayers(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := c.Bucket.List(ctx, layersDir(c.clusterID), func(o bucket.Object) error {
		c.Progress()
		if path.Ext(o.Name) == ".zst" { // some tools add objects, such as markers for directories
			sizes[o.Name] = o.Size
		}
		return nil
	})
	return sizes, err
}

// CollectLayers deletes the layers that no backup of a cluster needs. It deletes nothing if it cannot read a manifest or a claim.
func CollectLayers(ctx context.Context, b bucket.Bucket, clusterID string) error {
	c := NewCatalog(b, clusterID)
	unused, err := c.listLayers(ctx)
	for pass := 0; pass < 2 && err == nil && len(unused) > 0; pass++ {
		err = c.removeNeeded(ctx, unused)
	}
	if err != nil {
		return err
	}
	return DeleteAll(ctx, b, slices.Collect(maps.Keys(unused)))
}

// removeNeeded lists the backups, and removes the objects that they need from layers.
func (c *Catalog) removeNeeded(ctx context.Context, layers map[string]int64) error {
	dirs, err := c.objects(ctx, c.clusterID+"/backups/")
	if err != nil {
		return err
	}
	for name, objects := range dirs {
		manifest, isComplete := objects[Dir(c.clusterID, name)+ManifestFile]
		if isComplete {
			err = c.removeListed(ctx, name, manifest, layers)
		} else {
			err = c.removeClaimed(ctx, objects, layers)
		}
		if err != nil {
			return fmt.Errorf("backup %s: %w", name, err)
		}
	}
	return nil
}

func (c *Catalog) removeListed(ctx context.Context, name string, manifest bucket.Object, layers map[string]int64) error {
	content, err := c.read(ctx, manifest)
	if errors.Is(err, bucket.ErrNotFound) {
		return nil // deleted since it was listed
	} else if err != nil {
		return err
	}
	m, err := parseManifest(content, c.clusterID, name)
	if err == nil {
		m.eachLayerObject(func(object string, _ layerPart, _ ObjectSum) { delete(layers, object) })
	}
	return err
}

func (c *Catalog) removeClaimed(ctx context.Context, objects map[string]bucket.Object, layers map[string]int64) error {
	for name, o := range objects {
		if path.Base(name) != claimFile {
			continue
		}
		var claimed claim
		content, err := c.read(ctx, o)
		if err == nil {
			err = json.Unmarshal(content, &claimed)
		}
		if err != nil && !errors.Is(err, bucket.ErrNotFound) {
			return fmt.Errorf("read %s: %w", name, err)
		}
		maps.DeleteFunc(layers, func(object string, _ int64) bool { return slices.Contains(claimed.Attempts, attemptOf(object)) })
	}
	return nil
}
