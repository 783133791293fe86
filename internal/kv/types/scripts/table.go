package scripts

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/lua"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// format is that of the batches which have scripts.
const format = 4

const (
	anyKey = command.KeyRW | command.KeyAccess | command.KeyUpdate

	limits = "A script may take 15 million steps, enough for some 250,000 writes, and 64 MiB of memory, and its commands may add 512 MiB; beyond it is stopped, and nothing that it wrote is kept. "
	places = "In database 0 it is fastest if it names its keys and these share a hash tag: for others it runs again, with them. PUBLISH returns 0 in a script. "
)

// runSpec is a command that runs a script: the server makes another one of it, see Command.
func runSpec(name, syntax, since, summary string, flags command.Flags, keys command.KeyFlags, difference string) *command.Spec {
	return &command.Spec{
		Name: name, Syntax: syntax, Arity: -3, Format: format,
		Flags: flags | command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys | command.Heavy, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: keys, Begin: 2, Step: 1, ByCount: true}},
		Run:      direct,
		Group:    "scripting", Since: since, Complexity: "that of the script", Summary: summary, Difference: difference,
	}
}

const arguments = " numkeys [key [key ...]] [arg [arg ...]]"

// Commands are those of clients.
var Commands = []*command.Spec{
	runSpec("eval", "script"+arguments, "2.6.0", "Runs a Lua script on the server, as one atomic step.", command.MayWrite, anyKey, limits+places),
	runSpec("evalsha", "sha1"+arguments, "2.6.0", "Runs a script that the cluster knows by its digest.", command.MayWrite, anyKey,
		"Scripts of SCRIPT LOAD are known everywhere until SCRIPT FLUSH, those of EVAL at the node that got them, as long as they are among the newest."),
	runSpec("eval_ro", "script"+arguments, "7.0.0", "EVAL for a script that only reads.", command.ReadOnly, command.KeyRO|command.KeyAccess, ""),
	runSpec("evalsha_ro", "sha1"+arguments, "7.0.0", "EVALSHA for a script that only reads.", command.ReadOnly, command.KeyRO|command.KeyAccess, ""),
	runSpec("fcall", "function"+arguments, "7.0.0", "Calls a function of a library.", command.MayWrite, anyKey, "Variables of the library begin anew with each call."),
	runSpec("fcall_ro", "function"+arguments, "7.0.0", "Calls a function that only reads.", command.ReadOnly, command.KeyRO|command.KeyAccess, ""),
	{
		Name: "script", Arity: -2,
		Group: "scripting", Since: "2.6.0",
		Summary: "The scripts that the cluster knows.",
		Subcommands: []*command.Spec{
			{
				Name: "load", Syntax: "script", Arity: 3, Format: format,
				Flags: command.MayWrite | command.NoScript | command.Stale, Scope: command.Partitions, Merge: command.MergeSame,
				Run:   loadIn(lua.Legacy),
				Since: "2.6.0", Complexity: "O(N) for N bytes of the script",
				Summary:    "Makes a script known, and returns its digest for EVALSHA.",
				Difference: "The whole cluster knows it, until SCRIPT FLUSH. All scripts together may have 64 MiB.",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "exists", Syntax: "sha1 [sha1 ...]", Arity: -3,
				Flags: command.NoScript,
				Since: "2.6.0", Complexity: "O(N) for N scripts",
				Summary: "1 for each script that is known, else 0.",
				Tips:    []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
			},
			{
				Name: "show", Syntax: "sha1", Arity: 3,
				Flags: command.NoScript,
				Since: "8.0.0", Summary: "The text of a script that SCRIPT LOAD made known.",
				Difference: "As in Valkey 8.",
			},
			{
				Name: "flush", Syntax: "[ASYNC | SYNC]", Arity: -2, Format: format,
				Flags: command.MayWrite | command.NoScript, Scope: command.Partitions, Merge: command.MergeOK,
				Run: flush, Shorten: func(_ *store.Store, args [][]byte) ([][]byte, bool) { return args, true },
				Since: "2.6.0", Complexity: "O(N) for N scripts",
				Summary:    "Forgets all scripts.",
				Difference: "Other nodes may go on to know some that came to them by EVAL.",
				Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
			},
			{
				Name: "kill", Arity: 2,
				Flags: command.NoScript | command.AllowBusy,
				Since: "2.6.0", Summary: "Would end a script that takes long.",
				Difference: "NOTBUSY: scripts end by themselves after a number of steps.",
				Tips:       []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			},
			{
				Name: "debug", Syntax: "<YES | SYNC | NO>", Arity: 3,
				Flags: command.NoScript,
				Since: "3.2.0", Summary: "Would begin to debug scripts.",
				Difference: "Only NO: there is no debugger.",
			},
			{Name: "help", Arity: 2, Flags: command.Loading | command.Stale, Since: "5.0.0", Summary: "Lists the subcommands with a line about each."},
		},
	},
	{
		Name: "function", Arity: -2,
		Group: "scripting", Since: "7.0.0",
		Summary:     "Libraries of functions, which the whole cluster has.",
		Subcommands: functionCommands,
	},
}

var functionCommands = []*command.Spec{
	changeSpec("load", "[REPLACE] function-code", -3, command.DenyOOM, "Adds a library, or replaces it.", "All libraries together may have 16 MiB. Refused inside of MULTI."),
	changeSpec("delete", "library-name", 3, 0, "Deletes a library.", "Refused inside of MULTI."),
	changeSpec("flush", "[ASYNC | SYNC]", -2, 0, "Deletes all libraries.", "Refused inside of MULTI."),
	changeSpec("restore", "serialized-value [FLUSH | APPEND | REPLACE]", -3, command.DenyOOM, "Adds the libraries that FUNCTION DUMP has given.", "Refused inside of MULTI."),
	{
		Name: "dump", Arity: 2,
		Flags: command.NoScript,
		Since: "7.0.0", Complexity: "O(N) for N libraries",
		Summary: "All libraries, for FUNCTION RESTORE.",
	},
	{
		Name: "list", Syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]", Arity: -2,
		Flags: command.NoScript,
		Since: "7.0.0", Complexity: "O(N) for N functions",
		Summary: "The libraries with their functions.",
		Tips:    []string{"nondeterministic_output_order"},
	},
	{
		Name: "stats", Arity: 2,
		Flags:      command.NoScript | command.AllowBusy,
		Since:      "7.0.0",
		Summary:    "How many libraries and functions there are.",
		Difference: "No function is ever shown as running.",
		Tips:       []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
	},
	{
		Name: "kill", Arity: 2,
		Flags: command.NoScript | command.AllowBusy,
		Since: "7.0.0", Summary: "Would end a function that takes long.",
		Difference: "NOTBUSY: functions end by themselves after a number of steps.",
		Tips:       []string{"request_policy:all_shards", "response_policy:one_succeeded"},
	},
	{Name: "help", Arity: 2, Flags: command.Loading | command.Stale, Since: "7.0.0", Summary: "Lists the subcommands with a line about each."},
}

// changeSpec is a command that changes the libraries: the server sees that all partitions get them.
func changeSpec(name, syntax string, arity int, flags command.Flags, summary, difference string) *command.Spec {
	return &command.Spec{
		Name: name, Syntax: syntax, Arity: arity,
		Flags: flags | command.Write | command.NoScript,
		Since: "7.0.0", Complexity: "O(N) for N functions", Summary: summary, Difference: difference,
		Tips: []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	}
}
