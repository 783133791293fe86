package scripts

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// format is the first batch format that supports scripts.
const format = formats.Scripts

const (
	anyKey = command.KeyRW | command.KeyAccess | command.KeyUpdate

	limitsNote = "A script is limited to 15 million steps (about 250,000 writes), 64 MiB of memory and 512 MiB of added data. A script that " +
		"exceeds the step or memory limit is stopped and its writes are rolled back. "
	keysNote = "In database 0, a script is fastest if it declares its keys and they share a hash tag; if it accesses other keys, it is " +
		"rerun with those keys included. "
)

// runSpec returns the spec of a command that runs a script. The server translates such commands; see Command.
func runSpec(name, syntax, since, summary string, flags command.Flags, keys command.KeyFlags, difference string) *command.Spec {
	return &command.Spec{
		Name: name, Arity: -3, Format: format, Group: "scripting",
		Flags: flags | command.NoScript | command.Stale | command.SkipMonitor | command.NoMandatoryKeys, Scope: command.Key,
		KeySpecs: []command.KeySpec{{Flags: keys, Begin: 2, Step: 1, ByCount: true}},
		Run:      runUnprepared,
		Docs:     command.Docs{Syntax: syntax, Since: since, Complexity: "Depends on the script", Summary: summary, Difference: difference},
	}
}

const arguments = " numkeys [key [key ...]] [arg [arg ...]]"

