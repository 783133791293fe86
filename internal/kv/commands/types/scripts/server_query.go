package scripts

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// serverQueries lists the commands that the client's server answers on behalf of a script; see command.ServerQueries.
// The list affects the outcome of log entries, so extending it requires a new batch format.
var serverQueries = []string{
	"info", "lastsave", "pubsub", "command", "slowlog",
	"memory|stats", "memory|doctor", "memory|malloc-stats", "cluster|info", "cluster|keyslot",
}

func isServerQuery(spec *command.Spec) bool {
	container, _, _ := strings.Cut(spec.FullName, "|")
	return spec.Name == "help" || slices.Contains(serverQueries, container) || slices.Contains(serverQueries, spec.FullName)
}

func (x *execution) isServerQuery(spec *command.Spec) bool {
	return spec.Scope == command.Connection && x.dialect != lua.Legacy && isServerQuery(spec)
}

func (x *execution) isMove(spec *command.Spec) bool {
	return spec.Name == "move" && x.dialect != lua.Legacy
}

// queryServer executes a command that describes the server.
func (x *execution) queryServer(spec *command.Spec, args [][]byte, r *command.Reply) {
	if !x.c.QueryServer(spec, args, r) {
		x.needsRetry, x.needsServer = true, true
		r.Error(command.ErrNeedsServer)
	}
}

// move returns the internal command for MOVE key db. On failure it writes an error reply and returns nil.
func (x *execution) move(spec *command.Spec, args [][]byte, r *command.Reply) (*command.Spec, [][]byte) {
	to, ok := command.DatabaseArg(args[2], "", r)
	if !ok {
		return nil, nil
	}
	_, errMsg := spec.QualifyKeys(ring.Spread, 0, args, nil)
	if to == x.database {
		errMsg = "ERR source and destination objects are the same"
	}
	if errMsg != "" {
		r.Error(x.c.ErrorText(errMsg))
		return nil, nil
	}
	return command.Move(x.c.Databases, args[1], x.database, to)
}

// swap returns the internal command for SWAPDB, which only a workspace can run. On failure it writes an error reply and returns nil.
func (x *execution) swap(args [][]byte, r *command.Reply) (*command.Spec, [][]byte) {
	if _, ok := command.SwapDatabases(args, r); !ok {
		return nil, nil
	}
	if x.c.Workspace == nil {
		x.needsRetry = true
		r.Error(command.ErrNonLocalKey)
		return nil, nil
	}
	args = [][]byte{[]byte("ringkv.swapdb"), args[1], args[2]}
	return x.c.Table.Lookup(args[0]).Convert(args, x.c.Databases, false)
}

// leavesDatabase reports whether a script's text names a command that needs more than the keys of its database.
func leavesDatabase(table *command.Table, p *lua.Program) bool {
	names, _ := p.Commands()
	return p.Dialect() != lua.Legacy && slices.ContainsFunc(names, func(name string) bool {
		spec := table.Lookup([]byte(name))
		return spec != nil && (spec.Name == "move" || isServerQuery(spec) || spec.Name == "cluster")
	})
}
