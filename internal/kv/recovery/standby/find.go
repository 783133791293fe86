package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// maxLogWithoutPoints is how much compressed log may follow the backup from which a standby starts. The primary may not have logged
	// points yet, so the standby has to stage all of it at once.
	maxLogWithoutPoints = 2 << 20
	// seedBackupPrefix starts the names of the backups that a primary takes for a new standby. The log after them has points, for as
	// long as the primary waits for the standby.
	seedBackupPrefix = "standby-"
)

// Find chooses the snapshot from which a new standby starts: a backup if there is a suitable one, and otherwise one that the primary
// holds. Errors are a *cluster.BackupProblem. With the reason cluster.BackupNotFound, a later call may succeed.
func Find(ctx context.Context, access Access, r cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	m, err := (*backup.Manifest)(nil), (cluster.Follow{Address: r.Address}).CheckAddress()
	if err == nil && r.Location.URL == "" && r.Address == "" {
		err = errors.New("a standby needs the backup location or the address of its primary")
	}
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	var l *link
	if r.Address != "" {
		l = newLink(r.Address, access)
		defer l.close()
		if err := checkVacancy(ctx, l); err != nil {
			return nil, err
		}
	}
	if r.Location.URL != "" {
		if m, err = findBackup(ctx, access, &r); err == nil {
			r.Address = ""
		}
	}
	if r.Address != "" {
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		m, err = askForSnapshot(ctx, l)
	}
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	return found(m, &r)
}

// askForSnapshot returns the snapshot that the primary holds, which it takes if it has none.
func askForSnapshot(ctx context.Context, l *link) (*backup.Manifest, error) {
	m, err := call[backup.Manifest](ctx, l, callSnapshot, seedRequest{})
	if err != nil {
		return nil, notYet("cannot get a snapshot from the primary: %v", err)
	}
	return m, nil
}

// checkVacancy returns an error if the primary says that it has a standby.
func checkVacancy(ctx context.Context, l *link) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if reply, err := call[vacancy](ctx, l, callVacancy, nil); err == nil && reply.Standby != "" {
		return errOccupied(reply.Standby)
	}
	return nil
}

func notYet(format string, args ...any) error {
	return &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: fmt.Sprintf(format, args...)}
}

func found(m *backup.Manifest, r *cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	if m.BatchFormat > formats.Latest || !pointOf(m, 0).isValid() {
		return nil, &cluster.BackupProblem{
			Reason: cluster.BackupTooNew, Message: "the primary runs a newer version of ringkv: use that version or a later one for the standby",
		}
	}
	start := &cluster.StandbyStart{
		Address: r.Address, Lineage: cmp.Or(m.Lineage, m.ClusterID), Partitions: len(m.Partitions) - len(m.Splits),
		History: m.History.Clone(), Databases: m.Databases, LayoutChange: m.Partitions[0].LayoutChange, BatchFormat: m.BatchFormat,
	}
	for _, merge := range start.Merges(start.Partitions) {
		if !merge.Done {
			start.SetMerge(start.Partitions, ring.Merge{Child: merge.Child}) // the standby adopts the merge when it meets it in the log
		}
	}
	b := cluster.Backup{Name: m.Name, ClusterID: m.ClusterID, Identity: m.Identity, Taken: m.Taken, Partitions: m.SlotMap().Partitions()}
	for _, p := range m.Partitions {
		b.Keys, b.Bytes = b.Keys+p.Keys, b.Bytes+p.Bytes
	}
	restore := cluster.Restore{Location: r.Location, Backup: m.ClusterID + "/" + m.Name, Keys: b.Keys, Bytes: b.Bytes, Standby: start}
	return &cluster.FoundBackup{Restore: restore, Backup: b}, nil
}