// Commands lists the scripting commands available to clients.
var Commands = []*command.Spec{
	runSpec("eval", "script"+arguments, "2.6.0", "Runs a Lua script atomically on the server.", command.MayWrite, anyKey, limitsNote+keysNote),
	runSpec("evalsha", "sha1"+arguments, "2.6.0", "Runs a cached script, identified by its SHA-1 digest.", command.MayWrite, anyKey,
		"Scripts loaded with SCRIPT LOAD are available on every node until SCRIPT FLUSH. Scripts sent with EVAL are cached only on the "+
			"node that received them, which keeps the most recent ones."),
	runSpec("eval_ro", "script"+arguments, "7.0.0", "EVAL for a read-only script.", command.ReadOnly, command.KeyRO|command.KeyAccess, ""),
	runSpec("evalsha_ro", "sha1"+arguments, "7.0.0", "EVALSHA for a read-only script.",
		command.ReadOnly, command.KeyRO|command.KeyAccess, ""),
	runSpec("fcall", "function"+arguments, "7.0.0", "Calls a function from a loaded library.",
		command.MayWrite, anyKey, "Library variables are reinitialized on every call."),
	runSpec("fcall_ro", "function"+arguments, "7.0.0", "FCALL for a read-only function.",
		command.ReadOnly, command.KeyRO|command.KeyAccess, ""),
	{
		Name: "script", Arity: -2, Group: "scripting",
		Docs: command.Docs{Since: "2.6.0", Summary: "Manages the cluster's script cache."},
		Subcommands: []*command.Spec{
			{
				Name: "load", Arity: 3, Format: format,
				Flags: command.MayWrite | command.NoScript | command.Stale, Scope: command.Partitions, Merge: command.MergeSame,
				Run: loadIn(lua.Legacy),
				Docs: command.Docs{
					Syntax: "script",
					Since:  "2.6.0", Complexity: "O(N) for a script of N bytes",
					Summary:    "Caches a script and returns its digest for EVALSHA.",
					Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
					Difference: "The script is available on every node until SCRIPT FLUSH. Loaded scripts are limited to 64 MiB in total.",
				},
			},
			{
				Name: "exists", Arity: -3,
				Flags: command.NoScript,
				Docs: command.Docs{
					Syntax: "sha1 [sha1 ...]",
					Since:  "2.6.0", Complexity: "O(N) for N scripts",
					Summary: "Returns 1 for each digest that is in the script cache, and 0 otherwise.",
					Tips:    []string{"request_policy:all_shards", "response_policy:agg_logical_and"},
				},
			},
			{
				Name: "show", Arity: 3,
				Flags: command.NoScript,
				Docs: command.Docs{
					Syntax:     "sha1",
					Since:      "8.0.0",
					Summary:    "Returns the source of a script loaded with SCRIPT LOAD.",
					Difference: "As in Valkey 8.",
				},
			},
			{
				Name: "flush", Arity: -2, Format: format,
				Flags: command.MayWrite | command.NoScript, Scope: command.Partitions, Merge: command.MergeOK,
				Run: flush, Shorten: func(_ *store.Store, args [][]byte) ([][]byte, bool) { return args, true },
				Docs: command.Docs{
					Syntax: "[ASYNC | SYNC]",
					Since:  "2.6.0", Complexity: "O(N) for N scripts",
					Summary:    "Empties the script cache.",
					Tips:       []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
					Difference: "Other nodes may keep scripts that they received through EVAL.",
				},
			},
			{
				Name: "kill", Arity: 2,
				Flags: command.NoScript | command.AllowBusy,
				Docs: command.Docs{
					Since:      "2.6.0",
					Summary:    "In Redis, stops a long-running script.",
					Tips:       []string{"request_policy:all_shards", "response_policy:one_succeeded"},
					Difference: "Always returns NOTBUSY: scripts stop automatically at the step limit.",
				},
			},
			{
				Name: "debug", Arity: 3,
				Flags: command.NoScript,
				Docs: command.Docs{
					Syntax:     "<YES | SYNC | NO>",
					Since:      "3.2.0",
					Summary:    "In Redis, turns script debugging on or off.",
					Difference: "Accepts only NO: there is no debugger.",
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "function", Arity: -2, Group: "scripting",
		Docs:        command.Docs{Since: "7.0.0", Summary: "Manages the cluster's function libraries."},
		Subcommands: functionCommands,
	},
}

var functionCommands = []*command.Spec{
	changeSpec("load", "[REPLACE] function-code", -3, command.DenyOOM, "Loads or replaces a library.", "Libraries are limited to 16 MiB "+
		"in total. Not allowed inside MULTI."),
	changeSpec("delete", "library-name", 3, 0, "Deletes a library.", "Not allowed inside MULTI."),
	changeSpec("flush", "[ASYNC | SYNC]", -2, 0, "Deletes all libraries.", "Not allowed inside MULTI."),
	changeSpec("restore", "serialized-value [FLUSH | APPEND | REPLACE]", -3, command.DenyOOM, "Loads libraries from a FUNCTION "+
		"DUMP payload.", "Not allowed inside MULTI."),
	{
		Name: "dump", Arity: 2,
		Flags: command.NoScript,
		Docs:  command.Docs{Since: "7.0.0", Complexity: "O(N) for N libraries", Summary: "Serializes all libraries for FUNCTION RESTORE."},
	},
	{
		Name: "list", Arity: -2,
		Flags: command.NoScript,
		Docs: command.Docs{
			Syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]",
			Since:  "7.0.0", Complexity: "O(N) for N functions",
			Summary: "Lists the libraries and their functions.",
			Tips:    []string{"nondeterministic_output_order"},
		},
	},
	{
		Name: "stats", Arity: 2,
		Flags: command.NoScript | command.AllowBusy,
		Docs: command.Docs{
			Since:      "7.0.0",
			Summary:    "Returns the number of libraries and functions.",
			Tips:       []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
			Difference: "Never reports a running function.",
		},
	},
	{
		Name: "kill", Arity: 2,
		Flags: command.NoScript | command.AllowBusy,
		Docs: command.Docs{
			Since:      "7.0.0",
			Summary:    "In Redis, stops a long-running function.",
			Tips:       []string{"request_policy:all_shards", "response_policy:one_succeeded"},
			Difference: "Always returns NOTBUSY: functions stop automatically at the step limit.",
		},
	},
	{
		Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
		Docs: command.Docs{Since: "7.0.0", Summary: "Describes each subcommand."},
	},
}

// changeSpec returns the spec of a command that changes libraries. The server propagates the change to all partitions.
func changeSpec(name, syntax string, arity int, flags command.Flags, summary, difference string) *command.Spec {
	return &command.Spec{
		Name: name, Arity: arity,
		Flags: flags | command.Write | command.NoScript,
		Docs: command.Docs{
			Syntax: syntax,
			Since:  "7.0.0", Complexity: "O(N) for N functions",
			Summary:    summary,
			Tips:       []string{"request_policy:all_shards", "response_policy:all_succeeded"},
			Difference: difference,
		},
	}
}
