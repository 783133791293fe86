package settings

import (
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// applied lists the settings that CONFIG SET changes. A node may accept a narrower range than Redis.
var applied = slices.Concat(
	group(Cluster, "",
		secret("requirepass"),
		setting("maxmemory", size, "0"),
		setting("maxmemory-policy", oneOf(eviction.Names()...), "noeviction"),
		setting("notify-keyspace-events", eventClasses, ""),
		setting("hash-max-listpack-entries hash-max-ziplist-entries", integer, "512"),
		setting("hash-max-listpack-value hash-max-ziplist-value", threshold, "64"),
		setting("list-max-listpack-size list-max-ziplist-size", integer, "-2"),
		setting("set-max-listpack-entries", integer, "128"),
		setting("set-max-listpack-value", integer, "64"),
		setting("zset-max-listpack-entries zset-max-ziplist-entries", integer, "128"),
		setting("zset-max-listpack-value zset-max-ziplist-value", threshold, "64"),
		setting("set-max-intset-entries", integer, "512"),
		setting("stream-node-max-entries", integer, "100"),
	),
	group(Node, "",
		setting("acllog-max-len", integer, "128"),
		setting("client-output-buffer-limit", outputLimits, "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60"),
		setting("latency-monitor-threshold", integer, "0"),
		setting("maxclients", between(1, math.MaxUint32), "10000"),
		setting("slowlog-log-slower-than", integer, "10000"),
		setting("slowlog-max-len", integer, "128"),
		setting("timeout", between(0, math.MaxInt32), "0"),
		setting("tracking-table-max-keys", integer, "1000000"),
	),
)
