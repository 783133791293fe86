package backup

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// references is a set of log objects that later ones name in LogOrigin.After. They reveal the loss of a partition's last objects, which
// leaves no gap.
type references map[string]bool

func (refs references) add(names []string) {
	for _, name := range names {
		refs[name] = true
	}
}

// checkExist describes the oldest object that was archived after a time and is missing, or returns "". It lists the objects again,
// unless they were seen, because a listing can miss one that is written meanwhile.
func (refs references) checkExist(
	ctx context.Context, b bucket.Bucket, clusterID string, after cluster.Millis, seen func(name string) bool,
) (damage string, err error) {
	var objects map[string]int64
	listed, merged := "", false
	for _, name := range slices.Sorted(maps.Keys(refs)) {
		archived := timeInName(name)
		if archived <= after || seen(name) {
			continue
		}
		if hour := hourOf(archived); hour != listed {
			if objects, err = ListHour(ctx, b, clusterID, hour); err != nil {
				return "", err
			}
			listed, merged = hour, slices.ContainsFunc(slices.Collect(maps.Keys(objects)), isMerged)
		}
		if _, exists := objects[name]; !exists && !merged {
			return gapBecause(name, "missing"), nil
		}
	}
	return "", nil
}

func isMerged(name string) bool { return strings.HasSuffix(name, MergedSuffix) }
