package resp

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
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
				if r.FilteredListing(spec, calls[i].Out.Buf, func(key []byte) bool { return user.MayRead(database, key) }) {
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
	if layout.IsSinglePartition(database) && !c.port.cluster && spec.Flags&command.DatabaseWide != 0 {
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

// filterListings removes the keys that the user may not read from the replies to a transaction's keyed commands.
func (c *conn) filterListings(t *transaction, keyed [][]byte) {
	if !t.listsKeys || c.unrestricted {
		return
	}
	for _, q := range t.queue {
		if q.args != nil {
			continue
		}
		if slices.Contains(keyListingCommands, q.spec) {
			r := command.Reply{Proto: c.proto}
			if !r.FilteredListing(q.spec, keyed[0], func(key []byte) bool { return c.user != nil && c.user.MayRead(q.database, key) }) {
				r.Null()
			}
			keyed[0] = r.Buf
		}
		keyed = keyed[1:]
	}
}
