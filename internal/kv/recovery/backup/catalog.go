package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Catalog lists the backups of one cluster. It caches their manifests, so repeated listings are cheap. It is not safe
// for concurrent use, except for CompactLog.
type Catalog struct {
	Bucket    bucket.Bucket
	clusterID string
	archives  map[period]*archive // of the histories that were scanned
	Progress  func()              // called after each response from the bucket
	Now       func() time.Time

	mu    sync.Mutex
	cache map[string]cachedObject // guarded by mu

	// logSize is the size of the log archived since the newest backup.
	logSize int64
	// layersSize is the size of the newest backup's layers, including those that earlier backups uploaded.
	layersSize int64
	// Rollback is the result of LastRollback at the last scan of the log.
	Rollback cluster.Millis
	// LatestLog is the latest time that the log of any partition reaches.
	LatestLog cluster.Millis
}

// cachedObject is a cached manifest or verification record.
type cachedObject struct {
	object  bucket.Object
	content []byte
}

// CatalogEntry is a backup with its manifest, which is nil if it is missing or unreadable.
type CatalogEntry struct {
	cluster.Backup
	manifest     *Manifest
	Verification VerificationRecord
	restoredFrom string
}

// BackupsOf returns the descriptions in a list of entries.
func BackupsOf(all []CatalogEntry) []cluster.Backup {
	backups := make([]cluster.Backup, len(all))
	for i := range all {
		backups[i] = all[i].Backup
	}
	return backups
}

// NewCatalog returns the catalog of a cluster's backups.
func NewCatalog(b bucket.Bucket, clusterID string) *Catalog {
	return &Catalog{
		Bucket: b, clusterID: clusterID, cache: map[string]cachedObject{}, Progress: func() {}, Now: time.Now,
	}
}

// List returns the backups of a cluster, the newest first, incomplete ones included.
func List(ctx context.Context, b bucket.Bucket, clusterID string) ([]cluster.Backup, error) {
	return NewCatalog(b, clusterID).List(ctx)
}

// List returns all backups, including incomplete ones, newest first. It checks each manifest against the objects that
// exist.
func (c *Catalog) List(ctx context.Context) ([]cluster.Backup, error) {
	all, err := c.DescribeAll(ctx)
	if err == nil {
		err = c.ScanLog(ctx, all)
	}
	return BackupsOf(all), err
}

// DescribeAll is like List, but does not scan the archived log.
func (c *Catalog) DescribeAll(ctx context.Context) ([]CatalogEntry, error) {
	dirNames, err := c.objects(ctx, c.clusterID+"/backups/")
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(c.cache, func(object string, _ cachedObject) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(object, c.clusterID+"/backups/"), "/")
		return dirNames[name] == nil
	})
	return c.describeEach(ctx, slices.Collect(maps.Keys(dirNames)), func(_ context.Context, name string) (map[string]bucket.Object, error) {
		return dirNames[name], nil
	})
}

// describeSome is like DescribeAll, but only for the named backups.
func (c *Catalog) describeSome(ctx context.Context, names []string) ([]CatalogEntry, error) {
	return c.describeEach(ctx, names, func(ctx context.Context, name string) (map[string]bucket.Object, error) {
		dirNames, err := c.objects(ctx, Dir(c.clusterID, name))
		return dirNames[name], err
	})
}

func (c *Catalog) describeEach(
	ctx context.Context, names []string, objectsOf func(ctx context.Context, name string) (map[string]bucket.Object, error),
) ([]CatalogEntry, error) {
	all := make([]CatalogEntry, len(names))
	err := concurrently(ctx, names, func(ctx context.Context, i int, name string) error {
		objects, err := objectsOf(ctx, name)
		if err != nil || len(objects) == 0 {
			return err
		}
		entry, err := c.describe(ctx, name, objects)
		if errors.Is(err, bucket.ErrNotFound) {
			return nil // deleted since it was listed
		}
		all[i] = entry
		return err
	})
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(d CatalogEntry) bool { return d.Name == "" })
	slices.SortFunc(all, func(a, b CatalogEntry) int { return newestFirst(a.Backup, b.Backup) })
	if err := c.describeLayers(ctx, all); err != nil {
		return nil, err
	}
	return all, nil
}

// PredatesLog reports whether a backup was taken without log archiving, and no log has been added to it since. The nodes may have
// discarded the entries that follow it. RestorableTo must be set.
func (e *CatalogEntry) PredatesLog() bool {
	return e.manifest != nil && e.manifest.LogSeconds == 0 && e.RestorableTo == e.Taken
}

