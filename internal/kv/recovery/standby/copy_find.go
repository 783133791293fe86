package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// copyFinder chooses the snapshot for a new copy. As for a new standby, that is a backup if there is a suitable one, and otherwise one
// that the primary holds.
type copyFinder struct {
	*session
	route route
	held  string // the name of the snapshot that the primary holds
	// request asks for a new backup, in case this attempt fails. It is empty without a bucket.
	request Request
}

func (f *copyFinder) find(ctx context.Context) (*Seed, error) {
	ctx, cancel := retry.WithIdleTimeout(ctx, readTimeout)
	defer cancel()
	archive, l, err := f.route.open(f.session)
	var m *backup.Manifest
	if archive != nil {
		if m, err = f.findBackup(ctx, archive); err == nil {
			return &Seed{manifest: m, archive: archive}, nil
		}
	}
	if l == nil {
		return nil, cmp.Or[error](err, problemf(cluster.StandbyNotConfigured, notConfigured))
	}
	if m, err = askForSnapshot(ctx, l); err != nil {
		return nil, err
	}
	f.held = m.Name
	if err := f.check(m); err != nil {
		return nil, err
	}
	return &Seed{manifest: m, link: l}, nil
}

func (f *copyFinder) findBackup(ctx context.Context, archive bucket.Bucket) (*backup.Manifest, error) {
	primary := f.view().record.Timeline.Primary
	backups, err := backup.NewCatalog(archive, primary).List(ctx)
	if err != nil {
		return nil, err
	}
	f.request = Request{ID: "first", Kind: requestBackup}
	err = errors.New("it has no complete backup")
	if i := slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete }); i >= 0 {
		var m *backup.Manifest
		f.request.ID = backups[i].Name
		if damage := cmp.Or(backups[i].Damage, backups[i].LogDamage); damage != "" {
			err = errors.New(damage)
		} else if m, err = backup.Load(ctx, archive, primary, backups[i].Name); err != nil {
			return nil, err
		} else if err = f.check(m); err == nil {
			return m, nil
		}
	}
	return nil, fmt.Errorf("waiting for the primary to take a new backup: %w", err)
}

// check returns an error unless the standby can continue from a snapshot.
func (f *copyFinder) check(m *backup.Manifest) error {
	r, format := f.view().record, f.host.Map().Format()
	if m.ClusterID != r.Timeline.Primary || len(m.Partitions) == 0 {
		return fmt.Errorf("the snapshot is of cluster %.32q, not of cluster %s: correct the address", m.ClusterID, r.Timeline.Primary)
	}
	switch p := pointOf(m, r.Point.Timeline); {
	case m.BatchFormat > format || !p.isValid():
		return problemOfFormat(m.BatchFormat, format)
	case p.initial() != r.Point.initial() || !p.isAfter(cmp.Or(r.Ahead, r.Point)) && (r.Copy == nil || p.ID != r.Point.ID):
		return fmt.Errorf("the snapshot %s is older than this standby's data", m.Name)
	case slices.ContainsFunc(p.Merges(p.initial()), ring.Merge.IsPending):
		return fmt.Errorf("the primary was merging partitions when it took the snapshot %s", m.Name)
	}
	return nil
}

// close lets the primary free its snapshot.
func (f *copyFinder) close() {
	if f.route.close(); f.held != "" {
		f.update(func() { f.usedSeed = f.held })
	}
}
