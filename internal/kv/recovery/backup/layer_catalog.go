package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// describeLayers completes the descriptions of the backups that have layers. all must be sorted newest first.
//
// Each layer counts towards the stored size of the oldest backup that has it, so that the sizes add up. Damage to a layer is damage to
// all its backups.
func (c *Catalog) describeLayers(ctx context.Context, all []catalogEntry) error {
	if !slices.ContainsFunc(all, func(d catalogEntry) bool { return d.manifest != nil && hasLayers(d.manifest.Partitions) }) {
		return nil
	}
	sizes, err := c.listLayers(ctx)
	if err != nil {
		return err
	}
	corrupt, counted := map[string]verificationRecord{}, map[string]bool{}
	for _, d := range all {
		if v := d.verification; v.Layer != "" && v.At > corrupt[v.Layer].At {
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
		case part != dataPart:
		case !exists:
			damage = name + " is missing"
		case size != want.Size:
			damage = fmt.Sprintf("%s has %d bytes, expected %d", name, size, want.Size)
		}
	})
	return damage
}

// chooseBase returns the manifest of the backup that the next one builds on: the newest complete one, unless that is damaged. all must
// be sorted newest first.
func chooseBase(all []catalogEntry) *Manifest {
	if i := newestComplete(backupsOf(all)); i >= 0 && all[i].Damage == "" {
		return all[i].manifest
	}
	return nil
}
