package resp

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// ROLE. Every node of a primary accepts writes, so each reports itself as a master, with the exception that package sentinel describes.
// Offsets are 0, because each partition has its own log.
func role(c *conn, _ [][]byte, r *command.Reply) {
	if master, ok := c.replicaOf(); ok {
		r.Array(5)
		r.BulkString("slave")
		r.BulkString(master.Host)
		r.Int(int64(master.Port))
		r.BulkString("connected")
		r.Int(0)
		return
	}
	replicas := c.connectedReplicas()
	r.Array(3)
	r.BulkString("master")
	r.Int(0)
	r.Array(len(replicas))
	for _, a := range replicas {
		appendBulkStrings([]string{a.Host, strconv.Itoa(a.Port), "0"}, r)
	}
}

// replicaOf returns the master's address if ROLE reports a replica. A standby does not know the Redis address of its primary.
func (c *conn) replicaOf() (master topology.Address, ok bool) {
	if standby := c.server.isStandby(); standby || !c.hasSentinel() {
		return topology.Address{}, standby
	}
	return c.server.options.Sentinel.ReplicaOf(c.sentinelClient())
}

// connectedReplicas returns the nodes that this one lists as its replicas. The list is empty if WAIT returns 0, because Redisson then
// refuses to take a lock.
func (c *conn) connectedReplicas() []topology.Address {
	if held, _ := c.server.options.Backend.AckedReplicas(); held < 2 || c.server.isStandby() || !c.hasSentinel() {
		return nil
	}
	return c.server.options.Sentinel.ConnectedPeers(c.sentinelClient())
}

func (c *conn) replicationInfo() InfoSection {
	s, fields, replicas := c.server, []InfoField{{"role", "master"}}, c.connectedReplicas()
	if s.isStandby() {
		link := s.linkState()
		fields = []InfoField{{"role", "slave"}, {"master_host", ""}, {"master_port", "0"}, {"master_link_status", link}} // see replicaOf
	}
	fields = append(fields, numberField("connected_slaves", len(replicas)))
	for i, a := range replicas {
		fields = append(fields, InfoField{"slave" + strconv.Itoa(i), fmt.Sprintf("ip=%s,port=%d,state=online,offset=0,lag=0", a.Host, a.Port)})
	}
	return InfoSection{"Replication", append(fields,
		InfoField{"master_failover_state", "no-failover"},
		InfoField{"master_replid", s.runID},
		InfoField{"master_replid2", strings.Repeat("0", len(s.runID))},
		numberField("master_repl_offset", 0),
		numberField("second_repl_offset", -1),
		numberField("repl_backlog_active", 0),
	)}
}
