package resp

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// keyListingCommands return key names that the client did not specify. Their replies are filtered for restricted users;
// see listReadableKeys.
var keyListingCommands = []*command.Spec{
	keysSpec, scanSpec, randomKeySpec, catalog.Commands.Lookup([]byte("cluster")).Subcommand([]byte("getkeysinslot")),
}

var (
	keysSpec      = catalog.Commands.Lookup([]byte("keys"))
	scanSpec      = catalog.Commands.Lookup([]byte("scan"))
	randomKeySpec = catalog.Commands.Lookup([]byte("randomkey"))
)

// RANDOMKEY samples randomKeysAtOnce keys per round, for up to randomKeyRounds rounds, until it finds one that the user
// may read. It may find none if only a small fraction of the keys is readable.
const (
	randomKeysAtOnce = 10
	randomKeyRounds  = 10
)

// listReadableKeys executes one of the keyListingCommands and replies with only the keys that the user may read. It
// runs off the event loop, because there may be many keys.
func listReadableKeys(c *conn, args [][]byte, r *command.Reply) {
	spec := c.calls[c.group.size-1].Spec
	calls, rounds := make([]command.Call, 1), 1
	if spec == randomKeySpec {
		calls, rounds = make([]command.Call, randomKeysAtOnce), randomKeyRounds
	}
	c.group.sealed = true
	database := c.currentDatabase()
	c.replyAsync(r, func(r *command.Reply) {
		for range rounds {
			c.submitAndWait(spec, args, r.Proto, calls)
			user := c.currentUser()
			if user == nil {
				r.Error(errNoAuth)
				return
			}
			for i := range calls {
				if appendFilteredReply(spec, calls[i].Out.Buf, user, database, r) {
					return
				}
			}
		}
		r.Null()
	})
}

// submitAndWait executes the same command once per call and waits for all of them.
func (c *conn) submitAndWait(spec *command.Spec, args [][]byte, proto uint8, calls []command.Call) {
	database, layout := int(c.database.Load()), c.server.options.Backend.Layout()
	if layout.IsWhole(database) && !c.port.cluster && spec.Flags&command.DatabaseWide != 0 {
		spec, args = command.InDatabase(database, spec, args)
	}
	submitted := make([]*command.Call, len(calls))
	for i := range calls {
		call := &calls[i]
		call.Reset(spec, args, proto)
		call.ReadAny, call.Cluster, call.Listener, call.Client = c.readAny, c.port.cluster, c.port.audience, &c.client
		submitted[i] = call
	}
	c.server.options.Backend.Submit(submitted)
	for i := range calls {
		calls[i].Wait()
	}
}

// appendFilteredReply appends the reply to one of the keyListingCommands, without the keys that the user may not read.
// It returns false and appends nothing if RANDOMKEY found no readable key.
func appendFilteredReply(spec *command.Spec, reply []byte, user *access.User, database int, r *command.Reply) bool {
	if reply[0] == '-' {
		r.Buf = append(r.Buf, reply...)
		return true
	}
	switch spec {
	case randomKeySpec:
		name := bulkValue(reply)
		if name == nil || !user.MayRead(database, name) {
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
		appendReadableKeys(parts[1], user, database, r)
	default:
		appendReadableKeys(reply, user, database, r)
	}
	return true
}

// appendReadableKeys appends an array of keys, omitting those that the user may not read.
func appendReadableKeys(array []byte, user *access.User, database int, r *command.Reply) {
	names, _ := command.Elements(array)
	kept := names[:0]
	for _, name := range names {
		if user.MayRead(database, bulkValue(name)) {
			kept = append(kept, name)
		}
	}
	r.Array(len(kept))
	for _, name := range kept {
		r.Buf = append(r.Buf, name...)
	}
}

// bulkValue returns the contents of a bulk string reply, or nil.
func bulkValue(reply []byte) []byte {
	_, rest, ok := bytes.Cut(reply, []byte("\r\n"))
	if !ok || len(rest) < 2 {
		return nil
	}
	return rest[:len(rest)-2]
}
