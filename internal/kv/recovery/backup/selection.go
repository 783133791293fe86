package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// selectClusters returns the clusters whose backups req may use. It fails rather than guess between clusters. The
// result is empty only if nothing in the location could be a backup of the requested cluster. It also returns the
// orphan logs, unless req leaves no doubt about the cluster.
func selectClusters(
	ctx context.Context, b bucket.Bucket, req cluster.RestoreRequest,
) (selected []*inventory, orphans []orphanLog, err error) {
	ids, err := b.ListDirs(ctx, "")
	if err != nil {
		return nil, nil, err
	}
	if id, _, qualified := strings.Cut(req.Backup, "/"); qualified && req.Cluster == "" && slices.Contains(ids, id) {
		selected, err = loadInventories(ctx, b, []string{id})
		return selected, nil, err
	}
	if slices.Contains(ids, req.Cluster) && !mayMeanSuccessor(req) {
		selected, err = loadInventories(ctx, b, []string{req.Cluster})
		return selected, nil, err
	}
	all, err := loadInventories(ctx, b, ids)
	if err != nil {
		return nil, nil, err
	}
	selected, err = selectByID(ctx, b, all, req)
	if err == nil && len(selected) == 0 {
		selected, err = selectByName(ctx, b, all, req)
	}
	if err != nil || req.Cluster != "" && !req.IfExists && slices.Contains(ids, req.Cluster) {
		return selected, nil, err
	}
	orphans, err = findOrphanLogs(ctx, b, ids, all)
	return append(selected, unfinishedSuccessors(all, selected, req.As)...), orphans, err
}

// mayMeanSuccessor reports whether a cluster ID in req may be left over from an earlier recovery with the same command or manifest.
func mayMeanSuccessor(req cluster.RestoreRequest) bool {
	return wantsNewest(req) || req.IfExists && strings.Contains(req.Backup, "/")
}

// selectByID returns the cluster whose ID is req.Cluster, and its successors if they have newer data. The result is empty if there is
// neither.
func selectByID(ctx context.Context, b bucket.Bucket, all []*inventory, req cluster.RestoreRequest) ([]*inventory, error) {
	own := filter(all, func(v *inventory) bool { return v.catalog.clusterID == req.Cluster })
	successors := successorsOf(all, own, req)
	if len(successors) == 0 || !mayMeanSuccessor(req) {
		return own, nil
	}
	lineage := append(successors, own...)
	if namesBackup(req) {
		return lineage, nil
	}
	sources, err := sourcesOf(ctx, lineage)
	switch {
	case err != nil:
		return nil, err
	case len(sources) == 0 || sources[0].ClusterID == req.Cluster:
		return own, nil
	case req.IfExists && replacesAll(sources):
		return lineage, nil
	}
	return nil, ambiguous("cluster %s has been restored before, and the result has newer data. Select that, or name a backup or a time "+
		"to restore the older data: %s", req.Cluster, listSources(sources))
}

// successorsOf returns the clusters that descend from req.Cluster and stand in its place. own has that cluster, unless all its backups
// have been deleted.
func successorsOf(all, own []*inventory, req cluster.RestoreRequest) []*inventory {
	descendants := descendantsOf(all, req.Cluster)
	named := func(name cluster.Identity) []*inventory {
		return filter(descendants, func(v *inventory) bool { return name.Name != "" && v.identity() == name && v.hasCompleteBackup() })
	}
	var original cluster.Identity
	if len(own) > 0 {
		original = own[0].identity()
	}
	switch same := named(req.As); {
	case req.IfExists && len(same) == 0:
		return named(original)
	case req.IfExists:
		return same
	case req.As.Name != "" && (original.MayBe(req.As) || original.Name == ""): // the caller only refuses, so a doubtful one counts
		return filter(descendants, func(v *inventory) bool { return v.identity().MayBe(req.As) && v.hasCompleteBackup() })
	}
	return nil // a copy under another name, such as a trial restore
}

// descendantsOf returns the clusters that were restored from a cluster, directly or not.
func descendantsOf(all []*inventory, id string) (found []*inventory) {
	for parents := []string{id}; len(parents) > 0 && id != ""; parents = parents[1:] {
		for _, v := range all {
			if v.restoredFrom() == parents[0] && v.catalog.clusterID != id && !slices.Contains(found, v) {
				found, parents = append(found, v), append(parents, v.catalog.clusterID)
			}
		}
	}
	return found
}

// unfinishedSuccessors returns the clusters that replaced a selected one, and were lost before they completed their first backup.
func unfinishedSuccessors(all, selected []*inventory, as cluster.Identity) []*inventory {
	return filter(all, func(v *inventory) bool {
		name := v.identity()
		return name.Name != "" && !v.hasCompleteBackup() && slices.ContainsFunc(selected, func(parent *inventory) bool {
			return parent.catalog.clusterID == v.restoredFrom() && (name.MayBe(parent.identity()) || name.MayBe(as))
		}) && !slices.Contains(selected, v)
	})
}

