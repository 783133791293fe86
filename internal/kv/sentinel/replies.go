package sentinel

import (
	"fmt"
	"net"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/topology"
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
		appendMaster(g, c, name, r)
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
		appendMaster(g, c, name, r)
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
	replicas, master := replicasOf(g), c.dataAddress(g.Primary)
	r.Array(len(replicas))
	for i := range replicas {
		a := c.dataAddress(&replicas[i])
		appendInstance(r, hostPort(a), a, replicas[i].ID, "slave",
			"info-refresh", "0", "role-reported", "slave", "role-reported-time", "0", "master-link-down-time", "0", "master-link-status", "ok",
			"master-host", master.Host, "master-port", strconv.Itoa(master.Port), "slave-priority", "100", "slave-repl-offset", "0",
			"replica-announced", "1")
	}
}

// Sentinels answers SENTINEL SENTINELS.
func (s *Sentinel) Sentinels(c Client, name string, r *command.Reply) {
	if !s.learn(name, r) {
		return
	}
	others := otherSentinels(s.group(), c)
	r.Array(len(others))
	for i := range others {
		id := others[i].ID
		appendInstance(r, string(id), c.sentinelAddress(&others[i]), id, "sentinel",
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
		r.Simple(fmt.Sprintf("OK %d usable Sentinels", len(otherSentinels(g, c))+1))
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
	fields := [][2]string{{"sentinel_masters", strconv.Itoa(len(names))}, {"sentinel_tilt", "0"}}
	for i, name := range names {
		fields = append(fields, [2]string{"master" + strconv.Itoa(i), fmt.Sprintf("name=%s,status=ok,address=%s,slaves=%d,sentinels=%d",
			name, hostPort(c.dataAddress(g.Primary)), len(g.Servers)-1, len(otherSentinels(g, c))+1)})
	}
	return fields
}

func appendMaster(g *topology.Group, c Client, name string, r *command.Reply) {
	appendInstance(r, name, c.dataAddress(g.Primary), g.Primary.ID, "master",
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0", "config-epoch", "0",
		"num-slaves", strconv.Itoa(len(g.Servers)-1), "num-other-sentinels", strconv.Itoa(len(otherSentinels(g, c))),
		"quorum", "1", "failover-timeout", "180000", "parallel-syncs", "1")
}

// appendInstance appends the fields that masters, replicas and Sentinels have in common, followed by the names and values
// in more. Clients parse all of them, so the statistics of Sentinel's own monitoring are present as constants.
func appendInstance(r *command.Reply, name string, a topology.Address, id cluster.NodeID, flags string, more ...string) {
	fields := append([]string{
		"name", name, "ip", a.Host, "port", strconv.Itoa(a.Port), "runid", string(id), "flags", flags,
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0", "last-ok-ping-reply", "0", "last-ping-reply", "0",
		"down-after-milliseconds", "1000",
	}, more...)
	r.Map(len(fields) / 2)
	for _, f := range fields {
		r.BulkString(f)
	}
}

func hostPort(a topology.Address) string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }
