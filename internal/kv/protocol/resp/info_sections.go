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

	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// mode returns the server mode that INFO and HELLO report for the connection's listener.
func (c *conn) mode() string {
	switch {
	case c.port.cluster:
		return "cluster"
	case c.server.options.SentinelOnly:
		return "sentinel"
	}
	return "standalone"
}

// role returns the role that HELLO reports.
func (c *conn) role() string {
	if c.server.options.SentinelOnly {
		return "sentinel"
	}
	if c.server.isStandby() {
		return "replica"
	}
	return "master"
}

// zone returns this node's failure zone, or "".
func (s *Server) zone() string {
	if s.options.Cluster == nil {
		return ""
	}
	t := s.options.Cluster.Topology()
	return t.Nodes[t.Self].Zone
}

func numberField[T ~int | ~int64 | ~uint64](name string, n T) InfoField {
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
		{"redis_version", reportedVersion},
		{"redis_git_sha1", "00000000"},
		{"redis_build_id", s.options.Version},
		{"redis_mode", c.mode()},
		{"ringkv_version", s.options.Version},
		{"os", runtime.GOOS + " " + runtime.GOARCH},
		numberField("arch_bits", strconv.IntSize),
		{"monotonic_clock", "POSIX clock_gettime"},
		{"multiplexing_api", multiplexing},
		{"go_version", runtime.Version()},
		numberField("process_id", os.Getpid()),
		{"process_supervised", "no"},
		{"run_id", s.runID},
		{"tcp_port", port},
		numberField("server_time_usec", now.UnixMicro()),
		numberField("uptime_in_seconds", int64(up.Seconds())),
		numberField("uptime_in_days", int64(up.Hours()/24)),
		// The frequency of the node's memory and timeout checks.
		numberField("hz", 10),
		numberField("configured_hz", 10),
		{"executable", executable},
		{"config_file", ""},
		{"availability_zone", s.zone()},
	}}
}

func (s *Server) clientsInfo() InfoSection {
	var in, out int64
	blocked := s.pause.waiters.Load()
	all, subscribed, watching := s.openConns(), 0, 0
	for _, c := range all {
		if c.isWatching.Load() {
			watching++
		}
		if c.isSubscribed() {
			subscribed++
		}
		if c.client.IsBlocked() {
			blocked++
		}
		in, out = max(in, c.unparsed.Load()+c.inputFree.Load()), max(out, c.outputCap.Load())
	}
	keys, always := countBlockingKeys(all)
	links := 0
	if s.options.Cluster != nil {
		links = len(s.options.Cluster.Links())
	}
	return InfoSection{"Clients", []InfoField{
		numberField("connected_clients", len(all)),
		numberField("cluster_connections", links),
		numberField("maxclients", s.maxConnections.Load()),
		numberField("client_recent_max_input_buffer", in),
		numberField("client_recent_max_output_buffer", out),
		numberField("blocked_clients", blocked),
		numberField("total_blocking_keys", keys),
		numberField("total_blocking_keys_on_nokey", always),
		numberField("tracking_clients", s.trackingCounts().Clients),
		numberField("pubsub_clients", subscribed),
		numberField("watching_clients", watching),
	}}
}

// statsInfo returns the Stats section, given the number of expired keys.
func (s *Server) statsInfo(expired int64) InfoSection {
	t, tracks := s.stats.totals(), s.trackingCounts()
	commands, in, out := s.stats.rates()
	s.stats.mu.Lock()
	var failed uint64
	for _, n := range s.stats.errors {
		failed += n
	}
	s.stats.mu.Unlock()
	_, denied := s.audit.Counts()
	return InfoSection{"Stats", []InfoField{
		numberField("total_connections_received", s.stats.connections.Load()),
		numberField("total_commands_processed", t.commands),
		numberField("instantaneous_ops_per_sec", int64(commands)),
		{"instantaneous_input_kbps", fmt.Sprintf("%.2f", in/1024)},
		{"instantaneous_output_kbps", fmt.Sprintf("%.2f", out/1024)},
		numberField("total_net_input_bytes", t.bytesIn),
		numberField("total_net_output_bytes", t.bytesOut),
		numberField("rejected_connections", s.stats.rejected.Load()),
		numberField("total_error_replies", failed),
		numberField("keyspace_hits", t.hits),
		numberField("keyspace_misses", t.misses),
		numberField("expired_keys", expired),
		numberField("tracking_total_keys", tracks.Keys),
		numberField("tracking_total_items", tracks.Items),
		numberField("tracking_total_prefixes", tracks.Prefixes),
		numberField("pubsub_channels", s.subscriptions.topicCount(kindChannel)),
		numberField("pubsub_patterns", s.subscriptions.topicCount(kindPattern)),
		numberField("pubsubshard_channels", s.subscriptions.topicCount(kindShard)),
		numberField("protocol_errors", s.stats.protocolErrors.Load()),
		numberField("client_output_buffer_limit_disconnections", s.stats.outputLimit.Load()),
		numberField("acl_access_denied_auth", denied[access.ReasonAuth]),
		numberField("acl_access_denied_cmd", denied[access.ReasonCommand]),
		numberField("acl_access_denied_key", denied[access.ReasonKey]),
		numberField("acl_access_denied_channel", denied[access.ReasonChannel]),
		numberField("acl_access_denied_db", denied[access.ReasonDatabase]),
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
