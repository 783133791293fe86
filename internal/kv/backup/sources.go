package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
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
			log := newArchive(v.catalog.bucket, s.ClusterID, 2*maxConcurrentReads) // only the end of the log matters here
			if err := log.scan(ctx, m.Taken, m); err != nil {
				return err
			}
			s.Newest.RestorableTo = log.end(m).Time
		}
		if len(inventories) > 1 {
			if last := LastSuccession(ctx, v.catalog.bucket, s.ClusterID); last.Failover {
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

// selectClusters returns the clusters whose backups req may use. It fails rather than guess between clusters. The
// result is empty only if nothing in the location could be a backup of the requested cluster.
func selectClusters(ctx context.Context, b bucket.Bucket, req cluster.RestoreRequest) ([]*inventory, error) {
	ids, err := b.ListDirs(ctx, "")
	if err != nil {
		return nil, err
	}
	id := req.Cluster
	if prefix, _, qualified := strings.Cut(req.Backup, "/"); id == "" && qualified {
		id = prefix
	}
	if slices.Contains(ids, id) {
		return loadInventories(ctx, b, []string{id})
	}
	all, err := loadInventories(ctx, b, ids)
	if err != nil {
		return nil, err
	}
	var complete, matching, incomplete []*inventory
	unnamed := false
	for _, v := range all {
		s, _, ok := v.source()
		if !ok {
			incomplete = append(incomplete, v)
			continue
		}
		if complete = append(complete, v); req.Cluster == "" || s.Matches(req.Cluster) {
			matching = append(matching, v)
		}
		unnamed = unnamed || s.Identity.Name == ""
	}
	switch {
	case len(complete) == 0:
		return incomplete, nil
	case len(matching) == 1, len(matching) > 1 && namesBackup(req):
		return matching, nil
	case len(matching) == 0 && !unnamed && req.IfExists:
		return incomplete, nil
	case len(matching) == 0:
		return nil, noSuchCluster(ctx, b, complete, req.Cluster, unnamed)
	}
	sources, err := sourcesOf(ctx, matching)
	if err != nil {
		return nil, err
	}
	if req.Cluster != "" && isOneLineage(sources) {
		return matching, nil
	}
	return nil, &cluster.BackupProblem{Reason: cluster.BackupAmbiguous, Message: fmt.Sprintf(
		"%s has backups of %d clusters: %s. Select one by its ID or, if that is unique, its name", b, len(sources), listSources(sources))}
}

func noSuchCluster(ctx context.Context, b bucket.Bucket, others []*inventory, selector string, unnamed bool) error {
	sources, err := sourcesOf(ctx, others)
	if err != nil {
		return err
	}
	if !unnamed {
		return notFound("%s has no backup of cluster %s; it has %s", b, selector, listSources(sources))
	}
	return &cluster.BackupProblem{Reason: cluster.BackupAmbiguous, Message: fmt.Sprintf(
		"no backup in %s has the cluster name %s, but some record no name: %s. Select a cluster by its ID", b, selector, listSources(sources))}
}

// isOneLineage reports whether each cluster in sources, which is sorted most recent first, replaced the next one: it
// has the same identity, was restored from it, and started after its last write.
func isOneLineage(sources []cluster.BackupSource) bool {
	for i := 1; i < len(sources); i++ {
		later, earlier := &sources[i-1], &sources[i]
		if later.Identity != earlier.Identity || later.RestoredFrom != earlier.ClusterID || lastWrite(earlier) > later.Oldest {
			return false
		}
	}
	return true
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

// markEarlier marks the possible predecessors of a cluster that started empty: those that may have had its name, and stopped
// before its first backup.
func markEarlier(others []cluster.BackupSource, identity cluster.Identity, own []cluster.Backup) {
	for i := range others {
		s := &others[i]
		sameName := s.Identity == identity || s.Identity.Name == "" || identity.Name == ""
		s.Earlier = sameName && (len(own) == 0 || lastWrite(s) <= own[len(own)-1].Taken)
	}
}
