package server

import (
	"context"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// backend adapts a node to resp.Backend.
type backend struct{ *node.Node }

var (
	_ resp.Backend = backend{}
	_ resp.Loader  = backend{}
	_ resp.Evicter = backend{}
)

// Info implements resp.Backend.
func (b backend) Info() []resp.InfoSection {
	s, err := b.Status(context.Background())
	if err != nil {
		return nil
	}
	count := func(n uint64) string { return strconv.FormatUint(n, 10) }
	leaders := 0
	for _, r := range s.Replicas {
		if r.Role == cluster.RoleLeader {
			leaders++
		}
	}
	loading := "0"
	if b.LoadingError() != "" {
		loading = "1" // clients check this before sending other commands
	}
	var libraries, functions int
	b.ViewStore(func(st *store.Store) { libraries, functions = scripts.CountFunctions(st) })
	return []resp.InfoSection{
		{Name: "Memory", Fields: []resp.InfoField{
			{Name: "used_memory", Value: count(s.MemoryUsed)},
			{Name: "used_memory_peak", Value: count(b.MemoryPeak())},
			{Name: "maxmemory", Value: count(s.MemoryLimit)},
			{Name: "used_memory_evictable", Value: count(s.MemoryEvictable)},
			{Name: "number_of_functions", Value: strconv.Itoa(functions)},
			{Name: "number_of_libraries", Value: strconv.Itoa(libraries)},
			{Name: "mem_allocator", Value: "go"},
		}},
		{Name: "Persistence", Fields: []resp.InfoField{
			{Name: "loading", Value: loading},
			{Name: "async_loading", Value: "0"},
			// No RDB files are written, so this only grows, as it would in Redis. Acknowledged writes are durable; see
			// LASTSAVE.
			{Name: "rdb_changes_since_last_save", Value: count(b.Commands())},
			{Name: "rdb_bgsave_in_progress", Value: "0"},
			{Name: "rdb_last_save_time", Value: strconv.FormatInt(time.Now().Unix(), 10)},
			{Name: "rdb_last_bgsave_status", Value: "ok"},
			{Name: "aof_enabled", Value: "1"},
			{Name: "aof_rewrite_in_progress", Value: "0"},
			{Name: "aof_rewrite_scheduled", Value: "0"},
			{Name: "aof_last_bgrewrite_status", Value: "ok"},
			// The process exits if the log cannot be written.
			{Name: "aof_last_write_status", Value: "ok"},
			{Name: "aof_current_size", Value: count(s.LogBytes)},
			{Name: "log_bytes", Value: count(s.LogBytes)},
			{Name: "disk_free_bytes", Value: count(s.DiskFree)},
		}},
		{Name: "Ringkv", Fields: []resp.InfoField{
			{Name: "ringkv_version", Value: s.Version},
			{Name: "node_id", Value: string(s.Node)},
			{Name: "node_name", Value: s.Name},
			{Name: "cluster_id", Value: s.ClusterID},
			{Name: "map_epoch", Value: count(s.Epoch)},
			{Name: "map_revision", Value: count(s.Revision)},
			{Name: "replicas", Value: strconv.Itoa(len(s.Replicas))},
			{Name: "leaders", Value: strconv.Itoa(leaders)},
		}},
		{Name: "Search", Fields: []resp.InfoField{
			{Name: "search_number_of_indexes", Value: strconv.Itoa(s.Indexes.Count)},
			{Name: "search_used_memory_indexes", Value: count(s.IndexBytes())},
		}},
		tieringInfo(s.Tier),
	}
}

// tieringInfo returns the Tiering section of INFO. t is nil on a node without value files.
func tieringInfo(t *cluster.TierStatus) resp.InfoSection {
	if t == nil {
		t = new(cluster.TierStatus)
	}
	enabled := uint64(0)
	if t.Enabled {
		enabled = 1
	}
	field := func(name string, n uint64) resp.InfoField {
		return resp.InfoField{Name: name, Value: strconv.FormatUint(n, 10)}
	}
	return resp.InfoSection{Name: "Tiering", Fields: []resp.InfoField{
		field("tier_enabled", enabled), field("tier_cold_keys", t.ColdKeys), field("tier_cold_bytes", t.ColdBytes),
		field("tier_file_bytes", t.FileBytes), field("tier_file_limit", t.FileLimit), field("tier_key_bytes", t.KeyBytes),
		field("tier_reads", t.Reads), field("tier_blocking_reads", t.BlockingReads),
	}}
}

// SpillAll implements resp.Spiller.
func (b backend) SpillAll() error { return b.Tiering().SpillAll() }

// Settings implements resp.Backend.
func (b backend) Settings() []resp.Setting {
	settings, limit := b.ClusterSettings(), b.MemoryLimit()
	events, _ := notify.Parse(b.Setting(notify.Setting)) // validated when it was set
	fsync := "always"
	if settings.Sync == cluster.SyncInterval {
		fsync = "everysec"
	}
	return []resp.Setting{
		{Name: "appendonly", Value: "yes"},
		{Name: "appendfsync", Value: fsync},
		{Name: "maxmemory", Value: strconv.FormatUint(limit, 10)},
		{Name: notify.Setting, Value: events.String()},
		{Name: "save", Value: ""},
	}
}

// PeekSetting implements resp.Backend.
func (b backend) PeekSetting(name string) (value string) {
	if shared := b.SharedState(); shared != nil {
		shared.TryView(func(st *store.Store) { value = string(st.Metadata(store.Settings, name)) })
	}
	return value
}

// StoredMayCountReceivers implements resp.Backend. A script that was sent with EVAL is only in the partitions in which it has run.
func (b backend) StoredMayCountReceivers(args [][]byte) (mayCount bool) {
	var found bool
	search := func(st *store.Store) { mayCount, found = scripts.StoredMayCountReceivers(st, args) }
	b.ViewStore(search)
	for _, r := range b.Replicas() {
		if found {
			break
		}
		r.State().View(search)
	}
	return mayCount
}

// IsReadOnlyFunction implements resp.Backend.
func (b backend) IsReadOnlyFunction(function string) (onlyReads bool) {
	b.ViewStore(func(st *store.Store) { onlyReads = scripts.IsReadOnlyFunction(st, function) })
	return onlyReads
}

// AckedReplicas implements resp.Backend.
func (b backend) AckedReplicas() (held, synced int) {
	held = b.SmallestMajority()
	if b.ClusterSettings().Sync == cluster.SyncInterval {
		return held, 0
	}
	return held, held
}

// EvictionConfig implements resp.Evicter.
func (b backend) EvictionConfig() (eviction.Config, bool) { return b.Eviction().EvictionConfig() }

// EvictedKeys implements resp.Evicter.
func (b backend) EvictedKeys() uint64 { return b.Eviction().EvictedKeys() }

// OwnMemoryLimit implements resp.Evicter.
func (b backend) OwnMemoryLimit() int64 { return b.Eviction().OwnMemoryLimit() }

// RefreshMemoryLimit implements resp.Evicter.
func (b backend) RefreshMemoryLimit() { b.Eviction().RefreshMemoryLimit() }

// IsFollowing reports whether the cluster is a standby that is receiving the primary's log.
func (b backend) IsFollowing() bool {
	s := b.Role().Status()
	return s != nil && s.Role == cluster.Standby && (s.Reason == "" || s.Reason.IsTransient() && s.Reason != cluster.StandbyStarting)
}
