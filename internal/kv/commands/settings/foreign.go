package settings

import (
	"cmp"
	"slices"
	"strings"
)

// LookupAny is like Lookup, but also knows what only the configuration of another server can contain: directives, hidden and removed
// settings, and the settings of modules, forks and hosted services.
func LookupAny(name string) *Setting {
	if s := cmp.Or(Lookup(name), Lookup(valkeyAliases[name]), foreign[name]); s != nil {
		return s
	}
	if prefix, _, _ := strings.Cut(name, "-"); strings.Contains(name, ".") || slices.Contains(bundledModules, prefix) {
		return group(Fixed, noModules, opaque(name))[0]
	}
	return nil
}

// bundledModules are the prefixes of the settings of the modules that come with Redis 8.
var bundledModules = []string{"bf", "cf", "search", "ts"}

var valkeyAliases = map[string]string{
	"commandlog-execution-slower-than":  "slowlog-log-slower-than",
	"commandlog-slow-execution-max-len": "slowlog-max-len",
	"primaryauth":                       "masterauth",
	"primaryuser":                       "masteruser",
}

var foreign = index(slices.Concat(
	vendorSettings,
	group(Fixed, noModules, setting("loadmodule", words, "")),
	group(Fixed, "commands keep their names and stay available. Give each application a user whose rules deny them, such as -flushall",
		setting("rename-command", words, "")),
	group(Ignored, "Redis itself has removed the setting, or uses it only for debugging", allOpaque(`
		aof-disable-auto-gc client-default-resp cluster-ping-interval gopher-enabled hash-max-zipmap-entries hash-max-zipmap-value
		io-threads-do-reads key-load-delay list-max-ziplist-entries list-max-ziplist-value loading-process-events-interval-bytes
		lua-enable-deprecated-api lua-replicate-commands rdb-key-save-delay req-res-logfile use-exit-on-panic watchdog-period`)...),
	group(Ignored, "ringkv does not have this feature of Valkey", allOpaque(`
		active-defrag-cycle-us availability-zone cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port
		cluster-announce-client-tls-port cluster-blacklist-ttl cluster-config-save-behavior cluster-databases
		cluster-manual-failover-timeout cluster-slot-migration-log-max-len commandlog-large-reply-max-len
		commandlog-large-request-max-len commandlog-reply-larger-than commandlog-request-larger-than dual-channel-replication-enabled
		extended-redis-compatibility hash-seed import-mode log-format log-timestamp-format mptcp prefetch-batch-max-size
		rdb-version-check rdma-bind rdma-completion-vector rdma-port rdma-rx-size repl-mptcp slot-migration-max-failover-repl-bytes
		tls-auto-reload-interval unixsocketgroup`)...),
))

// opaque returns a setting about whose values nothing is known, so they may be secret.
func opaque(name string) *Setting { return &Setting{Name: name, Syntax: words, Secret: true} }

func allOpaque(names string) (list []*Setting) {
	for name := range strings.FieldsSeq(names) {
		list = append(list, opaque(name))
	}
	return list
}
