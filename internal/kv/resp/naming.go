package resp

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// namingCommands tell names of keys that the client has not named. To one who may not read all
// keys they tell the others only: see tellNames.
var namingCommands = []*command.Spec{
	keysSpec, scanSpec, randomKeySpec, catalog.Commands.Lookup([]byte("cluster")).Subcommand([]byte("getkeysinslot")),
}

var (
	keysSpec      = catalog.Commands.Lookup([]byte("keys"))
	scanSpec      = catalog.Commands.Lookup([]byte("scan"))
	randomKeySpec = catalog.Commands.Lookup([]byte("randomkey"))
)

// RANDOMKEY asks for so many keys at once, and so often, until there is one that the client may
// read. Where he may read few of very many, it finds none.
const (
	randomKeysAtOnce = 10
	randomKeyRounds  = 10
)

// tellNames has the backend execute one of the namingCommands, and answers with those names that
// the client may read. It does so beside the loop, since there may be many.
func tellNames(c *conn, args [][]byte, r *command.Reply) {
	spec := c.calls[c.group.size-1].Spec
	calls, rounds := make([]command.Call, 1), 1
	if spec == randomKeySpec {
		calls, rounds = make([]command.Call, randomKeysAtOnce), randomKeyRounds
	}
	c.group.alone = true
	c.answerLater(r, func(r *command.Reply) {
		for range rounds {
			c.ask(spec, args, r.Proto, calls)
			user := c.userNow()
			if user == nil {
				r.Error(errNoAuth)
				return
			}
			for i := range calls {
				if readable(spec, calls[i].Out.Buf, user, r) {
					return
				}
			}
		}
		r.Null()
	})
}

// ask has the backend execute the same command as often as there are calls, and waits for all.
func (c *conn) ask(spec *command.Spec, args [][]byte, proto uint8, calls []command.Call) {
	database, layout := int(c.database.Load()), c.server.options.Backend.Layout()
	if layout.IsWhole(database) && !c.port.cluster && spec.Flags&command.WholeDatabase != 0 {
		spec, args = command.InDatabase(database, spec, args)
	}
	submitted := make([]*command.Call, len(calls))
	for i := range calls {
		call := &calls[i]
		call.Reset(spec, args, proto)
		call.ReadAny, call.Cluster, call.Audience, call.Client = c.readAny, c.port.cluster, c.port.audience, &c.client
		submitted[i] = call
	}
	c.server.options.Backend.Submit(submitted)
	for i := range calls {
		calls[i].Wait()
	}
}

// readable adds the reply of one of the namingCommands with the names that the user may read. It
// returns false, and adds nothing, if RANDOMKEY has found another one.
func readable(spec *command.Spec, reply []byte, user *access.User, r *command.Reply) bool {
	if reply[0] == '-' {
		r.Buf = append(r.Buf, reply...)
		return true
	}
	switch spec {
	case randomKeySpec:
		name := nameIn(reply)
		if name == nil || !user.MayRead(name) {
			return false
		}
		r.Bulk(name)
	case scanSpec:
		parts, ok := command.Elements(reply)
		if !ok || len(parts) != 2 {
			r.Error("ERR malformed reply to 'scan'")
			return true
		}
		r.Array(2)
		r.Buf = append(r.Buf, parts[0]...)
		readableOf(parts[1], user, r)
	default:
		readableOf(reply, user, r)
	}
	return true
}

// readableOf adds an array of names without those that the user may not read.
func readableOf(array []byte, user *access.User, r *command.Reply) {
	names, _ := command.Elements(array)
	kept := names[:0]
	for _, name := range names {
		if user.MayRead(nameIn(name)) {
			kept = append(kept, name)
		}
	}
	r.Array(len(kept))
	for _, name := range kept {
		r.Buf = append(r.Buf, name...)
	}
}

// nameIn returns the string that a reply is, or nil.
func nameIn(reply []byte) []byte {
	_, rest, ok := bytes.Cut(reply, []byte("\r\n"))
	if !ok || len(rest) < 2 {
		return nil
	}
	return rest[:len(rest)-2]
}
