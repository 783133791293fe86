package scripts

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/lua"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// serverQueries lists the commands that the client's server answers on behalf of a script; see command.ServerQueries.
// The list affects the outcome of log entries, so extending it requires a new batch format.
var inquiries = []string{
	"info", "lastsave", "pubsub", "command", "slowlog",
	"memory|stats", "memory|doctor", "memory|malloc-stats", "cluster|info", "cluster|keyslot",
}

func isInquiry(spec *command.Spec) bool {
	container, _, _ := strings.Cut(spec.FullName, "|")
	return spec.Name == "help" || slices.Contains(inquiries, container) || slices.Contains(inquiries, spec.FullName)
}

func (x *run) inquires(spec *command.Spec) bool {
	return spec.Scope == command.Connection && x.dialect != lua.Legacy && isInquiry(spec)
}

func (x *run) moves(spec *command.Spec) bool { return spec.Name == "move" && x.dialect != lua.Legacy }

// queryServer executes a command that describes the server.
func (x *run) inquire(spec *command.Spec, args [][]byte, r *command.Reply) {
	if !x.c.Inquire(spec, args, r) {
		x.strayed, x.needsServer = true, true
		r.Error(command.ErrNeedsServer)
	}
}

// move returns the internal command for MOVE key db. On failure it writes an error reply and returns nil.
func (x *run) move(spec *command.Spec, args [][]byte, r *command.Reply) (*command.Spec, [][]byte) {
	to, ok := command.DatabaseArg(args[2], "", r)
	if !ok {
		return nil, nil
	}
	_, problem := spec.Enter(ring.Spread, 0, args, nil)
	if to == x.database {
		problem = "ERR source and destination objects are the same"
	}
	if problem != "" {
		r.Error(problem)
		return nil, nil
	}
	return command.Move(x.c.Databases, args[1], x.database, to)
}

// leavesDatabase reports whether a script's text names a command that needs more than the keys of its database.
func leavesDatabase(table *command.Table, p *lua.Program) bool {
	names, _ := p.Commands()
	return p.Dialect() != lua.Legacy && slices.ContainsFunc(names, func(name string) bool {
		spec := table.Lookup([]byte(name))
		return spec != nil && (spec.Name == "move" || isInquiry(spec) || spec.Name == "cluster")
	})
}
