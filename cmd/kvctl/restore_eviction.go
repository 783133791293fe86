package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// watchEvictions starts counting evictions if the cluster is a cache. Other clusters need no access to the Redis port for a restore.
func (r *dumpRestorer) watchEvictions(ctx context.Context) error {
	seen, err := r.session.observe(ctx)
	if err != nil || !slices.ContainsFunc(seen.Nodes, isCache) {
		return err
	}
	to, err := r.session.importDestination(ctx)
	switch {
	case err == nil:
		r.evictions = redisimport.WatchEvictions(ctx, to, r.allowEviction)
		r.evictions.Restoring = true
	case !r.allowEviction:
		return fmt.Errorf("connect to count evictions: %w; pass --allow-eviction to restore without that", err)
	}
	return nil
}

func isCache(n target.Node) bool {
	return n.Status != nil && (n.Status.HasEvictionPolicy || n.Status.MemoryEvictable > 0) // earlier releases report only the latter
}

// checkEvictions fails if restored keys may have been evicted, unless the user accepts that.
func (r *dumpRestorer) checkEvictions(cmd *cobra.Command) error {
	if r.evictions == nil {
		return nil
	}
	err := r.evictions.Finish(cmd.Context())
	if count := r.evictions.Count(); err == nil && count > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "The cluster evicted %s, as --allow-eviction permits.\n", units.Plural(count, "key"))
	}
	return err
}