// findBackup returns a backup of the current primary, and tells that cluster to prepare for a standby.
func findBackup(ctx context.Context, access Access, r *cluster.RestoreRequest) (*backup.Manifest, error) {
	b, err := new(lazyBucket).open(access.OpenFollow, r.Location)
	if err != nil {
		return nil, err
	}
	id, since, err := findPrimary(ctx, b, r.Cluster)
	if err != nil {
		return nil, err
	}
	var last Report
	var reports inbox
	_ = reports.read(ctx, b, id, 0, func(r *Report) { last = *r }) // the following calls report a failure of the bucket
	if last.From != "" && last.Role == cluster.Standby && last.Sent >= since && last.isRecent(time.Now()) {
		return nil, errOccupied(last.From)
	}
	catalog := backup.NewCatalog(b, id)
	backups, err := catalog.List(ctx)
	if err != nil {
		return nil, err
	}
	dirs, err := b.ListDirs(ctx, id+"/")
	if err != nil {
		return nil, err
	}
	report, waiting := Report{To: id, Sent: cluster.MillisOf(time.Now()), Role: cluster.Standby}, error(nil)
	i := slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete && b.Damage == "" && b.Taken >= since })
	var m *backup.Manifest
	if i >= 0 {
		if m, err = backup.Load(ctx, b, id, backups[i].Name); err != nil {
			return nil, err
		}
	}
	switch {
	case !slices.Contains(dirs, "log"):
		waiting = notYet("cluster %s has not archived its log in %s: set spec.backup.log in its KVCluster, or start it with --backup-log", id, b)
	case i < 0 && len(backups) > 0 && backups[0].Damage != "":
		waiting = notYet("waiting for cluster %s to take a new backup, because backup %s is damaged: %s", id, backups[0].Name, backups[0].Damage)
		report.Request = Request{ID: backups[0].Name, Kind: requestBackup}
	case i < 0:
		waiting = notYet("waiting for the first backup that cluster %s takes as the primary in %s", id, b)
	case m.BatchFormat < formats.Minimum:
		waiting = notYet("the newest backup of cluster %s has log format %d, which is too old: upgrade the primary, and finalize the "+
			"upgrade if the format is held", id, m.BatchFormat)
		report.Request = Request{ID: backups[i].Name, Kind: requestBackup}
	case backups[i].LogDamage != "":
		waiting = notYet("waiting for cluster %s to take a new backup, because %s; if that cluster is lost, restore it instead",
			id, backups[i].LogDamage)
		if r.Address == "" {
			report.Request = Request{ID: backups[i].Name, Kind: requestBackup}
		}
	case strings.HasPrefix(backups[i].Name, seedBackupPrefix) && time.Since(timeOf(backups[i].Taken)) < time.Hour:
	case catalog.LogSize() > maxLogWithoutPoints || catalog.NeedsBase(backups) || expandsTooMuch(ctx, b, m):
		waiting = notYet("waiting for cluster %s to take a new backup for this standby; if that cluster is lost, restore it instead", id)
		if r.Address == "" {
			report.Request = Request{ID: backups[i].Name, Kind: requestBackup}
		}
	}
	_, err = reports.add(ctx, b, reportsTo(id), &report)
	if err == nil && (m == nil || m.BatchFormat < formats.NumberedReports) {
		_ = backup.PutJSON(ctx, b, id+legacyReportObject, report) // the primary may be newer than its backup, and the bucket immutable
	}
	if err != nil {
		return nil, fmt.Errorf("a standby must be able to write to %s: %w", b, err)
	}
	return m, waiting
}

// expandsTooMuch reports whether the log after a backup may be too large to stage, once it is decompressed. It looks only briefly,
// because only a quiet cluster has so small a log in very many objects. The standby reports any damage later.
func expandsTooMuch(ctx context.Context, b bucket.Bucket, m *backup.Manifest) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	log, size, errTooMuch := backup.NewLogReader(b, m), 0, errors.New("too much")
	log.SkipBefore(m.Taken)
	for {
		atEnd, readErr := log.Read(ctx)
		err := log.Drain(func(_ uint32, _ uint64, batch []byte) error {
			if size += len(batch); size > safeStagingBytes {
				return errTooMuch
			}
			return nil
		})
		if atEnd || readErr != nil || err != nil {
			return size > safeStagingBytes
		}
	}
}

// findPrimary returns the cluster in a location that matches the selector and has no successor, and the time since which it has been
// the primary.
func findPrimary(ctx context.Context, b bucket.Bucket, selector string) (id string, since cluster.Millis, err error) {
	sources, err := backup.Sources(ctx, b, "")
	if err != nil {
		return "", 0, err
	}
	began, ended := map[string]*Timeline{}, map[string]*Timeline{}
	for _, s := range sources {
		t, err := lastTimeline(ctx, b, s.ClusterID)
		if err != nil {
			return "", 0, err
		}
		if t == nil || t.Start == nil {
			continue
		}
		if ended[s.ClusterID] = t; began[t.Primary] == nil || t.Number > began[t.Primary].Number {
			began[t.Primary] = t
		}
	}
	var ids, names []string
	var matching []cluster.BackupSource
	for _, s := range sources {
		last, first := ended[s.ClusterID], began[s.ClusterID]
		if (last == nil || first != nil && first.supersedes(last)) && (selector == "" || s.Matches(selector)) {
			ids, names, matching = append(ids, s.ClusterID), append(names, s.String()), append(matching, s)
		}
	}
	switch {
	case len(ids) > 1 && (selector == "" || !backup.IsOneLineage(matching)):
		return "", 0, &cluster.BackupProblem{Reason: cluster.BackupAmbiguous, Message: fmt.Sprintf(
			"%s has backups of %d clusters: %s. Select the primary by its ID or, if that is unique, its name",
			b, len(ids), strings.Join(names, "; "))}
	case len(ids) == 0 && selector != "":
		return "", 0, notYet("%s has no backup of a primary named %s", b, selector)
	case len(ids) == 0:
		return "", 0, notYet("%s has no backup of a primary yet: check that it is the primary's backup URL", b)
	}
	if t := began[ids[0]]; t != nil {
		since = t.Start.Time
	}
	return ids[0], since, nil
}
