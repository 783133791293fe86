package resp

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
)

// sentinelPortCommands lists what a server with Options.SentinelOnly executes, besides SENTINEL: the commands that
// clients send when they connect, and subscriptions. A nil handler is the usual one.
var sentinelPortCommands = map[string]handler{
	"hello": nil, "quit": nil, "reset": nil, "subscribe": nil, "unsubscribe": nil, "psubscribe": nil, "punsubscribe": nil, "ping": nil,
	"client|id": nil, "client|getname": nil, "client|setname": nil, "client|setinfo": nil, "client|no-evict": nil, "client|no-touch": nil,

	"auth":            acknowledge,
	"client|tracking": acknowledge, // rueidis sends it on every connection
	"role":            func(c *conn, _ [][]byte, r *command.Reply) { c.server.options.Sentinel.Role(r) },
	"info":            sentinelInfo,
}

func acknowledge(_ *conn, _ [][]byte, r *command.Reply) { r.OK() }

// Limits of a server with Options.SentinelOnly, whose clients are anonymous and need little.
const (
	sentinelPortBulkBytes         = 4 << 10
	sentinelPortSubscriptionBytes = 32 << 20
)

// restrictToSentinel configures a new server for Options.SentinelOnly.
func (s *Server) restrictToSentinel() {
	s.subscriptions.limit = sentinelPortSubscriptionBytes
	for id := range s.handlers {
		if h := sentinelPortCommands[catalog.Commands.ByID(id).FullName]; h != nil {
			s.handlers[id] = h
		}
	}
}

// deniesOnSentinelPort reports whether a server with Options.SentinelOnly lacks a command, and if so sets c.rejection.
func (c *conn) deniesOnSentinelPort(spec *command.Spec) bool {
	if _, ok := sentinelPortCommands[spec.FullName]; ok || strings.HasPrefix(spec.FullName, "sentinel|") {
		return false
	}
	c.rejection.Error("ERR unknown command '" + spec.FullName + "' on the Sentinel port: connect to the address that " +
		"SENTINEL GET-MASTER-ADDR-BY-NAME returns")
	return true
}

// hasSentinel reports whether the client's port answers SENTINEL.
func (c *conn) hasSentinel() bool { return c.server.options.Sentinel != nil && !c.port.cluster }

func (c *conn) sentinelClient() sentinel.Client {
	host, _, _ := net.SplitHostPort(c.local)
	remote, _ := netip.ParseAddrPort(c.remote) // a script has none
	return sentinel.Client{TLS: c.port.tls, SentinelPort: c.server.options.SentinelOnly, LocalHost: host, Host: remote.Addr().Unmap()}
}

// sentinelHandler returns the handler for a subcommand of SENTINEL. name is "" if it takes no master name.
func sentinelHandler(answer func(s *sentinel.Sentinel, c sentinel.Client, name string, r *command.Reply)) handler {
	return func(c *conn, args [][]byte, r *command.Reply) {
		if c.hasSentinel() {
			answer(c.server.options.Sentinel, c.sentinelClient(), string(slices.Concat(args[2:]...)), r)
		} else {
			r.Error("ERR SENTINEL is not available on this port: use the standard port")
		}
	}
}

// SENTINEL REPLICAS master-name
func sentinelReplicas(c *conn, args [][]byte, r *command.Reply) {
	s, client, name := c.server.options.Sentinel, c.sentinelClient(), string(args[2])
	later := c.hasSentinel() && c.replyAsync(r, func(r *command.Reply) {
		s.PrepareReplicas(client)
		s.Replicas(client, name, r)
	})
	if !later { // on the wrong port, or inside MULTI, which no Sentinel client uses
		sentinelHandler((*sentinel.Sentinel).Replicas)(c, args, r)
	}
}

func sentinelMasters(s *sentinel.Sentinel, c sentinel.Client, _ string, r *command.Reply) {
	s.Masters(c, r)
}

func sentinelMyID(s *sentinel.Sentinel, _ sentinel.Client, _ string, r *command.Reply) { s.MyID(r) }

// sentinelInfo is INFO on the Sentinel port. It reveals nothing about the data or the machine.
func sentinelInfo(c *conn, args [][]byte, r *command.Reply) {
	sections := []InfoSection{
		{"Server", []InfoField{{"redis_version", reportedVersion}, {"redis_mode", c.mode()}, {"run_id", c.server.runID}}},
		{Name: "Sentinel"},
	}
	for _, f := range c.server.options.Sentinel.Info(c.sentinelClient()) {
		sections[1].Fields = append(sections[1].Fields, InfoField{f[0], f[1]})
	}
	r.Verbatim(formatInfo(parseInfo(args[1:]), sections))
}

// watchSentinel returns nil if the server has no Sentinel. It must be called before any client can ask for the master.
func (s *Server) watchSentinel() *sentinel.Watcher {
	if s.options.Sentinel == nil {
		return nil
	}
	return s.options.Sentinel.Watch()
}

// publishSentinelEvents sends the watcher's new events to this server's subscribers. Every node publishes its own.
func (s *Server) publishSentinelEvents(w *sentinel.Watcher) {
	plain, tls := w.Poll()
	// An application that subscribes to * and has never heard of Sentinel does not expect these messages.
	toPatterns := s.options.SentinelOnly || s.options.Sentinel.IsUsed()
	for overTLS, events := range map[bool][]sentinel.Event{false: plain, true: tls} {
		for _, e := range events {
			s.subscriptions.deliverIf([]byte(e.Channel), []byte(e.Text), toPatterns, func(c *conn) bool {
				return c.port.tls == overTLS && !c.port.cluster
			})
		}
	}
}

// sharedMasterNames is what a node has last sent in a mastersQuery.
type sharedMasterNames struct {
	names  []string
	sentAt time.Time
}

// masterNamesInterval is how often the names are repeated, for the nodes that have started since.
const masterNamesInterval = 5 * time.Second

func (m *sharedMasterNames) refresh(s *Server) {
	names := s.options.Sentinel.NamesForPeers()
	if s.options.PubSub == nil || names == nil || slices.Equal(names, m.names) && time.Since(m.sentAt) < masterNamesInterval {
		return
	}
	m.names, m.sentAt = names, time.Now()
	query := [][]byte{[]byte(mastersQuery)}
	for _, name := range names {
		query = append(query, []byte(name))
	}
	s.running.Go(func() { s.options.PubSub.QuerySubscribers(query) })
}
