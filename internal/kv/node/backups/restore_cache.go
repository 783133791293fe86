package backups

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The manifest shows neither what the archived log adds, nor whether the data is a cache. A node therefore measures what it has loaded,
// and does not start if it would evict some of that at once.

// footprint is the memory that restored replicas need.
type footprint struct{ all, evictable int64 }

// measure returns the footprint of a restored state in the cluster with the map m.
func (rs *Restorer) measure(m *cluster.Map, st *store.Store) footprint {
	if m.BeganAsStandby() { // it evicts nothing by itself
		return footprint{}
	}
	config := eviction.Config{Fixed: m.Settings.Eviction, Defaults: rs.config.Eviction}
	st.SetEvictionPolicies(config.Resolve(st.EvictionSettings()).Policies())
	defer st.SetEvictionPolicies(eviction.Policies{}) // the replica sets them when it starts
	st.Evictor.SampleEvictable()
	usage := st.Usage()
	switch {
	case rs.config.Tiered:
		usage.Live = min(usage.Live, int64(cluster.TieredMemory(uint64(st.Len()), uint64(usage.Data+usage.Cold))))
	case usage.Estimated:
		usage.Live = usage.Data
	}
	return footprint{usage.Live, st.Evictor.EvictableBytes()}
}

// checkNothingIsEvicted returns an error if the node would evict keys of the replicas that are loaded so far.
func (r *restoreJob) checkNothingIsEvicted(replicas int) error {
	var sum footprint
	for _, loaded := range r.loaded {
		sum.all, sum.evictable = sum.all+loaded.memory.all, sum.evictable+loaded.memory.evictable
	}
	threshold := r.restorer.config.EvictionThreshold(sum.all - sum.evictable)
	if sum.evictable == 0 || sum.all <= threshold {
		return nil
	}
	return &cluster.BackupProblem{Reason: cluster.BackupInsufficientCapacity, Message: fmt.Sprintf(
		"%d of its %d partitions need %d MiB of memory, but it would evict keys above %d MiB: give the nodes more memory, or "+
			"recreate the cluster with more nodes", len(r.loaded), replicas, sum.all>>20+1, threshold>>20)}
}
