package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// describeLayers completes the descriptions of the backups that have layers. all must be sorted newest first.
//
// Each layer counts towards the stored size of the oldest backup that has it, so that the sizes add up. Damage to a layer is damage to
// all its backups.
func (c *Catalog) describeLayers(ctx context.Context, all []CatalogEntry) error {
	if !slices.ContainsFunc(all, func(d CatalogEntry) bool { return d.manifest != nil && hasLayers(d.manifest.Partitions) }) {
		return nil
	}
	sizes, err := c.listLayers(ctx)
	if err != nil {
		return err
	}
	corrupt, counted := map[string]VerificationRecord{}, map[string]bool{}
	for _, d := range all {
		v := d.Verification
		if v.Layer != "" && v.At > corrupt[v.Layer].At {
			corrupt[v.Layer] = v
		}
	}
	for i := range slices.Backward(all) {
		d := &all[i]
		if d.manifest == nil {
			continue
		}
		d.Damage = cmp.Or(findMissingLayer(d.manifest, sizes), d.Damage)
		d.manifest.eachLayerObject(func(name string, _ layerPart, _ ObjectSum) {
			if !counted[name] {
				counted[name], d.Stored = true, d.Stored+uint64(sizes[name])
			}
			if d.Damage == "" && corrupt[name].At > d.Verified {
				d.Damage = name + " is corrupt, as the verification of another backup found"
			}
		})
	}
	return nil
}

// findMissingLayer describes an object that a restore needs and that is missing or has the wrong size. Otherwise it returns "".
func findMissingLayer(m *Manifest, sizes map[string]int64) (damage string) {
	m.eachLayerObject(func(name string, part layerPart, want ObjectSum) {
		switch size, exists := sizes[name]; {
		case part != DataPart:
		case !exists:
			damage = name + " is missing"
		case size != want.Size:
			damage = fmt.Sprintf("%s has %d bytes, expected %d", name, size, want.Size)
		}
	})
	return damage
}

// ChooseBase returns the manifest of the backup that the next one builds on: the newest complete one, unless that is damaged. all must
// be sorted newest first.
func ChooseBase(all []CatalogEntry) *Manifest {
	i := NewestComplete(BackupsOf(all))
	if i >= 0 && all[i].Damage == "" {
		return all[i].manifest
	}
	return nil
}

// RequireLayers returns an error unless all layers of a new backup exist. They can have been deleted by hand, or together with the claim.
func RequireLayers(ctx context.Context, location bucket.Bucket, m *Manifest) error {
	if !hasLayers(m.Partitions) {
		return nil
	}
	sizes, err := NewCatalog(location, m.ClusterID).listLayers(ctx)
	if damage := findMissingLayer(m, sizes); err == nil && damage != "" {
		return Damaged(m.Name, "%s", damage)
	}
	return err
}
