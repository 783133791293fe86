package sentinel

import (
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// errNoMaster makes clients try their next Sentinel.
const errNoMaster = "ERR No such master with that name: this node cannot reach any leader, so try another node"

// MasterAddress answers SENTINEL GET-MASTER-ADDR-BY-NAME.
func (s *Sentinel) MasterAddress(c Client, name string, r *command.Reply) {
	if !s.learn(name, r) {
		return
	}
	primary := s.group().Primary
	if primary == nil {
		r.NullArray()
		return
	}
	a := c.dataAddress(primary)
	r.Array(2)
	r.BulkString(a.Host)
	r.BulkString(strconv.Itoa(a.Port))
}

// Master answers SENTINEL MASTER.
func (s *Sentinel) Master(c Client, name string, r *command.Reply) {
	switch g := s.group(); {
	case !s.learn(name, r):
	case g.Primary == nil:
		r.Error(errNoMaster)
	default:
		s.appendMaster(g, c, name, r)
	}
}

// Masters answers SENTINEL MASTERS.
func (s *Sentinel) Masters(c Client, r *command.Reply) {
	s.used.Store(true)
	g, names := s.group(), s.Names()
	if g.Primary == nil {
		names = nil
	}
	r.Array(len(names))
	for _, name := range names {
		s.appendMaster(g, c, name, r)
	}
}

// Replicas answers SENTINEL REPLICAS and SENTINEL SLAVES.
func (s *Sentinel) Replicas(c Client, name string, r *command.Reply) {
	if !s.learn(name, r) {
		return
	}
	g := s.group()
	if g.Primary == nil {
		r.Array(0)
		return
	}
	replicas, master := s.replicas(g, c), c.dataAddress(g.Primary)
	r.Array(len(replicas))
	for _, replica := range replicas {
		a, link := c.dataAddress(&replica.Server), "ok"
		if replica.down {
			link = "err"
		}
		appendInstance(r, hostPort(a), a, replica, "slave",
			"info-refresh", "0", "role-reported", "slave", "role-reported-time", "0", "master-link-down-time", "0", "master-link-status", link,
			"master-host", master.Host, "master-port", strconv.Itoa(master.Port), "slave-priority", "100", "slave-repl-offset", "0",
			"replica-announced", "1")
	}
}

// Sentinels answers SENTINEL SENTINELS.
func (s *Sentinel) Sentinels(c Client, name string, r *command.Reply) {
	if !s.learn(name, r) {
		return
	}
	others := s.otherSentinels(s.group(), c)
	r.Array(len(others))
	for _, other := range others {
		appendInstance(r, string(other.ID), c.sentinelAddress(&other.Server), other, "sentinel",
			"last-hello-message", "0", "voted-leader", "?", "voted-leader-epoch", "0")
	}
}

// CheckQuorum answers SENTINEL CKQUORUM, which health checks send.
func (s *Sentinel) CheckQuorum(c Client, name string, r *command.Reply) {
	switch g := s.group(); {
	case !s.learn(name, r):
	case g.Primary == nil:
		r.Error("NOQUORUM this node cannot reach any leader")
	default:
		up := slices.DeleteFunc(s.otherSentinels(g, c), func(x instance) bool { return x.down })
		r.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", len(up)+1))
	}
}

// MyID answers SENTINEL MYID.
func (s *Sentinel) MyID(r *command.Reply) { r.BulkString(string(s.group().Self)) }

// Role answers ROLE on the Sentinel port.
func (s *Sentinel) Role(r *command.Reply) {
	names := s.Names()
	r.Array(2)
	r.BulkString("sentinel")
	r.Array(len(names))
	for _, name := range names {
		r.BulkString(name)
	}
}

// Info returns the names and values in the Sentinel section of INFO.
func (s *Sentinel) Info(c Client) [][2]string {
	g, names := s.group(), s.Names()
	if g.Primary == nil {
		names = nil
	}
	fields := [][2]string{
		{"sentinel_masters", strconv.Itoa(len(names))}, {"sentinel_tilt", "0"}, {"sentinel_tilt_since_seconds", "-1"},
		{"sentinel_total_tilt", "0"}, {"sentinel_running_scripts", "0"}, {"sentinel_scripts_queue_length", "0"},
		{"sentinel_simulate_failure_flags", "0"},
	}
	for i, name := range names {
		fields = append(fields, [2]string{"master" + strconv.Itoa(i), fmt.Sprintf("name=%s,status=ok,address=%s,slaves=%d,sentinels=%d",
			name, hostPort(c.dataAddress(g.Primary)), len(s.replicas(g, c)), len(s.otherSentinels(g, c))+1)})
	}
	return fields
}

func (s *Sentinel) appendMaster(g *topology.Group, c Client, name string, r *command.Reply) {
	appendInstance(r, name, c.dataAddress(g.Primary), instance{Server: *g.Primary}, "master",
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0", "config-epoch", "0",
		"num-slaves", strconv.Itoa(len(s.replicas(g, c))), "num-other-sentinels", strconv.Itoa(len(s.otherSentinels(g, c))),
		"quorum", "1", "failover-timeout", "180000", "parallel-syncs", "1")
}

// appendInstance appends the fields that masters, replicas and Sentinels have in common, followed by the names and values
// in more. Clients parse all of them, so the statistics of Sentinel's own monitoring are present as constants.
func appendInstance(r *command.Reply, name string, a topology.Address, node instance, flags string, more ...string) {
	var downTime []string
	if node.down {
		flags, downTime = "s_down,"+flags+",disconnected", []string{"s-down-time", "0"}
	}
	fields := slices.Concat([]string{
		"name", name, "ip", a.Host, "port", strconv.Itoa(a.Port), "runid", string(node.ID), "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0", "last-ok-ping-reply", "0", "last-ping-reply", "0",
	}, downTime, []string{"down-after-milliseconds", "1000"}, more)
	r.Map(len(fields) / 2)
	for _, f := range fields {
		r.BulkString(f)
	}
}

func hostPort(a topology.Address) string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }
