package scripts

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Reach is what a script needs besides keys, according to its text. A greater value includes the lesser ones.
type Reach uint8

// The values of Reach.
const (
	OnlyKeys       Reach = iota
	UnknownReach         // the text is not available, or computes the names of commands
	WholeNode            // it names a command on all keys or a server command, or uses the reply of PUBLISH
	OtherDatabases       // it names SELECT, MOVE or SWAPDB
)

// ReachOf returns the reach of a result of Command, and OnlyKeys for any other command. For a call without its text, it asks
// storedMayCount, which is as StoredMayCountReceivers.
func ReachOf(run *command.Spec, args [][]byte, storedMayCount func(args [][]byte) bool) (reach Reach) {
	if run.Name != runName && run.Name != readName {
		return OnlyKeys
	}
	if len(args[textAt]) == 0 {
		if run.Name == runName && storedMayCount(args) {
			return WholeNode
		}
		return UnknownReach
	}
	p, err := programs.script(dialectOf(args), args[textAt])
	if err != nil {
		return OnlyKeys
	}
	names, known := p.Commands()
	if !known {
		reach = UnknownReach
	}
	if mayCountReceivers(p.Program, args[textAt], args) {
		reach = WholeNode
	}
	for _, name := range names {
		switch spec := run.Table().Lookup([]byte(name)); {
		case spec == nil:
		case changesDatabase(spec):
			return OtherDatabases
		case spec.HasKeys():
		case spec.Flags&command.DatabaseWide != 0, spec.Name == "flushall", spec.Name == "memory", isServerQuery(spec):
			reach = WholeNode
		}
	}
	return reach
}

func changesDatabase(spec *command.Spec) bool {
	return spec.Name == "select" || spec.Name == "move" || spec.Name == "swapdb"
}

// leavesNodeScope reports whether a command.NodeScope rules out a command.
func (x *execution) leavesNodeScope(spec *command.Spec, args [][]byte) bool {
	return x.c.HasNodeScope && changesDatabase(spec) && (spec.Name != "select" || string(args[1]) != "0")
}

func clusterModeError(spec *command.Spec) string {
	return "ERR " + strings.ToUpper(spec.Name) + " is not allowed in cluster mode"
}
