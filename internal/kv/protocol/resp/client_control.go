package resp

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// A client of the standard port sees one server and may not even choose its node, so CLIENT KILL, CLIENT PAUSE and CLIENT UNPAUSE apply
// to all nodes. A cluster client sends them to each node itself.

const perNodeAdvice = "try again later, or send the command to each node's cluster port"

// otherNodes returns the other members that match and that the client's commands must reach.
func (c *conn) otherNodes(match func(*topology.Endpoint) bool) (nodes []*topology.Endpoint) {
	o := &c.server.options
	if c.port.cluster || o.PubSub == nil || o.Cluster == nil {
		return nil
	}
	t := o.Cluster.Topology()
	for i := range t.Nodes {
		if i != t.Self && match(&t.Nodes[i]) {
			nodes = append(nodes, &t.Nodes[i])
		}
	}
	return nodes
}

// controlOtherNodes repeats a command on the other nodes. It then calls reply with the number of clients that they have closed, and the
// nodes that have not confirmed the command.
func (c *conn) controlOtherNodes(args [][]byte, r *command.Reply, reply func(r *command.Reply, killed int, missing []*topology.Endpoint)) {
	missing := c.otherNodes(func(*topology.Endpoint) bool { return true })
	if len(missing) == 0 {
		reply(r, 0, nil)
		return
	}
	query := append([][]byte{[]byte(controlQuery)}, args...)
	ask := func(r *command.Reply) {
		killed := 0
		for _, answer := range c.server.options.PubSub.QuerySubscribers(query) {
			if elements, _ := command.Elements(answer); len(elements) == 2 {
				id := string(command.BulkText(elements[0]))
				count, _ := command.ParseInt(command.BulkText(elements[1]))
				killed += int(count)
				missing = slices.DeleteFunc(missing, func(e *topology.Endpoint) bool { return string(e.ID) == id })
			}
		}
		reply(r, killed, missing)
	}
	if !c.replyAsync(r, ask) {
		c.replyAfterExec(r, ask) // no command of the transaction can observe the effect on other nodes' clients
	}
}

// answerControl returns the answer to a controlQuery, or nil if it is invalid.
func (s *Server) answerControl(args [][]byte) []byte {
	killed := 0
	switch rejection := new(command.Reply); {
	case is(args[1], "KILL") && len(args) > 2:
		f := parseKill(args, func(string) bool { return true }, rejection) // the sender may know a user that this node does not yet
		if f == nil {
			return nil
		}
		killed = s.kill(f, nil)
	case is(args[1], "PAUSE"):
		until, reads, ok := parsePause(args, rejection)
		if !ok {
			return nil
		}
		s.pause.set(until, reads)
	case is(args[1], "UNPAUSE"):
		s.pause.end()
	default:
		return nil
	}
	t := s.options.Cluster.Topology()
	r := command.Reply{Proto: 2}
	r.Array(2)
	r.BulkString(string(t.Nodes[t.Self].ID))
	r.BulkString(strconv.Itoa(killed))
	return r.Buf
}

// unconfirmedBy returns the error for a command that some nodes have not confirmed. outcome says what the rest have done.
func unconfirmedBy(missing []*topology.Endpoint, outcome string) string {
	return "ERR no confirmation from " + describeNodes(missing) + " (unreachable, or not upgraded yet), but " + outcome + ": " + perNodeAdvice
}

func describeNodes(nodes []*topology.Endpoint) string {
	names := make([]string, len(nodes))
	for i, e := range nodes {
		at := e.At[command.ListenerInternal]
		names[i] = fmt.Sprintf("node %s at %s:%d", e.ID.Short(), at.Host, at.Port)
	}
	return strings.Join(names, " and ")
}
