package scripts

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Internal lists the internal commands into which servers translate scripting commands.
var Internal = []*command.Spec{
	runCommand, readCommand, loadCommand,
	{
		Name: queryName, Arity: -3, Format: format,
		Flags: command.ReadOnly | command.Internal, Scope: command.Key, Group: "scripting",
		Run: runQuery, ClientArgs: func(args [][]byte) [][]byte { return args[1:] },
	},
	{
		Name: "ringkv.library", Arity: -3, Format: format, OptionFormat: formatOfCall,
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Key, Run: changeLibraries, Group: "scripting",
	},
	{
		Name: "ringkv.lesslibrary", Arity: -3, Format: format, OptionFormat: formatOfCall, // for changes that free memory
		Flags: command.Write | command.Internal, Scope: command.Key, Run: changeLibraries, Group: "scripting",
	},
	{
		Name: "ringkv.libraries", Arity: -1, Format: format,
		Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeOK, Run: installLibraries,
	},
}

// queryHandlers holds the read-only SCRIPT and FUNCTION subcommands, which any partition can answer.
var queryHandlers = map[string]func(c *command.Context, args [][]byte, r *command.Reply){
	"script|exists": exists, "script|show": show,
	"function|list": listFunctions, "function|dump": dumpFunctions, "function|stats": functionStats,
}

// IsQuery reports whether a command reads stored scripts or libraries. See Query.
func IsQuery(spec *command.Spec) bool { return queryHandlers[spec.FullName] != nil }

// Query wraps such a command in the internal command RINGKV.SCRIPTS command subcommand [arg ...].
func Query(spec *command.Spec, args [][]byte) (*command.Spec, [][]byte) {
	query := append([][]byte{[]byte(queryName)}, args...)
	return spec.Table().Lookup(query[0]), query
}

func runQuery(c *command.Context, args [][]byte, r *command.Reply) {
	spec := c.Table.Lookup(args[1]).Subcommand(args[2])
	if spec == nil || !IsQuery(spec) || !spec.ArityOK(len(args)-1) {
		r.Error("ERR malformed question about scripts")
		return
	}
	queryHandlers[spec.FullName](c, args[1:], r)
}

const (
	queryName = "ringkv.scripts"
	runName   = "ringkv.run"
	readName  = "ringkv.runread"
)

var (
	runCommand = &command.Spec{
		Name: runName, Arity: -1 - countAt, Format: format, OptionFormat: formatOfCall, NodeChoosesOptions: true, Group: "scripting",
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Key, KeySpecs: keysOfRun(command.KeyRW),
		Run: execute, ClientArgs: clientArgs, Shorten: shorten, WhenFull: whenFull,
		LayoutHooks: command.LayoutHooks{ForLayout: forLayout},
		CrossPartitionHooks: command.CrossPartitionHooks{
			MayAccessUndeclared: true,
			AccessesUndeclared:  mayCrossPartitions,
			Inconclusive:        hidesCommands,
			Undeclared:          usesUndeclaredKeys,
		},
	}
	readCommand = &command.Spec{
		Name: readName, Arity: -1 - countAt, Format: format, OptionFormat: formatOfCall, NodeChoosesOptions: true, Group: "scripting",
		Flags: command.ReadOnly | command.Internal, Scope: command.Key, KeySpecs: keysOfRun(command.KeyRO),
		Run: execute, ClientArgs: clientArgs,
		LayoutHooks: command.LayoutHooks{ForLayout: forLayout},
		CrossPartitionHooks: command.CrossPartitionHooks{
			MayAccessUndeclared: true,
			AccessesUndeclared:  mayCrossPartitions,
			Inconclusive:        hidesCommands,
			Undeclared:          usesUndeclaredKeys,
		},
	}
	// RINGKV.SCRIPT LOAD script is SCRIPT LOAD in the Standard dialect.
	loadCommand = &command.Spec{
		Name: "ringkv.script", Arity: 3, Format: formats.StandardLua,
		Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeSame,
		Run: loadIn(lua.Standard), Group: "scripting", StoresArguments: func([][]byte) bool { return true },
		ClientArgs: func(args [][]byte) [][]byte { return [][]byte{[]byte("script"), args[1], args[2]} },
	}
)

func keysOfRun(flags command.KeyFlags) []command.KeySpec {
	return []command.KeySpec{{Flags: flags, Begin: countAt, Step: 1, ByCount: true}}
}

// shorten omits the source of a script that the partition already stores. Otherwise it reports that the call may evict
// other scripts.
func shorten(st *store.Store, args [][]byte) (short [][]byte, invalidates bool) {
	switch {
	case len(args[textAt]) == 0, len(args[nameAt]) == 0: // without a name, it is not stored
		return args, false
	case findScript(st, string(args[nameAt])) == nil:
		return args, true
	}
	short = append([][]byte(nil), args...)
	short[textAt] = nil
	return short, false
}

// whenFull rewrites a script call for a node that is out of memory. The script still runs, but its commands that need
// memory fail.
func whenFull(args [][]byte, refusal string) [][]byte {
	out := append([][]byte(nil), args...)
	limits, _ := decodeLimits(args[oomErrorAt])
	out[oomErrorAt] = slices.Concat(limits.encode(dialectOf(args)), []byte(refusal))
	return out
}
