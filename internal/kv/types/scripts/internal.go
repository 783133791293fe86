package scripts

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/lua"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Internal lists the internal commands into which servers translate scripting commands.
var Internal = []*command.Spec{
	running, reading, loading,
	{
		Name: askName, Arity: -3, Format: format,
		Flags: command.ReadOnly | command.Internal, Scope: command.Key, Group: "scripting",
		Run: tell, Asked: func(args [][]byte) [][]byte { return args[1:] },
	},
	{
		Name: "ringkv.library", Arity: -3, Format: format, LaterFormat: formatOfDialect,
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Key, Run: changeLibraries, Group: "scripting",
	},
	{
		Name: "ringkv.lesslibrary", Arity: -3, Format: format, LaterFormat: formatOfDialect, // for changes that free memory
		Flags: command.Write | command.Internal, Scope: command.Key, Run: changeLibraries, Group: "scripting",
	},
	{
		Name: "ringkv.libraries", Arity: -1, Format: format,
		Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeOK, Run: takeLibraries,
	},
}

// queryHandlers holds the read-only SCRIPT and FUNCTION subcommands, which any partition can answer.
var told = map[string]func(c *command.Context, args [][]byte, r *command.Reply){
	"script|exists": exists, "script|show": show, "function|list": listFunctions, "function|dump": dumpFunctions, "function|stats": functionStats,
}

// IsQuery reports whether a command reads stored scripts or libraries. See Query.
func IsQuestion(spec *command.Spec) bool { return told[spec.FullName] != nil }

// Query wraps such a command in the internal command RINGKV.SCRIPTS command subcommand [arg ...].
func Question(spec *command.Spec, args [][]byte) (*command.Spec, [][]byte) {
	ask := append([][]byte{[]byte(askName)}, args...)
	return spec.Table().Lookup(ask[0]), ask
}

func tell(c *command.Context, args [][]byte, r *command.Reply) {
	spec := c.Table.Lookup(args[1]).Subcommand(args[2])
	if spec == nil || !IsQuestion(spec) || !spec.ArityOK(len(args)-1) {
		r.Error("ERR malformed question about scripts")
		return
	}
	told[spec.FullName](c, args[1:], r)
}

const (
	askName  = "ringkv.scripts"
	runName  = "ringkv.run"
	readName = "ringkv.runread"
)

var (
	running = &command.Spec{
		Name: runName, Arity: -1 - countAt, Format: format, LaterFormat: formatOfDialect,
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Key, KeySpecs: keysOfRun(command.KeyRW),
		Run: execute, Asked: asked, Shorten: shorten, WhenFull: whenFull, Group: "scripting", Reaching: true, ReachesOut: reachesOut,
		Undeclared: usesUndeclaredKeys,
	}
	reading = &command.Spec{
		Name: readName, Arity: -1 - countAt, Format: format, LaterFormat: formatOfDialect,
		Flags: command.ReadOnly | command.Heavy | command.Internal, Scope: command.Key, KeySpecs: keysOfRun(command.KeyRO),
		Run: execute, Asked: asked, Group: "scripting", Reaching: true, ReachesOut: reachesOut,
		Undeclared: usesUndeclaredKeys,
	}
	// RINGKV.SCRIPT LOAD script is SCRIPT LOAD in the Standard dialect.
	loading = &command.Spec{
		Name: "ringkv.script", Arity: 3, Format: formats.StandardLua,
		Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeSame,
		Run: loadIn(lua.Standard), Group: "scripting",
		Asked: func(args [][]byte) [][]byte { return [][]byte{[]byte("script"), args[1], args[2]} },
	}
)

func keysOfRun(flags command.KeyFlags) []command.KeySpec {
	return []command.KeySpec{{Flags: flags, Begin: countAt, Step: 1, ByCount: true}}
}

// shorten omits the source of a script that the partition already stores. Otherwise it reports that the call may evict
// other scripts.
func shorten(st *store.Store, args [][]byte) (short [][]byte, takesAway bool) {
	switch {
	case len(args[textAt]) == 0:
		return args, false
	case find(st, string(args[nameAt])) == nil:
		return args, true
	}
	short = append([][]byte(nil), args...)
	short[textAt] = nil
	return short, false
}

// whenFull rewrites a script call for a node that is out of memory. The script still runs, but its commands that need
// memory fail.
func whenFull(args [][]byte, refusal string) [][]byte {
	told := append([][]byte(nil), args...)
	limits, _ := splitRefusal(args[refusalAt])
	told[refusalAt] = slices.Concat(limits.encode(dialectOf(args)), []byte(refusal))
	return told
}
