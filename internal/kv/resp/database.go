package resp

import (
	"slices"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// whereabouts is in which database a client works.
type whereabouts struct {
	// database belongs to the connection's driver; any goroutine may look at it.
	database atomic.Int32
	// names is room for the stored names of the keys in the commands that are being served.
	names []byte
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

// databases returns how many there are.
func (s *Server) databases() int {
	if s.options.Backend.Format() < formats.Databases {
		return 1
	}
	return ring.Databases
}

// inDatabase returns the database of the next command: inside MULTI a SELECT before it counts already.
func (c *conn) inDatabase() int {
	if c.multi != nil {
		return c.multi.database
	}
	return int(c.database.Load())
}

// enter makes of what a client asks for, and may, what the backend executes in the client's database. It
// returns nil and makes the refusal if there is no such thing, and nil for nil.
func (c *conn) enter(spec *command.Spec, args [][]byte) (*command.Spec, [][]byte) {
	if spec == nil {
		return nil, args
	}
	layout, database := c.server.options.Backend.Layout(), c.inDatabase()
	switch {
	case spec == moveSpec:
		to, ok := command.DatabaseArg(args[2], "", new(command.Reply))
		if !ok || to == database || c.port.cluster {
			return spec, args // the handler says what is wrong
		}
		if problem := c.mayEnter(to); problem != "" {
			c.refusal.Error(problem)
			return nil, args
		}
		if _, problem := spec.Enter(ring.Spread, 0, args, nil); problem == "" {
			return command.Move(layout, args[1], database, to)
		}
	case spec == swapSpec:
		return c.enterSwap(layout, args)
	case spec.Scope == command.Connection && spec != watchSpec:
		layout, database = ring.Spread, 0 // they see keys as the client does
	case layout.IsWhole(database) && !c.port.cluster && spec.Flags&command.WholeDatabase != 0 && (c.free || !slices.Contains(namingCommands, spec)):
		return command.InDatabase(database, spec, args)
	case spec == flushSpec && c.server.databases() > 1:
		args[0] = []byte(flushZero.Name)
		return flushZero, args
	}
	names, problem := spec.Enter(layout, database, args, c.names)
	c.names = names
	if problem != "" && c.port.cluster && c.server.options.Backend.Format() >= formats.Databases {
		return spec, args // kvctl import names keys as they are stored
	}
	if problem != "" {
		c.refusal.Error(problem)
		return nil, args
	}
	if spec.Group == scriptingGroup {
		return c.enterScript(spec, args)
	}
	return spec, args
}

// showAsked makes a call what the client has asked for: that is counted and shown.
func showAsked(call *command.Call) {
	if s := call.Spec; s != nil && s.Flags&command.Internal != 0 {
		call.Spec, call.Args = command.Asked(s, call.Args)
	}
}

// isBarrier tells whether a command is about all keys, or may be about any: a script can make up their names.
func (c *conn) isBarrier(spec *command.Spec, args [][]byte) bool {
	return !spec.HasKeys() || spec.Flags&command.WholeDatabase != 0 || spec.ReachesOut != nil && !c.port.cluster && spec.ReachesOut(spec, args)
}

// forgetNames gives the room of names back when their commands are done.
func (c *conn) forgetNames() {
	if c.names = c.names[:0]; cap(c.names) > keepOutput {
		c.names = nil
	}
}

// SELECT index
func selectDB(c *conn, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[1], "", r)
	if !ok {
		return
	}
	if problem := c.mayEnter(database); problem != "" {
		r.Error(problem)
		return
	}
	c.database.Store(int32(database))
	r.OK()
}

// mayEnter returns the error reply if the client cannot use a database.
func (c *conn) mayEnter(database int) (problem string) {
	switch {
	case database == 0:
		return ""
	case c.port.cluster:
		return "ERR SELECT is not allowed in cluster mode: use the standard port for databases above 0"
	case c.server.options.Backend.Format() == 0:
		return command.ErrNoCluster
	case c.server.options.Backend.Format() < formats.Databases:
		return "ERR databases above 0 are unavailable until every node runs a version that supports them"
	}
	return ""
}

// selectLater has the commands after a queued SELECT be about its database.
func (t *transaction) selectLater(c *conn, args [][]byte) {
	if database, ok := command.DatabaseArg(args[1], "", new(command.Reply)); ok && c.mayEnter(database) == "" {
		t.database = database
	}
}

// MOVE key db, where it cannot be done; see enter.
func move(c *conn, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[2], "", r)
	switch {
	case !ok:
	case c.port.cluster:
		r.Error("ERR MOVE is not allowed in cluster mode")
	case database == c.inDatabase():
		r.Error("ERR source and destination objects are the same")
	}
}

// enterSwap makes of SWAPDB what the backend executes, or returns nil and makes the refusal.
func (c *conn) enterSwap(layout ring.Layout, args [][]byte) (*command.Spec, [][]byte) {
	if c.port.cluster {
		c.refusal.Error("ERR SWAPDB is not allowed in cluster mode")
		return nil, args
	}
	var databases [2]int
	for i, which := range []string{"first", "second"} {
		var ok bool
		if databases[i], ok = command.DatabaseArg(args[1+i], "ERR invalid "+which+" DB index", &c.refusal); !ok {
			return nil, args
		}
	}
	for _, database := range databases {
		if problem := c.mayEnter(database); problem != "" {
			c.refusal.Error(problem)
			return nil, args
		}
	}
	swap := swapSpecs[layout]
	args[0] = []byte(swap.Name)
	return swap, args
}