// ScanLog sets each backup's RestorableTo and LogDamage from the archived log. backups must be sorted newest first.
func (c *Catalog) ScanLog(ctx context.Context, backups []CatalogEntry) error {
	c.logSize, c.layersSize = 0, 0
	_, newest := manifestsIn(backups, period{through: notEnded})
	if newest == nil {
		return nil
	}
	newest.eachLayerObject(func(_ string, _ layerPart, sum ObjectSum) { c.layersSize += sum.Size })
	if err := c.scanHistories(ctx, backups); err != nil {
		return err
	}
	var next cluster.Millis // of the next intact backup
	var verified LogEnd     // damage that a verification has found also limits all earlier backups
	for i := range backups {
		b := &backups[i]
		if b.manifest == nil {
			continue
		}
		if b.Verification.Log.Damage != "" {
			verified = b.Verification.Log
		}
		own, log := c.archiveAt(b.Taken)
		end := log.end(b.manifest)
		if verified.Damage != "" && verified.Time <= end.Time {
			end = verified
		}
		if b.RestorableTo = max(end.Time, b.Taken); next == 0 || end.Time < next {
			b.LogDamage = end.Damage
		}
		if next != 0 && b.PredatesLog() && b.LogDamage == unexplainedGap {
			b.LogDamage = ""
		}
		if own.hasEnded() && next == 0 {
			b.LogDamage = own.describeEnd()
		}
		if b.Damage == "" {
			next = b.Taken
		}
	}
	_, log := c.archiveAt(newest.Taken)
	c.logSize = log.bytesAfter(newest.Taken)
	_, c.LatestLog = log.beyond(newest.Taken)
	return c.excuseSwitchovers(ctx, backups)
}

// manifestsIn returns the oldest and the newest manifest of a period, or nil. backups must be sorted newest first.
func manifestsIn(backups []CatalogEntry, p period) (oldest, newest *Manifest) {
	for _, b := range backups {
		if p.contains(b.Taken) {
			oldest, newest = cmp.Or(b.manifest, oldest), cmp.Or(newest, b.manifest)
		}
	}
	return oldest, newest
}

// scanHistories scans the log of each history that has one of the backups.
func (c *Catalog) scanHistories(ctx context.Context, backups []CatalogEntry) error {
	histories, err := loadHistories(ctx, c.Bucket, c.clusterID)
	if err != nil {
		return err
	}
	earlier := c.archives
	c.archives, c.Rollback = map[period]*archive{}, histories[len(histories)-1].after
	for _, h := range slices.Backward(histories) {
		if oldest, newest := manifestsIn(backups, h.period); newest != nil {
			c.archives[h.period] = cmp.Or(earlier[h.period], newArchive(h, c.clusterID, scanBudget, c.Now))
			err = cmp.Or(err, c.archives[h.period].scan(ctx, oldest.Taken, newest))
		}
	}
	return err
}

// archiveAt returns the history that a backup belongs to, and what the last scan has read of its log.
func (c *Catalog) archiveAt(taken cluster.Millis) (period, *archive) {
	for p, log := range c.archives {
		if p.contains(taken) {
			return p, log
		}
	}
	return period{through: notEnded}, newArchive(c.Bucket, c.clusterID, scanBudget, c.Now)
}

func newestFirst(a, b cluster.Backup) int {
	return cmp.Or(cmp.Compare(b.Taken, a.Taken), cmp.Compare(a.Name, b.Name))
}

// objects lists the objects under prefix, keyed by backup name and then by object name.
func (c *Catalog) objects(ctx context.Context, prefix string) (map[string]map[string]bucket.Object, error) {
	dirNames := map[string]map[string]bucket.Object{}
	err := c.Bucket.List(ctx, prefix, func(o bucket.Object) error {
		c.Progress()
		name, _, is := strings.Cut(strings.TrimPrefix(o.Name, c.clusterID+"/backups/"), "/")
		if !is {
			return nil
		}
		if dirNames[name] == nil {
			dirNames[name] = map[string]bucket.Object{}
		}
		dirNames[name][o.Name] = o
		return nil
	})
	return dirNames, err
}

func (c *Catalog) describe(ctx context.Context, name string, objects map[string]bucket.Object) (CatalogEntry, error) {
	backup := CatalogEntry{Backup: cluster.Backup{Name: name, ClusterID: c.clusterID, Taken: earliest(objects)}}
	for _, o := range objects {
		backup.Stored += uint64(o.Size)
	}
	manifest, ok := objects[Dir(c.clusterID, name)+ManifestFile]
	if !ok {
		backup.Incomplete = true
		return backup, c.describeByMarker(ctx, &backup, objects)
	}
	content, err := c.read(ctx, manifest)
	if err != nil {
		return backup, err
	}
	m, err := parseManifest(content, c.clusterID, name)
	if err != nil {
		backup.Damage, _ = DamageOf(err)
		return backup, c.describeByMarker(ctx, &backup, objects)
	}
	backup.Taken, backup.RestorableTo, backup.Identity, backup.restoredFrom = m.Taken, m.Taken, m.Identity, m.RestoredFrom
	backup.Version, backup.Partitions = m.Version, m.SlotMap().Partitions()
	for _, p := range m.Partitions {
		backup.Keys += p.Keys
		backup.Bytes += p.Bytes
	}
	if o, ok := objects[Dir(c.clusterID, name)+VerifiedFile]; ok {
		if content, err = c.read(ctx, o); err != nil {
			return backup, err
		}
		var v VerificationRecord
		if json.Unmarshal(content, &v) == nil {
			backup.Verified = v.At
			backup.Damage = v.Damage
			backup.Verification = v
		}
	}
	if damage := findMissingSnapshot(m, objects); damage != "" {
		backup.Damage = damage
	}
	backup.manifest = m
	return backup, nil
}

