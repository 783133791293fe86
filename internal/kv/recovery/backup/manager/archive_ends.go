package manager

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// ArchiveEnds implements cluster.ArchiveInspector.
func (mgr *Manager) ArchiveEnds(ctx context.Context) ([]cluster.ArchiveEnd, error) {
	m, _ := mgr.opts.Host.Cluster()
	if m == nil || m.Settings.Backups.Location.URL == "" {
		return nil, errNoLocation
	}
	location, err := mgr.opts.OpenBackups(m.Settings.Backups.Location)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	history, err := backup.LoadHistoryEnd(ctx, location, m)
	if err != nil {
		return nil, backup.ProblemOf(err)
	}
	var ends []cluster.ArchiveEnd
	for partition, entries := range history.Entries {
		for _, e := range entries {
			if e.At > history.Rollback {
				ends = append(ends, cluster.ArchiveEnd{Partition: partition, Term: e.Term, Index: e.Index})
			}
		}
	}
	return ends, nil
}
