package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// candidateWindow is how many backups with default names are read on each side of the target time. More than one is
// needed because a backup can be incomplete or damaged, and users may choose similar names in their own time zone.
const candidateWindow = 8

// inventory searches a cluster's backups without reading all of them. It relies on default names being timestamps.
type inventory struct {
	catalog *Catalog
	names   []string
	// recent holds the newest backups, the oldest one, and all with custom names, newest first. It does not reflect the
	// archived log.
	recent []CatalogEntry
}

func loadInventories(ctx context.Context, b bucket.Bucket, clusterIDs []string) ([]*inventory, error) {
	all := make([]*inventory, len(clusterIDs))
	err := concurrently(ctx, clusterIDs, func(ctx context.Context, i int, id string) (err error) {
		v := &inventory{catalog: NewCatalog(b, id)}
		if v.names, err = b.ListDirs(ctx, id+"/backups/"); err != nil {
			return err
		}
		all[i] = v
		v.recent, err = v.catalog.describeSome(ctx, v.namesNear(0))
		if err == nil && len(v.recent) < len(v.names) && NewestIntact(BackupsOf(v.recent[:min(candidateWindow, len(v.recent))])) < 0 {
			v.recent, err = v.catalog.DescribeAll(ctx)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(v *inventory) bool { return len(v.recent) == 0 }), nil
}

// inventoryOf returns the inventory that has a backup.
func inventoryOf(all []*inventory, b *cluster.Backup) *inventory {
	return all[slices.IndexFunc(all, func(v *inventory) bool { return v.catalog.clusterID == b.ClusterID })]
}

// namesNear returns the names of the backups that may be the last one before at. If at is 0, it returns the newest
// backups and the oldest one.
func (inv *inventory) namesNear(at cluster.Millis) []string {
	var dated, other []string
	for _, name := range inv.names {
		if _, err := time.Parse(NameLayout, name); err == nil {
			dated = append(dated, name)
		} else {
			other = append(other, name)
		}
	}
	slices.Sort(dated)
	i := len(dated)
	if at != 0 {
		i, _ = slices.BinarySearch(dated, TimeOf(at).UTC().Format(NameLayout))
	} else if i > candidateWindow {
		other = append(other, dated[0])
	}
	return append(other, dated[max(0, i-candidateWindow):min(len(dated), i+candidateWindow)]...)
}

// candidates returns the backup most likely to match req, with RestorableTo set. If that is to be the newest, the unusable ones after it
// are included.
func (inv *inventory) candidates(ctx context.Context, req cluster.RestoreRequest) (some []CatalogEntry, err error) {
	switch name := strings.TrimPrefix(req.Backup, inv.catalog.clusterID+"/"); {
	case namesBackup(req) && !slices.Contains(inv.names, name):
		return nil, nil
	case namesBackup(req):
		if some, err = inv.catalog.describeSome(ctx, []string{name}); err != nil {
			return nil, err
		}
		return some, inv.catalog.ScanLog(ctx, some)
	case req.At != 0:
		if some, err = inv.catalog.describeSome(ctx, inv.namesNear(req.At)); err != nil {
			return nil, err
		}
	default:
		some = slices.Clone(inv.recent)
	}
	best := slices.IndexFunc(some, func(d CatalogEntry) bool {
		return !d.Incomplete && d.Damage == "" && (req.At == 0 || d.Taken <= req.At)
	})
	// An empty backup is chosen by default only if all backups are empty, which this sample cannot show.
	if best < 0 || req.At == 0 && some[best].Keys == 0 {
		return inv.allBackups(ctx, req)
	}
	if some = some[:best+1]; req.At != 0 {
		some = some[best:]
	}
	return some, inv.catalog.ScanLog(ctx, some)
}

// allBackups returns all backups, with RestorableTo set.
func (inv *inventory) allBackups(ctx context.Context, _ cluster.RestoreRequest) ([]CatalogEntry, error) {
	all, err := inv.catalog.DescribeAll(ctx)
	if err != nil {
		return nil, err
	}
	return all, inv.catalog.ScanLog(ctx, all)
}

// identity returns the newest name that the cluster's backups record.
func (inv *inventory) identity() cluster.Identity {
	i := slices.IndexFunc(inv.recent, func(d CatalogEntry) bool { return d.Identity.Name != "" })
	if i >= 0 {
		return inv.recent[i].Identity
	}
	return cluster.Identity{}
}

// restoredFrom returns the ID of the cluster from whose backup this one was restored, or "".
func (inv *inventory) restoredFrom() (id string) {
	for _, d := range inv.recent {
		id = cmp.Or(id, d.restoredFrom)
	}
	return id
}

func (inv *inventory) hasCompleteBackup() bool { return NewestComplete(BackupsOf(inv.recent)) >= 0 }

// source summarizes the cluster without reading the archived log. ok is false if the cluster has no complete backup.
func (inv *inventory) source() (s cluster.BackupSource, newest *CatalogEntry, ok bool) {
	s = cluster.BackupSource{
		ClusterID: inv.catalog.clusterID, Identity: inv.identity(), RestoredFrom: inv.restoredFrom(), Backups: len(inv.names),
	}
	for i := range inv.recent {
		d := &inv.recent[i]
		if d.Incomplete {
			s.Backups--
			continue
		}
		if s.Oldest = d.Taken; newest == nil || newest.Damage != "" && d.Damage == "" {
			newest = d
		}
	}
	if newest == nil {
		return s, nil, false
	}
	s.Newest = newest.Backup
	return s, newest, true
}
