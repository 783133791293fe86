package resp

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

func TestEveryConnectionCommandHasAHandler(t *testing.T) {
	wanted := map[string]bool{}
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if s.Scope == command.Connection && (len(s.Subcommands) == 0 || s.Arity == -1) && !scripts.IsQuery(s) {
			wanted[s.FullName] = true
		}
	}
	for name := range handlers {
		require.True(t, wanted[name], "%s has a handler but is not in the command table", name)
		delete(wanted, name)
	}
	require.Empty(t, wanted, "commands without a handler")
}

func infoOf(t *testing.T, c *client, args string) string {
	c.send("INFO " + args + "\r\n")
	reply, err := readReply(c.in, false)
	require.NoError(t, err)
	return reply
}

func TestInfoShowsRequestedSections(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Version: "1.2.3"})
	c := dial(t, address)
	c.do("SET k v", "+OK\r\n")
	c.do("INCR k", "-ERR value is not an integer or out of range\r\n")
	c.do("SET", "-ERR wrong number of arguments for 'set' command\r\n")
	c.do("CONFIG GET", "-ERR wrong number of arguments for 'config|get' command\r\n")
	all := infoOf(t, c, "everything")
	for _, want := range []string{
		"# Server\r\nredis_version:8.8.0\r\n", "redis_mode:standalone\r\nringkv_version:1.2.3\r\n",
		"\r\n\r\n# Clients\r\nconnected_clients:1\r\n",
		"total_commands_processed:2\r\n", "expired_keys:0\r\n",
		"# Memory\r\nused_memory:1\r\n", "# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0,subexpiry=0\r\n", "keyspace_age_seconds:0\r\n",
		"errorstat_ERR:count=3\r\n",
		"cmdstat_set:calls=1,usec=", "rejected_calls=1,failed_calls=0\r\n", "rejected_calls=0,failed_calls=1\r\n",
		"cmdstat_config|get:calls=0,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0\r\n",
		"latency_percentiles_usec_incr:p50=",
	} {
		require.Contains(t, all, want)
	}
	require.Equal(t, 1, strings.Count(all, "# Stats"), "backend sections are merged into the server's")
	byDefault := infoOf(t, c, "")
	require.Contains(t, byDefault, "# Errorstats")
	require.NotContains(t, byDefault, "# Commandstats")
	const details = ",api=1,filters=0,usedby=[],using=[],options=[]\r\n"
	require.Equal(t, "\r\n# Modules\r\nmodule:name=ReJSON,ver=20800"+details+"module:name=search,ver=21000"+details+
		"module:name=bf,ver=20800"+details+"\r\n# Cluster\r\ncluster_enabled:0\r\n\r\n", infoOf(t, c, "cluster modules")[4:])
	require.Equal(t, "$0\r\n\r\n", infoOf(t, c, "nosuch"))
	c.do("CONFIG RESETSTAT", "+OK\r\n")
	require.NotContains(t, infoOf(t, c, "everything"), "cmdstat_set")
}

