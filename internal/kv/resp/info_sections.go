package resp

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/access"
)

// mode returns the server mode that INFO and HELLO report for the connection's listener.
func (c *conn) mode() string {
	if c.port.cluster {
		return "cluster"
	}
	return "standalone"
}

func number[T ~int | ~int64 | ~uint64](name string, n T) InfoField {
	return InfoField{name, fmt.Sprint(n)}
}

func (s *Server) serverInfo(c *conn) InfoSection {
	now := time.Now()
	up := now.Sub(s.started)
	executable, _ := os.Executable() // "" if it is unknown
	port := "0"
	if _, p, err := net.SplitHostPort(c.local); err == nil {
		port = p
	}
	return InfoSection{"Server", []InfoField{
		{"redis_version", RedisVersion},
		{"redis_git_sha1", "00000000"},
		{"redis_build_id", s.options.Version},
		{"redis_mode", c.mode()},
		{"ringkv_version", s.options.Version},
		{"os", runtime.GOOS + " " + runtime.GOARCH},
		number("arch_bits", strconv.IntSize),
		{"monotonic_clock", "POSIX clock_gettime"},
		{"multiplexing_api", multiplexing},
		{"go_version", runtime.Version()},
		number("process_id", os.Getpid()),
		{"process_supervised", "no"},
		{"run_id", s.runID},
		{"tcp_port", port},
		number("server_time_usec", now.UnixMicro()),
		number("uptime_in_seconds", int64(up.Seconds())),
		number("uptime_in_days", int64(up.Hours()/24)),
		// The frequency of the node's memory and timeout checks.
		number("hz", 10),
		number("configured_hz", 10),
		{"executable", executable},
		{"config_file", ""},
	}}
}

func (s *Server) clientsInfo() InfoSection {
	var in, out int64
	blocked := s.pause.held.Load()
	all, subscribed := s.connections(), 0
	for _, c := range all {
		if c.isSubscribed() {
			subscribed++
		}
		if c.client.IsBlocked() {
			blocked++
		}
		in, out = max(in, c.unparsed.Load()+c.inputRoom.Load()), max(out, c.outputRoom.Load())
	}
	keys, always := awaitedKeys(all)
	links := 0
	if s.options.Cluster != nil {
		links = len(s.options.Cluster.Links())
	}
	return InfoSection{"Clients", []InfoField{
		number("connected_clients", len(all)),
		number("cluster_connections", links),
		number("maxclients", s.maxConnections.Load()),
		number("client_recent_max_input_buffer", in),
		number("client_recent_max_output_buffer", out),
		number("blocked_clients", blocked),
		number("total_blocking_keys", keys),
		number("total_blocking_keys_on_nokey", always),
		number("tracking_clients", s.tracks().Clients),
		number("pubsub_clients", subscribed),
	}}
}

// statsInfo returns the Stats section, given the number of expired keys.
func (s *Server) statsInfo(expired int64) InfoSection {
	t, tracks := s.stats.totals(), s.tracks()
	commands, in, out := s.stats.rates()
	s.stats.mu.Lock()
	var failed uint64
	for _, n := range s.stats.errors {
		failed += n
	}
	s.stats.mu.Unlock()
	_, denied := s.audit.Counts()
	return InfoSection{"Stats", []InfoField{
		number("total_connections_received", s.stats.connections.Load()),
		number("total_commands_processed", t.commands),
		number("instantaneous_ops_per_sec", int64(commands)),
		{"instantaneous_input_kbps", fmt.Sprintf("%.2f", in/1024)},
		{"instantaneous_output_kbps", fmt.Sprintf("%.2f", out/1024)},
		number("total_net_input_bytes", t.bytesIn),
		number("total_net_output_bytes", t.bytesOut),
		number("rejected_connections", s.stats.rejected.Load()),
		number("total_error_replies", failed),
		number("keyspace_hits", t.hits),
		number("keyspace_misses", t.misses),
		number("expired_keys", expired),
		number("tracking_total_keys", tracks.Keys),
		number("tracking_total_items", tracks.Items),
		number("tracking_total_prefixes", tracks.Prefixes),
		number("pubsub_channels", s.subscriptions.number(toChannel)),
		number("pubsub_patterns", s.subscriptions.number(toPattern)),
		number("pubsubshard_channels", s.subscriptions.number(toShard)),
		number("protocol_errors", s.stats.protocolErrors.Load()),
		number("client_output_buffer_limit_disconnections", s.stats.outputLimit.Load()),
		number("acl_access_denied_auth", denied[access.ReasonAuth]),
		number("acl_access_denied_cmd", denied[access.ReasonCommand]),
		number("acl_access_denied_key", denied[access.ReasonKey]),
		number("acl_access_denied_channel", denied[access.ReasonChannel]),
	}}
}

// replicationInfo reports the node as a master without replicas. Partition replicas are not visible to clients.
func (s *Server) replicationInfo() InfoSection {
	return InfoSection{"Replication", []InfoField{
		{"role", "master"},
		number("connected_slaves", 0),
		{"master_failover_state", "no-failover"},
		{"master_replid", s.runID},
		{"master_replid2", strings.Repeat("0", len(s.runID))},
		number("master_repl_offset", 0),
		number("second_repl_offset", -1),
		number("repl_backlog_active", 0),
	}}
}

func cpuInfo() InfoSection {
	user, system := cpuTimes()
	return InfoSection{"CPU", []InfoField{
		{"used_cpu_sys", fmt.Sprintf("%.6f", system.Seconds())},
		{"used_cpu_user", fmt.Sprintf("%.6f", user.Seconds())},
		// All threads serve clients.
		{"used_cpu_sys_main_thread", fmt.Sprintf("%.6f", system.Seconds())},
		{"used_cpu_user_main_thread", fmt.Sprintf("%.6f", user.Seconds())},
	}}
}

func (s *Server) errorInfo() InfoSection {
	s.stats.mu.Lock()
	defer s.stats.mu.Unlock()
	var fields []InfoField
	for kind, n := range s.stats.errors {
		fields = append(fields, InfoField{"errorstat_" + kind, fmt.Sprintf("count=%d", n)})
	}
	slices.SortFunc(fields, func(a, b InfoField) int { return strings.Compare(a.Name, b.Name) })
	return InfoSection{"Errorstats", fields}
}

func (s *Server) commandInfo() InfoSection {
	var fields []InfoField
	for _, c := range s.stats.commandStats(true) {
		usec := c.Time.Microseconds()
		fields = append(fields, InfoField{"cmdstat_" + c.Spec.FullName, fmt.Sprintf(
			"calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			c.Calls, usec, float64(usec)/float64(max(c.Calls, 1)), c.Refused, c.Failed)})
	}
	return InfoSection{"Commandstats", fields}
}

func (s *Server) latencyInfo() InfoSection {
	var fields []InfoField
	for _, c := range s.stats.commandStats(false) {
		fields = append(fields, InfoField{"latency_percentiles_usec_" + c.Spec.FullName, fmt.Sprintf(
			"p50=%d,p99=%d,p99.9=%d",
			c.Quantile(0.5).Microseconds(), c.Quantile(0.99).Microseconds(), c.Quantile(0.999).Microseconds())})
	}
	return InfoSection{"Latencystats", fields}
}
