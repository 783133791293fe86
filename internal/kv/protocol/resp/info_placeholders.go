package resp

// placeholderSections holds the Redis 8.8 fields for features that ringkv lacks: forking, defragmentation, client eviction, slot
// migration and Redis replication. Dashboards and exporters expect them.
var placeholderSections = []InfoSection{
	{"Server", zeros("redis_git_dirty", "io_threads_active", "lru_clock")},
	{"Clients", zeros("clients_in_timeout_table")},
	{"Memory", append(zeros(
		"used_memory_overhead", "used_memory_startup", "used_memory_lua", "used_memory_vm_eval",
		"used_memory_vm_functions", "used_memory_vm_total",
		"used_memory_functions", "mem_not_counted_for_evict", "mem_replication_backlog",
		"mem_total_replication_buffers", "mem_clients_slaves", "mem_cluster_links", "mem_aof_buffer", "active_defrag_running",
		"lazyfree_pending_objects", "lazyfreed_objects", "allocator_muzzy", "mem_replica_full_sync_buffer",
		"mem_overhead_db_hashtable_rehashing", "mem_cluster_slot_migration_output_buffer", "mem_cluster_slot_migration_input_buffer",
		"mem_cluster_slot_migration_input_buffer_peak"),
		InfoField{"used_memory_lua_human", "0B"}, InfoField{"used_memory_vm_total_human", "0B"})},
	{"Persistence", append(zeros(
		"current_cow_peak", "current_cow_size", "current_cow_size_age", "current_save_keys_processed", "current_save_keys_total",
		"rdb_saves", "rdb_last_cow_size", "rdb_last_load_keys_expired", "rdb_last_load_keys_loaded", "aof_rewrites",
		"aof_rewrites_consecutive_failures", "aof_last_cow_size", "module_fork_in_progress", "module_fork_last_cow_size",
		"rdb_saves_consecutive_failures", "aof_base_size", "aof_pending_rewrite", "aof_buffer_length", "aof_pending_bio_fsync",
		"aof_delayed_fsync"),
		InfoField{"current_fork_perc", "0.00"},
		// Redis uses -1 for never.
		InfoField{"rdb_last_bgsave_time_sec", "-1"}, InfoField{"rdb_current_bgsave_time_sec", "-1"},
		InfoField{"aof_last_rewrite_time_sec", "-1"}, InfoField{"aof_current_rewrite_time_sec", "-1"})},
	{"Stats", append(zeros(
		"total_net_repl_input_bytes", "total_net_repl_output_bytes", "sync_full", "sync_partial_ok", "sync_partial_err",
		"expired_time_cap_reached_count", "expire_cycle_cpu_milliseconds", "evicted_clients", "total_eviction_exceeded_time",
		"current_eviction_exceeded_time", "latest_fork_usec", "total_forks",
		"migrate_cached_sockets", "slave_expires_tracked_keys", "active_defrag_hits", "active_defrag_misses", "active_defrag_key_hits",
		"active_defrag_key_misses", "total_active_defrag_time", "current_active_defrag_time", "unexpected_error_replies",
		"dump_payload_sanitizations", "total_reads_processed",
		"total_writes_processed", "io_threaded_reads_processed", "io_threaded_writes_processed", "reply_buffer_shrinks",
		"reply_buffer_expands", "io_threaded_total_prefetch_batches", "io_threaded_total_prefetch_entries"),
		InfoField{"instantaneous_input_repl_kbps", "0.00"}, InfoField{"instantaneous_output_repl_kbps", "0.00"},
		InfoField{"expired_stale_perc", "0.00"})},
	{"Replication", zeros("repl_backlog_size", "repl_backlog_first_byte_offset", "repl_backlog_histlen")},
	{"CPU", []InfoField{{"used_cpu_sys_children", "0.000000"}, {"used_cpu_user_children", "0.000000"}}},
}

func zeros(names ...string) (fields []InfoField) {
	for _, name := range names {
		fields = append(fields, InfoField{name, "0"})
	}
	return fields
}
