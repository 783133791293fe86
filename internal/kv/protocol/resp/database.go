package resp

import (
	"slices"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// databaseState holds a client's selected database.
type databaseState struct {
	// database is written by the connection's driver. Any goroutine may read it.
	database atomic.Int32
	// keyBuf backs the stored key names of the commands being served.
	keyBuf []byte
}

var (
	selectSpec, moveSpec = catalog.Commands.Lookup([]byte("select")), catalog.Commands.Lookup([]byte("move"))
	swapSpec             = catalog.Commands.Lookup([]byte("swapdb"))
	swapSpecs            = map[ring.Layout]*command.Spec{
		ring.Spread: catalog.Commands.Lookup([]byte("ringkv.swapdb")),
		ring.Whole:  catalog.Commands.Lookup([]byte("ringkv.swapdb.whole")),
	}
	flushSpec, flushZero = catalog.Commands.Lookup([]byte("flushdb")), catalog.Commands.Lookup([]byte("ringkv.flushdb"))
)

// currentDatabase returns the database of the next command. Inside MULTI it accounts for queued SELECT commands.
func (c *conn) currentDatabase() int {
	if c.multi != nil {
		return c.multi.database
	}
	return int(c.database.Load())
}

// translate converts an authorized command into the command that the backend executes in the client's database. If that
// is impossible, it sets c.rejection and returns nil. A nil spec is passed through.
func (c *conn) translate(spec *command.Spec, args [][]byte) (*command.Spec, [][]byte) {
	if spec == nil || !c.convertPayload(spec, args) {
		return nil, args
	}
	layout, database := c.server.options.Backend.Layout(), c.currentDatabase()
	switch {
	case spec == moveSpec:
		to, ok := command.DatabaseArg(args[2], "", new(command.Reply))
		if !ok || to == database || c.port.cluster {
			return spec, args // the handler reports the error
		}
		if errMsg := c.checkDatabase(to); errMsg != "" {
			c.rejection.Error(errMsg)
			return nil, args
		}
		if _, errMsg := spec.QualifyKeys(ring.Spread, 0, args, nil); errMsg == "" {
			return command.Move(layout, args[1], database, to)
		}
	case spec == swapSpec:
		return c.translateSwap(layout, args)
	case spec.Scope == command.Connection && spec != watchSpec:
		layout, database = ring.Spread, 0 // handlers use the client's key names
	case layout.IsSinglePartition(database) && (!c.port.cluster || c.multi != nil) && spec.Flags&command.DatabaseWide != 0 &&
		(c.unrestricted || c.multi != nil || !slices.Contains(keyListingCommands, spec)):
		return command.InDatabase(database, spec, args)
	case spec == flushSpec:
		args[0] = []byte(flushZero.Name)
		return flushZero, args
	}
	names, errMsg := spec.QualifyKeys(layout, database, args, c.keyBuf)
	c.keyBuf = names
	if errMsg != "" && c.port.cluster {
		return spec.Convert(args, layout, true) // kvctl import uses the stored key names of the other databases
	}
	if errMsg != "" {
		c.rejection.Error(errMsg)
		return nil, args
	}
	if spec.Group == scriptingGroup {
		return c.translateScript(spec, args, layout)
	}
	return spec, args
}

// restoreOriginalCommand replaces a call's internal command with the one that the client sent, for statistics and logs.
func restoreOriginalCommand(call *command.Call) {
	if s := call.Spec; s != nil && s.Flags&command.Internal != 0 {
		call.Spec, call.Args = command.ClientCommand(s, call.Args)
	}
}

// isBarrier reports whether a command affects all keys or may affect any key, as a script that computes key names does.
func (c *conn) isBarrier(spec *command.Spec, args [][]byte) bool {
	return !spec.HasKeys() || spec.Scope == command.Partitions || spec.Flags&command.DatabaseWide != 0 ||
		spec.AccessesUndeclared != nil && !c.port.cluster && spec.AccessesUndeclared(spec, args)
}

// resetKeyBuf resets keyBuf once the commands that use it have finished.
func (c *conn) resetKeyBuf() {
	if c.keyBuf = c.keyBuf[:0]; cap(c.keyBuf) > maxRetainedOutput {
		c.keyBuf = nil
	}
}

// SELECT index
func selectDB(c *conn, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[1], "", r)
	if !ok {
		return
	}
	if errMsg := c.checkDatabase(database); errMsg != "" {
		r.Error(errMsg)
		return
	}
	c.database.Store(int32(database))
	r.OK()
}

// checkDatabase returns an error reply if the client cannot use database, and "" otherwise.
func (c *conn) checkDatabase(database int) (errMsg string) {
	switch {
	case database == 0:
		return ""
	case c.port.cluster:
		return "ERR SELECT is not allowed in cluster mode: use the standard port for databases above 0"
	case c.server.options.Backend.Format() == 0:
		return command.ErrNoCluster
	}
	return ""
}

// queueSelect makes a queued SELECT apply to the commands queued after it.
func (t *transaction) queueSelect(c *conn, args [][]byte) {
	if database, ok := command.DatabaseArg(args[1], "", new(command.Reply)); ok && c.checkDatabase(database) == "" {
		t.database = database
	}
}

// MOVE key db. This handler only reports errors; translate rewrites a valid MOVE.
func move(c *conn, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[2], "", r)
	switch {
	case !ok:
	case c.port.cluster:
		r.Error("ERR MOVE is not allowed in cluster mode")
	case database == c.currentDatabase():
		r.Error("ERR source and destination objects are the same")
	}
}

// translateSwap converts SWAPDB into the backend's command, or sets c.rejection and returns nil.
func (c *conn) translateSwap(layout ring.Layout, args [][]byte) (*command.Spec, [][]byte) {
	if c.port.cluster {
		c.rejection.Error("ERR SWAPDB is not allowed in cluster mode")
		return nil, args
	}
	databases, ok := command.SwapDatabases(args, &c.rejection)
	if !ok {
		return nil, args
	}
	for _, database := range databases {
		if errMsg := c.checkDatabase(database); errMsg != "" {
			c.rejection.Error(errMsg)
			return nil, args
		}
	}
	swap := swapSpecs[layout.WithoutKeyGroups()]
	args[0] = []byte(swap.Name)
	return swap, args
}
