package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Sources returns the clusters that have a complete backup in a location, most recent first. It omits the cluster whose
// ID is except.
func Sources(ctx context.Context, b bucket.Bucket, except string) ([]cluster.BackupSource, error) {
	ids, err := b.ListDirs(ctx, "")
	if err != nil {
		return nil, err
	}
	inventories, err := loadInventories(ctx, b, slices.DeleteFunc(ids, func(id string) bool { return id == except }))
	if err != nil {
		return nil, err
	}
	return sourcesOf(ctx, inventories)
}

func sourcesOf(ctx context.Context, inventories []*inventory) ([]cluster.BackupSource, error) {
	sources := make([]cluster.BackupSource, len(inventories))
	err := concurrently(ctx, inventories, func(ctx context.Context, i int, v *inventory) error {
		s, newest, ok := v.source()
		if !ok {
			return nil
		}
		if m := newest.manifest; m != nil {
			own, err := historyAt(ctx, v.catalog.Bucket, s.ClusterID, m.Taken)
			if err != nil {
				return err
			}
			log := newArchive(own, s.ClusterID, 2*maxConcurrentReads, v.catalog.Now) // only the end of the log matters here
			if err := log.scan(ctx, m.Taken, m); err != nil {
				return err
			}
			s.Newest.RestorableTo = log.end(m).Time
		}
		if len(inventories) > 1 {
			last := LastPromotion(ctx, v.catalog.Bucket, s.ClusterID)
			if last.Failover {
				s.SupersededBy = last.Primary
			}
		}
		sources[i] = s
		return nil
	})
	sources = slices.DeleteFunc(sources, func(s cluster.BackupSource) bool { return s.ClusterID == "" })
	slices.SortStableFunc(sources, func(a, b cluster.BackupSource) int { return cmp.Compare(lastWrite(&b), lastWrite(&a)) })
	return sources, err
}

func lastWrite(s *cluster.BackupSource) cluster.Millis {
	return max(s.Newest.Taken, s.Newest.RestorableTo)
}

func listSources(sources []cluster.BackupSource) string {
	const most = 10
	var lines []string
	for i := range sources[:min(most, len(sources))] {
		lines = append(lines, sources[i].String())
	}
	if len(sources) > most {
		lines = append(lines, fmt.Sprintf("and %d older ones", len(sources)-most))
	}
	return strings.Join(lines, "; ")
}

// MarkEarlier marks the possible predecessors of a cluster that started empty: those that may have had its name, and stopped
// before its first backup.
func MarkEarlier(others []cluster.BackupSource, identity cluster.Identity, own []cluster.Backup) {
	for i := range others {
		s := &others[i]
		sameName := s.Identity.MayBe(identity) || s.Identity.Name == "" || identity.Name == ""
		s.Earlier = sameName && (len(own) == 0 || lastWrite(s) <= own[len(own)-1].Taken)
	}
}