// describeByMarker completes the description of a backup that has no usable manifest.
func (c *Catalog) describeByMarker(ctx context.Context, backup *CatalogEntry, objects map[string]bucket.Object) error {
	dir := Dir(c.clusterID, backup.Name)
	if _, ok := objects[dir+StartMarkerFile]; !ok {
		return nil
	}
	marker, err := LoadMarker(ctx, c.Bucket, c.clusterID, backup.Name)
	if err != nil {
		return err
	}
	c.Progress()
	backup.Identity, backup.restoredFrom = marker.Identity, marker.RestoredFrom
	if backup.Incomplete && marker.Taken != 0 {
		// The backup may have been completed since the listing.
		if _, err := ReadObject(ctx, c.Bucket, dir+ManifestFile); !errors.Is(err, bucket.ErrNotFound) {
			return err
		}
		backup.Incomplete, backup.Damage = false, dir+ManifestFile+" is missing"
	}
	backup.Taken = cmp.Or(marker.Taken, marker.At, backup.Taken) // a copy of the location has other modification times
	return nil
}

// read returns the content of a small object, from the cache if the object is unchanged.
func (c *Catalog) read(ctx context.Context, o bucket.Object) ([]byte, error) {
	c.mu.Lock()
	k := c.cache[o.Name]
	c.mu.Unlock()
	if k.content != nil && k.object == o {
		return k.content, nil
	}
	content, err := ReadObject(ctx, c.Bucket, o.Name)
	if err != nil {
		return nil, err
	}
	c.Progress()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cache[o.Name] = cachedObject{object: o, content: content}
	return content, nil
}

// findMissingSnapshot describes the first snapshot that is missing or has the wrong size. It returns "" if there is
// none.
func findMissingSnapshot(m *Manifest, objects map[string]bucket.Object) string {
	slotMap := m.SlotMap()
	for i, p := range m.Partitions {
		name := SnapshotObjectName(m.ClusterID, m.Name, m.Attempt, i)
		o, ok := objects[name]
		switch {
		case slotMap.IsMerged(uint32(i)), len(p.Layers) > 0:
		case !ok:
			return name + " is missing"
		case o.Size != p.Size:
			return fmt.Sprintf("%s has %d bytes, expected %d", name, o.Size, p.Size)
		}
	}
	return ""
}

func earliest(objects map[string]bucket.Object) cluster.Millis {
	var first time.Time
	for _, o := range objects {
		if first.IsZero() || o.Modified.Before(first) {
			first = o.Modified
		}
	}
	return cluster.MillisOf(first)
}

// NeedsBase reports whether the archived log needs a new base backup regardless of the schedule: there is no intact
// backup, the log is damaged, or the log is larger than the backup and would slow down a restore. It must be called
// after List.
func (c *Catalog) NeedsBase(backups []cluster.Backup) bool {
	i := NewestIntact(backups)
	return i < 0 || backups[i].LogDamage != "" || c.logSize > max(minLogSizeForBase, int64(backups[i].Stored), c.layersSize)
}

// minLogSizeForBase is the log size below which size alone never triggers a base backup.
const minLogSizeForBase = 256 << 20

// CompactLog deletes the log that none of the backups needs, merges small objects and updates the summary.
func (c *Catalog) CompactLog(ctx context.Context, backups []cluster.Backup) error {
	for _, b := range slices.Backward(backups) {
		if !b.Incomplete {
			return compactor{c.Bucket, c.clusterID}.compact(ctx, b.Taken, c.Now())
		}
	}
	return nil
}

// Delete removes a backup, complete or not. Its layers remain until CollectLayers is called.
func Delete(ctx context.Context, b bucket.Bucket, clusterID, name string) error {
	if CheckName(name) != nil {
		return nil // no backup can have this name
	}
	dirName := Dir(clusterID, name)
	// In this order, a partly deleted backup counts as incomplete, and never as damaged.
	for _, file := range []string{StartMarkerFile, ManifestFile} {
		if err := b.Delete(ctx, dirName+file); err != nil {
			return err
		}
	}
	names, err := ListNames(ctx, b, dirName)
	if err != nil {
		return err
	}
	return DeleteAll(ctx, b, names)
}
