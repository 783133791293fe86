package settings

import "slices"

// vendorSettings are the settings that hosted services and forks have added to Redis.
var vendorSettings = slices.Concat(
	group(Ignored, "it configures ElastiCache or MemoryDB. A node reserves memory and buffers, and fails over, by itself", allOpaque(`
		client-output-buffer-limit-replica-hard-limit client-output-buffer-limit-replica-soft-limit
		client-output-buffer-limit-replica-soft-seconds client-output-buffer-limit-slave-hard-limit
		client-output-buffer-limit-slave-soft-limit client-output-buffer-limit-slave-soft-seconds close-on-replica-write
		close-on-slave-write replica-allow-chaining reserved-memory reserved-memory-percent slave-allow-chaining`)...),
	group(Ignored, "it is ElastiCache's name for a part of client-output-buffer-limit. Change that with CONFIG SET", allOpaque(`
		client-output-buffer-limit-normal-hard-limit client-output-buffer-limit-normal-soft-limit
		client-output-buffer-limit-normal-soft-seconds client-output-buffer-limit-pubsub-hard-limit
		client-output-buffer-limit-pubsub-soft-limit client-output-buffer-limit-pubsub-soft-seconds`)...),
	group(Ignored, "it configures Azure Cache or Memorystore. A node reserves memory by itself", allOpaque(`
		maxfragmentationmemory-reserved maxmemory-delta maxmemory-gb maxmemory-reserved`)...),
	group(Ignored, "it configures KeyDB. Every node uses all of its cores and accepts writes", allOpaque(`
		active-client-balancing active-replica enable-async-commands min-clients-per-thread multi-master multi-master-no-forward
		replica-quorum replica-weighting-factor server-thread-affinity server-threads`)...),
	group(Ignored, "it configures KeyDB's storage. For data beyond memory, use tiering, and for object storage, backups", allOpaque(`
		db-s3-object maxstorage scratch-file-path storage-cache-mode storage-flush-period storage-provider storage-provider-options`)...),
	group(Ignored, "ringkv does not have this feature of KeyDB", allOpaque(`
		allow-write-during-load delete-on-evict enable-motd force-eviction-percent overload-protect-percent repl-backlog-disk-reserve
		soft-shutdown time-thread-priority tls-rotation use-fork version-override`)...),
	group(Fixed, "ringkv does not check client certificates against a list of names. Give each application a user", opaque("tls-allowlist")),
)
