package resp

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// killFilter holds the arguments of CLIENT KILL.
type killFilter struct {
	conditions        []func(*conn) bool // a connection must meet all
	user              string             // empty unless given
	hasID, hasAddress bool
	skipMe            bool
}

// CLIENT KILL addr:port, or CLIENT KILL with pairs of a filter and its value
func clientKill(c *conn, args [][]byte, r *command.Reply) {
	f := parseKill(args, func(name string) bool { return c.server.users().User(name) != nil }, r)
	if f == nil {
		return
	}
	isOldForm, namesOneClient := len(args) == 3, f.hasID || f.hasAddress
	killedHere := c.server.kill(f, c)
	reply := func(r *command.Reply, killedElsewhere int, missing []*topology.Endpoint) {
		switch killed := killedHere + killedElsewhere; {
		case len(missing) > 0 && (!namesOneClient || killed == 0):
			r.Error(unconfirmedBy(missing, fmt.Sprintf("the other nodes have closed %d of their clients", killed)))
		case !isOldForm:
			r.Int(int64(killed))
		case killed == 0:
			r.Error("ERR No such client")
		default:
			r.OK()
		}
	}
	if (namesOneClient && killedHere > 0) || (f.hasID && !c.seesSharedClients()) {
		reply(r, 0, nil)
		return
	}
	c.controlOtherNodes(args, r, reply)
}

// parseKill parses the arguments of CLIENT KILL. On failure it writes an error reply and returns nil.
func parseKill(args [][]byte, isUser func(name string) bool, r *command.Reply) *killFilter {
	f := &killFilter{skipMe: len(args) != 3}
	pairs := args[2:]
	if len(pairs) == 1 { // the old form
		pairs = [][]byte{[]byte("ADDR"), args[2]}
	}
	if len(pairs)%2 != 0 {
		syntaxError(r)
		return nil
	}
	for pair := range slices.Chunk(pairs, 2) {
		if !f.add(pair[0], pair[1], isUser, r) {
			return nil
		}
	}
	return f
}

// add adds a filter. On failure it writes an error reply and returns false.
func (f *killFilter) add(name, arg []byte, isUser func(name string) bool, r *command.Reply) bool {
	value := string(arg)
	switch {
	case is(name, "ID"):
		id, err := strconv.ParseUint(value, 10, 63)
		if err != nil || id == 0 {
			r.Error("ERR client-id should be greater than 0")
			return false
		}
		f.hasID = true
		f.conditions = append(f.conditions, func(o *conn) bool { return o.id == id })
	case is(name, "ADDR"):
		f.hasAddress = true
		f.conditions = append(f.conditions, func(o *conn) bool { return o.remote == value })
	case is(name, "LADDR"):
		f.conditions = append(f.conditions, func(o *conn) bool { return o.local == value })
	case is(name, "TYPE"):
		ofType, ok := clientType(arg, r)
		if !ok {
			return false
		}
		f.conditions = append(f.conditions, ofType)
	case is(name, "USER"):
		if !isUser(value) {
			r.Error("ERR No such user '" + value + "'")
			return false
		}
		f.user = value
		f.conditions = append(f.conditions, func(o *conn) bool { return o.userName() == value })
	case is(name, "MAXAGE"):
		seconds, ok := intArg(arg, "ERR maxage is not an integer or out of range", r)
		if !ok {
			return false
		}
		if seconds <= 0 {
			r.Error("ERR maxage should be greater than 0")
			return false
		}
		f.conditions = append(f.conditions, func(o *conn) bool { return int64(time.Since(o.createdAt).Seconds()) >= seconds })
	case is(name, "SKIPME") && (is(arg, "YES") || is(arg, "NO")):
		f.skipMe = is(arg, "YES")
	default:
		syntaxError(r)
		return false
	}
	return true
}

// kill closes the matching connections and returns how many of them were open. It closes the sender only after its replies are sent.
// sender is nil if it is another node's client.
func (s *Server) kill(f *killFilter, sender *conn) (killed int) {
	for _, o := range s.connections() {
		switch {
		case slices.ContainsFunc(f.conditions, func(isMet func(*conn) bool) bool { return !isMet(o) }):
		case sender == nil && f.hasID && !isSharedClient(o): // the sender's CLIENT LIST does not show it
		case o != sender:
			if o.close() {
				killed++
			}
			o.client.Disconnect() // before the reply, so that a blocked client takes nothing afterwards
		case !f.skipMe:
			o.closing = true
			killed++
		}
	}
	if f.user != "" && len(f.conditions) == 1 { // the other filters describe Redis connections
		killed += s.kicks.Kick(f.user)
	}
	return killed
}
