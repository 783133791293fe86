package node

import (
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

var (
	descEvicted   = desc("evicted_keys_total", "Keys that this node has evicted as a leader.", "database")
	descEvictable = desc("memory_evictable_bytes", "Memory used by keys that the eviction policies allow to delete.")
)

// Eviction is the part of eviction that a node's partitions share. It implements evictor.Node.
type Eviction struct {
	ledger *capacity.Ledger
	// clusterMap returns the current map or nil, and setting a setting that clients have stored.
	clusterMap func() *cluster.Map
	setting    func(name string) string
	defaults   eviction.Settings // from the node's options
	ownLimit   atomic.Int64      // changed only with mu held

	evicted [ring.Databases]atomic.Uint64

	mu          sync.Mutex
	storedLimit string // the setting that was last applied; guarded by mu
}

func newEviction(n *Node) *Eviction {
	e := &Eviction{
		ledger: n.admission.ledger, setting: n.Setting,
		defaults: eviction.Settings{Policy: n.opts.EvictionPolicy, Databases: n.opts.EvictionDatabases},
		clusterMap: func() *cluster.Map {
			if v := n.router.View(); v != nil {
				return v.Map
			}
			return nil
		},
	}
	e.ownLimit.Store(int64(n.opts.MemoryLimit))
	return e
}

// SetMemoryLimits changes Options.MemoryLimit and Options.HeapLimit while the node runs. The log's cache, the send windows of existing
// replicas and the limits for reading cold values keep their sizes.
func (n *Node) SetMemoryLimits(data uint64, heap int64) {
	n.eviction.setOwnLimit(int64(data))
	n.admission.ledger.SetHeapLimit(heap)
	n.admission.spareBytes.Store(capacity.SpareBytes(int64(data), heap))
	n.budget.SetMemoryLimit(data)
	n.budget.SetHeapLimit(heap)
}

// Eviction returns the node's eviction settings and counters.
func (n *Node) Eviction() *Eviction { return n.eviction }

// EvictionConfig implements evictor.Node.
func (e *Eviction) EvictionConfig() (c eviction.Config, ok bool) {
	m := e.clusterMap()
	if m == nil {
		return c, false
	}
	return eviction.Config{Fixed: m.Settings.Eviction, Defaults: e.defaults}, true
}

// Ledger implements evictor.Node.
func (e *Eviction) Ledger() *capacity.Ledger { return e.ledger }

// CountEvicted implements evictor.Node.
func (e *Eviction) CountEvicted(database int, keys uint64) { e.evicted[database].Add(keys) }

// EvictedKeys returns the number of keys that this node has evicted as a leader since it started.
func (e *Eviction) EvictedKeys() (keys uint64) {
	for database := range e.evicted {
		keys += e.evicted[database].Load()
	}
	return keys
}

// OwnMemoryLimit returns the node's memory limit without regard to CONFIG SET maxmemory; 0 means no limit.
func (e *Eviction) OwnMemoryLimit() int64 { return e.ownLimit.Load() }

// setOwnLimit changes the node's own limit. A lower one that clients have stored still applies.
func (e *Eviction) setOwnLimit(bytes int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ownLimit.Store(bytes)
	e.ledger.SetOwnLimit(bytes)
	e.ledger.SetMemoryLimit(eviction.MemoryLimit(bytes, e.storedLimit))
}

// RefreshMemoryLimit applies the limit that clients have stored. The node also calls it periodically.
func (e *Eviction) RefreshMemoryLimit() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if stored := e.setting(eviction.LimitSetting); stored != e.storedLimit {
		e.storedLimit = stored
		e.ledger.SetMemoryLimit(eviction.MemoryLimit(e.ownLimit.Load(), stored))
	}
}

func (e *Eviction) collect(ch chan<- prometheus.Metric) {
	ch <- prometheus.MustNewConstMetric(descEvictable, prometheus.GaugeValue, float64(e.ledger.Usage().Evictable))
	for database := range e.evicted {
		if keys := e.evicted[database].Load(); keys > 0 || database == 0 {
			ch <- prometheus.MustNewConstMetric(descEvicted, prometheus.CounterValue, float64(keys), strconv.Itoa(database))
		}
	}
}