// selectByName returns the clusters that have the name req.Cluster, or any name if that is empty.
func selectByName(ctx context.Context, b bucket.Bucket, all []*inventory, req cluster.RestoreRequest) ([]*inventory, error) {
	var complete, matching, incomplete []*inventory
	unnamed, hasOwn := false, false
	for _, v := range all {
		s, _, ok := v.source()
		if !ok {
			if !req.IfExists || req.Cluster == "" || s.Identity.Name == "" || s.Identity == req.As || s.Matches(req.Cluster) {
				incomplete = append(incomplete, v)
			}
			continue
		}
		if complete = append(complete, v); req.Cluster == "" || s.Matches(req.Cluster) {
			matching = append(matching, v)
		}
		unnamed, hasOwn = unnamed || s.Identity.Name == "", hasOwn || s.Identity == req.As
	}
	if req.IfExists && req.Cluster != "" && req.Cluster == req.As.String() {
		var err error
		if matching, err = withOwnName(ctx, b, matching, req.As); err != nil {
			return nil, err
		}
	}
	switch {
	case len(complete) == 0:
		return incomplete, nil
	case len(matching) == 1, len(matching) > 1 && namesBackup(req):
		return matching, nil
	case len(matching) == 0 && !unnamed && !hasOwn && req.IfExists:
		return incomplete, nil
	case len(matching) == 0:
		return nil, noSuchCluster(ctx, b, complete, req.Cluster, unnamed)
	}
	sources, err := sourcesOf(ctx, matching)
	if err != nil {
		return nil, err
	}
	if req.Cluster != "" && IsOneLineage(sources) && (req.At == 0 || !anyOverlap(sources)) {
		return matching, nil
	}
	return nil, ambiguous("%s has backups of %d clusters: %s. Select one by its ID or, if that is unique, its name",
		b, len(sources), listSources(sources))
}

// withOwnName returns the clusters that have exactly the name of the new one. The others in matching have it as the last part of theirs.
// If there are only such, it is neither safe to load their data nor to start empty.
func withOwnName(ctx context.Context, b bucket.Bucket, matching []*inventory, name cluster.Identity) ([]*inventory, error) {
	own := filter(matching, func(v *inventory) bool { return v.identity() == name })
	if len(own) > 0 || len(matching) == 0 {
		return own, nil
	}
	sources, err := sourcesOf(ctx, matching)
	if err != nil {
		return nil, err
	}
	return nil, ambiguous("%s has no backup of cluster %s, but has some with a similar name: %s. Give this cluster another name, or "+
		"select one of them", b, name, listSources(sources))
}

func noSuchCluster(ctx context.Context, b bucket.Bucket, others []*inventory, selector string, unnamed bool) error {
	sources, err := sourcesOf(ctx, others)
	if err != nil {
		return err
	}
	if !unnamed {
		return NotFound("%s has no backup of cluster %s; it has %s", b, selector, listSources(sources))
	}
	return ambiguous("no backup in %s has the cluster name %s, but some record no name: %s. Select a cluster by its ID",
		b, selector, listSources(sources))
}

func ambiguous(format string, args ...any) error {
	return &cluster.BackupProblem{Reason: cluster.BackupAmbiguous, Message: fmt.Sprintf(format, args...)}
}

// IsOneLineage reports whether sources, which is sorted most recent first, all have one name, and the first has replaced the others.
func IsOneLineage(sources []cluster.BackupSource) bool {
	hasOtherName := func(s cluster.BackupSource) bool { return s.Identity != sources[0].Identity }
	return replacesAll(sources) && !slices.ContainsFunc(sources, hasOtherName)
}

// replacesAll reports whether the most recent of sources was restored from a backup after the last write of all others. A cluster
// that started empty replaces nothing, because it may have done so by mistake.
func replacesAll(sources []cluster.BackupSource) bool {
	return sources[0].RestoredFrom != "" && !anyOverlap(sources[:min(2, len(sources))])
}

// anyOverlap reports whether any of sources, which is sorted most recent first, ran at the same time.
func anyOverlap(sources []cluster.BackupSource) bool {
	for i := 1; i < len(sources); i++ {
		if lastWrite(&sources[i]) > sources[i-1].Oldest {
			return true
		}
	}
	return false
}

func filter(all []*inventory, keep func(*inventory) bool) []*inventory {
	return slices.DeleteFunc(slices.Clone(all), func(v *inventory) bool { return !keep(v) })
}