func TestMetricsCountCommands(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.do("CONFIG SET slowlog-log-slower-than 0", "+OK\r\n")
	c.do("SET k v", "+OK\r\n")
	c.do("GET k", "$1\r\nv\r\n")
	c.do("INCR k", "-ERR value is not an integer or out of range\r\n")
	c.do("GET nosuch", "$-1\r\n")
	c.roundTrip("EVAL \"return redis.error_reply('my own \\xff')\" 0")
	registry := prometheus.NewPedanticRegistry()
	require.NoError(t, registry.Register(s.Collector()))
	families, err := registry.Gather()
	require.NoError(t, err)
	values := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			values[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	for name, want := range map[string]float64{
		"ringkv_resp_connections":                1,
		"ringkv_resp_connections_accepted_total": 1,
		"ringkv_resp_command_errors_total incr":  1,
		"ringkv_resp_command_errors_total set":   0,
		"ringkv_resp_command_seconds set":        1,
		"ringkv_resp_command_seconds get":        2,
		"ringkv_resp_key_hits_total":             1,
		"ringkv_resp_key_misses_total":           1,
		"ringkv_resp_errors_total ERR":           1,
		"ringkv_resp_errors_total other":         1,
		"ringkv_resp_blocked_clients":            0,
		"ringkv_resp_tracking_clients":           0,
		"ringkv_scripts_cached":                  1,
		"ringkv_resp_protocol_errors_total":      0,
		"ringkv_resp_connections_rejected_total": 0,
	} {
		got, ok := values[name]
		require.True(t, ok, "%s is missing", name)
		require.Equal(t, want, got, name)
	}
	require.Positive(t, values["ringkv_resp_read_bytes_total"])
	require.Positive(t, values["ringkv_resp_slow_commands_total"])
}

func TestInfoCountsHitsAndMisses(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.do("SET k $-1", "+OK\r\n")
	c.do("GET k", "$3\r\n$-1\r\n")
	c.do("GET nosuch", "$-1\r\n")
	c.do("MGET k nosuch k", "*3\r\n$3\r\n$-1\r\n$-1\r\n$3\r\n$-1\r\n")
	require.Contains(t, infoOf(t, c, "stats"), "keyspace_hits:3\r\nkeyspace_misses:2\r\n")
	c.roundTrip("HELLO 3")
	c.do("GET nosuch", "_\r\n")
	c.do("MULTI", "+OK\r\n")
	c.do("GET k", "+QUEUED\r\n")
	c.do("EXEC", "*1\r\n$3\r\n$-1\r\n")
	require.Contains(t, infoOf(t, c, "stats"), "keyspace_hits:4\r\nkeyspace_misses:3\r\n")
}

// asyncBackend runs each call on its own goroutine, after passing it to intercept.
type asyncBackend struct {
	*fakeBackend
	intercept func(*command.Call) // may block or complete the call
}

func (b asyncBackend) Submit(calls []*command.Call) {
	for _, c := range calls {
		go func() {
			if b.intercept(c); !c.IsComplete() {
				b.run(c)
			}
		}()
	}
}

func keyspaceOf(t *testing.T, c *client) string {
	_, section, _ := strings.Cut(infoOf(t, c, "keyspace"), "# Keyspace\r\n")
	return strings.TrimSpace(section)
}

func TestInfoCountsKeysThatExpireAndHaveExpired(t *testing.T) {
	f := newFakeBackend()
	now := time.Now().UnixMilli()
	f.now = func() int64 { return now }
	_, address := startServer(t, f, Options{})
	c := dial(t, address)
	require.Empty(t, keyspaceOf(t, c), "as in Redis")
	c.do("SET a 1 PX 1000", "+OK\r\n")
	c.do("SET b 1 PX 3000", "+OK\r\n")
	c.do("SET c 1", "+OK\r\n")
	require.Equal(t, "db0:keys=3,expires=2,avg_ttl=2000,subexpiry=0", keyspaceOf(t, c))
	now += 2000
	expire := func() {
		f.run(command.NewCall(catalog.Commands.Lookup([]byte("ringkv.expire")), [][]byte{[]byte("ringkv.expire"), []byte("a"), []byte("b")}, 2))
	}
	expire()
	require.Equal(t, "db0:keys=2,expires=1,avg_ttl=1000,subexpiry=0", keyspaceOf(t, c))
	require.Contains(t, infoOf(t, c, "stats"), "expired_keys:1\r\n")
	c.do("CONFIG RESETSTAT", "+OK\r\n")
	now += 2000
	expire()
	require.Contains(t, infoOf(t, c, "stats"), "expired_keys:1\r\n")
	c.do("MULTI", "+OK\r\n")
	c.do("INFO keyspace", "+QUEUED\r\n")
	require.Contains(t, c.roundTrip("EXEC"), "db0:keys=1,expires=0,avg_ttl=0,subexpiry=0")
}

func TestInfoInATransactionCountsItsWrites(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.do("MULTI", "+OK\r\n")
	for _, line := range []string{"SET a 1", "INFO keyspace", "INFO keyspace stats ringkv", "CONFIG RESETSTAT", "GET a"} {
		c.do(line, "+QUEUED\r\n")
	}
	replies, ok := command.Elements([]byte(c.roundTrip("EXEC")))
	require.True(t, ok)
	require.Len(t, replies, 5)
	require.Equal(t, "# Keyspace\r\ndb0:keys=1,expires=0,avg_ttl=0,subexpiry=0\r\n", string(command.BulkText(replies[1])))
	require.Contains(t, string(replies[2]), "total_connections_received:1\r\n", "the reset comes later")
	require.Regexp(t, `keyspace_age_seconds:\d`, string(replies[2]))
	require.Equal(t, "$1\r\n1\r\n", string(replies[4]))
}

func TestPipelinedInfoKeepsReplyOrder(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.send("SET k v\r\nINFO keyspace\r\nGET k\r\nCLIENT REPLY SKIP\r\nINFO keyspace\r\nPING\r\n")
	c.expect("+OK\r\n")
	reply, err := readReply(c.in, false)
	require.NoError(t, err)
	require.Contains(t, reply, "# Keyspace")
	c.expect("$1\r\nv\r\n+PONG\r\n")
	require.Contains(t, c.roundTrip("INFO commandstats"), "cmdstat_info:calls=2,")
}

// Dashboards poll INFO. While leaders do not answer, INFO returns the previous counts, and at most one query is in
// flight.
func TestInfoShowsCachedCountsWithoutLeaders(t *testing.T) {
	const refusal = "CLUSTERDOWN partition 0 has no reachable leader: the command was not executed"
	var down atomic.Bool
	var inFlight, peak atomic.Int32
	var barrier sync.RWMutex // locked to delay the replies
	l := asyncBackend{newFakeBackend(), func(c *command.Call) {
		if c.Spec.IsWrite() {
			return
		}
		if n := inFlight.Add(1); n > peak.Load() {
			peak.Store(n)
		}
		defer inFlight.Add(-1)
		barrier.RLock()
		defer barrier.RUnlock()
		if down.Load() {
			c.Fail(refusal)
		}
	}}
	_, address := startServer(t, l, Options{})
	c := dial(t, address)
	c.do("SET a 1 EX 1000", "+OK\r\n")
	require.Contains(t, keyspaceOf(t, c), "keys=1")
	peak.Store(0)
	const pollers = 20
	var all sync.WaitGroup
	barrier.Lock()
	for range pollers {
		o := dial(t, address)
		all.Go(func() { o.roundTrip("INFO") })
	}
	assert.Eventually(t, func() bool {
		return inFlight.Load() > 0 && goroutinesIn("(*keyspace).refresh") >= pollers
	}, time.Minute, time.Millisecond)
	barrier.Unlock()
	all.Wait()
	require.Equal(t, int32(1), peak.Load())
	before := keyspaceOf(t, c)
	require.Regexp(t, `^db0:keys=1,expires=1,avg_ttl=9\d+,subexpiry=0$`, before)
	down.Store(true)
	c.do("SET b 1", "+OK\r\n")
	require.Equal(t, before, keyspaceOf(t, c))
	down.Store(false)
	require.Contains(t, keyspaceOf(t, c), "db0:keys=2,expires=1,")
}

// goroutinesIn returns how many goroutines are executing a function.
func goroutinesIn(function string) int {
	for size := 1 << 20; ; size *= 2 {
		stacks := make([]byte, size)
		if n := runtime.Stack(stacks, true); n < size {
			return strings.Count(string(stacks[:n]), function+"(")
		}
	}
}

func TestInfoCountsWatchingClientsAndSlowCommands(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.do("CONFIG SET slowlog-log-slower-than 0", "+OK\r\n")
	c.do("WATCH a b", "+OK\r\n")
	require.Regexp(t, `(?s)watching_clients:1\r.*slowlog_commands_count:[1-9]`, infoOf(t, c, ""))
	for _, line := range []string{"UNWATCH", "CONFIG SET slowlog-log-slower-than -1", "CONFIG RESETSTAT"} {
		c.do(line, "+OK\r\n")
	}
	require.Regexp(t, `(?s)watching_clients:0\r.*slowlog_commands_count:0\r`, infoOf(t, c, ""))
}
