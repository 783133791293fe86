package catalog

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
)

var latencyTips = []string{"nondeterministic_output", "request_policy:all_nodes", "response_policy:special"}

var serverCommands = []*command.Spec{
	{
		Name: "info", Arity: -1, Group: "server",
		Flags: command.Loading | command.Stale, Category: command.CategoryDangerous,
		Docs: command.Docs{
			Syntax: "[section [section ...]]",
			Since:  "1.0.0", Complexity: "O(P) for P partitions",
			Summary: "Returns server state and statistics, by section.",
			Tips:    []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
		},
	},
	{
		Name: "time", Arity: 1, Group: "server",
		Flags: command.Loading | command.Stale | command.Fast,
		Docs: command.Docs{
			Since:   "2.6.0",
			Summary: "Returns this node's clock as Unix seconds and microseconds.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "role", Arity: 1, Group: "server",
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast, Category: command.CategoryAdmin | command.CategoryDangerous,
		Docs: command.Docs{
			Since:   "2.8.12",
			Summary: "Reports whether this node is a master or a replica, with the addresses of the other nodes.",
		},
	},
	{
		Name: "command", Arity: -1, Group: "server",
		Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
		Docs: command.Docs{
			Since: "2.8.13", Complexity: "O(N) for N commands",
			Summary: "Describes every command's arguments, flags and keys, for client libraries.",
			Tips:    []string{"nondeterministic_output_order"},
		},
		Subcommands: []*command.Spec{
			{
				Name: "count", Arity: 2,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{Since: "2.8.13", Summary: "Returns the number of supported commands."},
			},
			{
				Name: "info", Arity: -2,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "[command-name [command-name ...]]",
					Since:  "2.8.13", Complexity: "O(N) for N commands",
					Summary: "Same as COMMAND, for the given commands.",
					Tips:    []string{"nondeterministic_output_order"},
				},
			},
			{
				Name: "list", Arity: -2,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
					Since:  "7.0.0", Complexity: "O(N) for N commands",
					Summary: "Lists command names, optionally filtered by module, category or pattern.",
					Tips:    []string{"nondeterministic_output_order"},
				},
			},
			{
				Name: "docs", Arity: -2,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "[command-name [command-name ...]]",
					Since:  "7.0.0", Complexity: "O(N) for N commands",
					Summary:    "Returns command documentation, for redis-cli and other tools.",
					Tips:       []string{"nondeterministic_output_order"},
					Difference: "Omits the history of options.",
				},
			},
			{
				Name: "getkeysandflags", Arity: -3,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "command [arg [arg ...]]",
					Since:  "7.0.0", Complexity: "O(N) for N arguments",
					Summary: "Returns a command's key arguments and how it accesses each one.",
				},
			},
			{
				Name: "getkeys", Arity: -3,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "command [arg [arg ...]]",
					Since:  "2.8.13", Complexity: "O(N) for N arguments",
					Summary: "Returns a command's key arguments.",
				},
			},
			{
				Name: "help", Arity: 2,
				Flags: command.Loading | command.Stale, Category: command.CategoryConnection,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "config", Arity: -2, Group: "server",
		Docs: command.Docs{Since: "2.0.0", Summary: "Reads and changes this node's settings, using Redis parameter names."},
		Subcommands: []*command.Spec{
			{
				Name: "get", Arity: -3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax: "parameter [parameter ...]",
					Since:  "2.0.0", Complexity: "O(N) for N parameters",
					Summary:    "Returns the settings whose names match the patterns.",
					Difference: "requirepass is always returned as empty.",
				},
			},
			{
				Name: "set", Arity: -4,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax: "parameter value [parameter value ...]",
					Since:  "2.0.0", Complexity: "O(N) for N parameters",
					Summary: "Changes settings at run time.",
					Tips:    []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
					Difference: "requirepass sets the default user's password for the whole cluster and applies to all connections. maxclients, " +
						"timeout, client-output-buffer-limit, tracking-table-max-keys, slowlog-log-slower-than, slowlog-max-len, acllog-max-len and " +
						"latency-monitor-threshold apply to this node until it restarts. notify-keyspace-events, stream-node-max-entries and the " +
						"thresholds that OBJECT ENCODING uses apply to all nodes. Settings for features that ringkv lacks, such as " +
						"stop-writes-on-bgsave-error, are accepted and ignored. Any other setting accepts only its current value.",
				},
			},
			{
				Name: "rewrite", Arity: 2,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Since:      "2.8.0",
					Summary:    "In Redis, writes the settings to the configuration file.",
					Difference: "Always fails, as in Redis without a configuration file.",
				},
			},
			{
				Name: "resetstat", Arity: 2,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs:  command.Docs{Since: "2.0.0", Summary: "Resets the counters of INFO and LATENCY HISTOGRAM."},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "slowlog", Arity: -2, Group: "server",
		Docs: command.Docs{Since: "2.2.12", Summary: "Inspects the log of slow commands."},
		Subcommands: []*command.Spec{
			{
				Name: "get", Arity: -2,
				Flags: command.Admin | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax: "[count]",
					Since:  "2.2.12", Complexity: "O(N) for N entries",
					Summary:    "Returns the most recent entries, each with its time, duration, command and client.",
					Tips:       []string{"request_policy:all_nodes", "nondeterministic_output"},
					Difference: "Covers only this node. Durations include forwarding to the leader and writing to disk on a majority of replicas.",
				},
			},
			{
				Name: "len", Arity: 2,
				Flags: command.Admin | command.Loading | command.Stale,
				Docs: command.Docs{
					Since:   "2.2.12",
					Summary: "Counts the slow log's entries.",
					Tips:    []string{"request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"},
				},
			},
			{
				Name: "reset", Arity: 2,
				Flags: command.Admin | command.Loading | command.Stale,
				Docs: command.Docs{
					Since:   "2.2.12",
					Summary: "Clears the slow log.",
					Tips:    []string{"request_policy:all_nodes", "response_policy:all_succeeded"},
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "6.2.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "latency", Arity: -2, Group: "server",
		Docs: command.Docs{Since: "2.8.13", Summary: "Reports command latency and latency spikes."},
		Subcommands: []*command.Spec{
			{
				Name: "latest", Arity: 2,
				Flags: adminFlags,
				Docs: command.Docs{
					Since: "2.8.13", Complexity: "O(N) for N events",
					Summary:    "Returns the latest and the maximum latency of each event type.",
					Tips:       latencyTips,
					Difference: "Covers only this node. The event types are command and fast-command.",
				},
			},
			{
				Name: "history", Arity: 3,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax:  "event",
					Since:   "2.8.13",
					Summary: "Returns the time and duration of an event type's latency spikes.",
					Tips:    latencyTips,
				},
			},
			{
				Name: "reset", Arity: -2,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax:  "[event [event ...]]",
					Since:   "2.8.13",
					Summary: "Clears the latency samples of the given event types, or of all.",
					Tips:    []string{"request_policy:all_nodes", "response_policy:agg_sum"},
				},
			},
			{
				Name: "doctor", Arity: 2,
				Flags: adminFlags,
				Docs: command.Docs{
					Since:      "2.8.13",
					Summary:    "Returns a human-readable report on latency spikes.",
					Tips:       latencyTips,
					Difference: "The report's text differs from Redis.",
				},
			},
			{
				Name: "graph", Arity: 3,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax:     "event",
					Since:      "2.8.13",
					Summary:    "Draws an event type's recent latency spikes as a bar chart.",
					Tips:       latencyTips,
					Difference: "Prints one line per second.",
				},
			},
			{
				Name: "histogram", Arity: -2,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax: "[command [command ...]]",
					Since:  "7.0.0", Complexity: "O(N) for N commands",
					Summary: "Returns the latency distribution of each command.",
					Tips:    latencyTips,
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "2.8.13", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "acl", Arity: -2, Group: "server",
		Docs: command.Docs{Since: "6.0.0", Summary: "Manages users and their permissions."},
		Subcommands: []*command.Spec{
			{
				Name: "whoami", Arity: 2, Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Since:   "6.0.0",
					Summary: "Returns this connection's username.",
				},
			},
			{
				Name: "users", Arity: 2, Flags: adminFlags,
				Docs: command.Docs{Since: "6.0.0", Summary: "Lists all usernames."},
			},
			{
				Name: "list", Arity: 2,
				Flags: adminFlags,
				Docs: command.Docs{
					Since: "6.0.0", Complexity: "O(N) for N users",
					Summary: "Lists all users with their rules and password hashes.",
				},
			},
			{
				Name: "getuser", Arity: 3,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax: "username",
					Since:  "6.0.0", Complexity: "O(N) for N rules",
					Summary: "Returns a user's flags, password hashes and rules.",
				},
			},
			{
				Name: "cat", Arity: -2,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:  "[category]",
					Since:   "6.0.0",
					Summary: "Lists the command categories, or the commands in one category.",
				},
			},
			{
				Name: "genpass", Arity: -2,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:  "[bits]",
					Since:   "6.0.0",
					Summary: "Generates a random password in hexadecimal, 256 bits by default.",
				},
			},
			{
				Name: "log", Arity: -2,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax:  "[count | RESET]",
					Since:   "6.0.0",
					Summary: "Lists recent failed logins and denied commands.",
					Difference: "Returns this node's last 128 entries. An unknown username is shown as (unknown), because it is often a password " +
						"entered in the wrong field.",
				},
			},
			{
				Name: "setuser", Arity: -3,
				Flags: adminFlags | command.NoMulti,
				Docs: command.Docs{
					Syntax: "username [rule [rule ...]]",
					Since:  "6.0.0", Complexity: "O(N) for N rules",
					Summary: "Creates a user or changes its permissions.",
					Difference: "Applies to the whole cluster. OK means that a majority has the change on disk and that every connected node enforces " +
						"it, including on open connections. Names of Redis 7.2 commands that ringkv lacks are accepted and ignored. Empty passwords are " +
						"rejected. off closes the user's connections. Not allowed inside MULTI. The limits are 16 passwords and 256 rules per user, and " +
						"1,000 users per cluster.",
				},
			},
			{
				Name: "deluser", Arity: -3,
				Flags: adminFlags | command.NoMulti,
				Docs: command.Docs{
					Syntax:     "username [username ...]",
					Since:      "6.0.0",
					Summary:    "Deletes users and closes their connections.",
					Difference: "Applies to the whole cluster, like SETUSER. Not allowed inside MULTI, or for users managed by a KVUser.",
				},
			},
			{
				Name: "dryrun", Arity: -4,
				Flags: adminFlags,
				Docs: command.Docs{
					Syntax:  "username command [arg [arg ...]]",
					Since:   "7.0.0",
					Summary: "Checks whether a user has permission to run a command, without running it.",
				},
			},
			{
				Name: "save", Arity: 2,
				Flags: adminFlags,
				Docs: command.Docs{
					Since:      "6.0.0",
					Summary:    "Returns OK: acknowledged changes are already saved.",
					Difference: "There is no ACL file: every node stores the users on disk before a change is acknowledged.",
				},
			},
			{
				Name: "load", Arity: 2,
				Flags: adminFlags,
				Docs: command.Docs{
					Since:      "6.0.0",
					Summary:    "Returns OK: acknowledged changes are already applied.",
					Difference: "There is no ACL file.",
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "6.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "module", Arity: -2, Group: "server",
		Docs: command.Docs{Since: "4.0.0", Summary: "In Redis, manages modules. ringkv cannot load any."},
		Subcommands: []*command.Spec{
			{
				Name: "list", Arity: 2,
				Flags: command.NoScript, Category: command.CategoryConnection,
				Docs: command.Docs{
					Since: "4.0.0", Summary: "Lists the Redis modules whose commands are built in.", Tips: []string{"nondeterministic_output_order"},
					Difference: "It is in @connection instead of @admin and @dangerous, because client libraries call it.",
				},
			},
			{
				Name: "load", Arity: -3,
				Flags: command.Admin | command.NoScript | command.NoAsyncLoading,
				Docs: command.Docs{
					Syntax:     "path [arg [arg ...]]",
					Since:      "4.0.0",
					Summary:    "In Redis, loads a module.",
					Difference: "Always fails: ringkv cannot load modules.",
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "lastsave", Arity: 1, Group: "server",
		Flags: command.Loading | command.Stale | command.Fast, Category: command.CategoryAdmin | command.CategoryDangerous,
		Docs: command.Docs{
			Since:      "1.0.0",
			Summary:    "Returns the Unix time at which data was last saved to disk.",
			Tips:       []string{"nondeterministic_output"},
			Difference: "Always the current time, because acknowledged writes are already saved.",
		},
	},
	{
		Name: "save", Arity: 1, Group: "server",
		Flags: command.Admin | command.NoScript | command.NoAsyncLoading | command.NoMulti,
		Docs: command.Docs{
			Since:      "1.0.0",
			Summary:    "Writes all data to disk.",
			Difference: "Returns OK and does nothing, because every acknowledged write is already on disk. Fails with sync: Interval.",
		},
	},
	{
		Name: "bgsave", Arity: -1, Group: "server",
		Flags: command.Admin | command.NoScript | command.NoAsyncLoading,
		Docs: command.Docs{
			Syntax:  "[SCHEDULE]",
			Since:   "1.0.0",
			Summary: "Writes all data to disk in the background.",
			Difference: "No effect: every acknowledged write is already on disk, and snapshots are taken as the log grows. No RDB file is " +
				"written; use backups instead.",
		},
	},
	{
		Name: "bgrewriteaof", Arity: 1, Group: "server",
		Flags: command.Admin | command.NoScript | command.NoAsyncLoading,
		Docs:  command.Docs{Since: "1.0.0", Summary: "Compacts the log.", Difference: "No effect: the log is compacted automatically."},
	},
	{
		Name: "shutdown", Arity: -1, Group: "server",
		Flags: adminFlags | command.NoMulti | command.AllowBusy,
		Docs: command.Docs{
			Syntax:     "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
			Since:      "1.0.0",
			Summary:    "In Redis, stops the server.",
			Difference: "Always fails: stop a node through Kubernetes or its process manager.",
		},
	},
	{
		Name: "replicaof", Arity: 3, Group: "server",
		Flags: command.Admin | command.NoScript | command.Stale | command.NoAsyncLoading,
		Docs: command.Docs{
			Syntax:     "<host port | NO ONE>",
			Since:      "5.0.0",
			Summary:    "In Redis, makes the server a replica of another server.",
			Difference: "Always fails: the cluster manages replication and failover automatically.",
		},
	},
	{
		Name: "slaveof", Arity: 3, Group: "server",
		Flags: command.Admin | command.NoScript | command.Stale | command.NoAsyncLoading,
		Docs: command.Docs{
			Syntax: "<host port | NO ONE>",
			Since:  "1.0.0", Deprecated: command.Deprecation{Since: "5.0.0", Instead: "REPLICAOF"},
			Summary:    "Deprecated alias of REPLICAOF.",
			Difference: "Always fails: the cluster manages replication and failover automatically.",
		},
	},
	{
		Name: "failover", Arity: -1, Group: "server",
		Flags: command.Admin | command.NoScript | command.Stale,
		Docs: command.Docs{
			Syntax:     "[TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]",
			Since:      "6.2.0",
			Summary:    "In Redis, promotes a replica to master.",
			Difference: "Always fails: the cluster manages replication and failover automatically.",
		},
	},
	{
		Name: "monitor", Arity: 1, Group: "server",
		Flags: adminFlags | command.NoMulti,
		Docs: command.Docs{
			Since:   "1.0.0",
			Summary: "Streams each incoming command until the connection closes.",
			Difference: "Shows only commands from this node's clients. Commands called by scripts are omitted, and long arguments are truncated. " +
				"Requires read permission on all keys (%R~*).",
		},
	},
	{
		Name: "migrate", Arity: -6, Group: "generic",
		Flags: command.Admin | command.NoScript | command.NoMulti, Category: command.CategoryKeyspace,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyRW | command.KeyAccess | command.KeyDelete, Begin: 3, Step: 1},
			{Flags: command.KeyRW | command.KeyAccess | command.KeyDelete, Begin: 6, Last: -1, Step: 1, After: "KEYS"},
		},
		Docs: command.Docs{
			Syntax: `host port key destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] [KEYS key [key ...]]`,
			Since:  "2.6.0", Complexity: "O(N) for values of N bytes",
			Summary: "Moves or copies keys to another server.",
			Difference: "With KEYS, the key argument must be empty, and the user needs permission for the empty key. Restricted to " +
				"administrators, because the node connects to an address that the client chooses. Keys stay available during the transfer; a key " +
				"that changes is copied again.",
		},
	},
	{
		Name: "sync", Arity: 1, Group: "server",
		Flags: command.Admin | command.NoScript | command.NoAsyncLoading | command.NoMulti,
		Docs: command.Docs{
			Since:   "1.0.0",
			Summary: "Sends all keys as an RDB file. Used by redis-cli for --rdb, --functions-rdb and --cluster backup.",
			Difference: "Sends a consistent snapshot and closes the connection. No replication stream follows, and Redis replicas are rejected. " +
				"Requires read permission on all keys (%R~*).",
		},
	},
	{
		Name: "psync", Arity: -3, Group: "server",
		Flags: command.Admin | command.NoScript | command.NoAsyncLoading | command.NoMulti,
		Docs: command.Docs{
			Syntax:     "replicationid offset",
			Since:      "2.8.0",
			Summary:    "In Redis, starts or resumes replication to a replica.",
			Difference: "Always fails: the cluster manages replication and failover automatically.",
		},
	},
	{
		Name: "replconf", Arity: -1, Group: "server",
		Flags: adminFlags | command.AllowBusy,
		Docs: command.Docs{
			Since:      "3.0.0",
			Summary:    "Declares the capabilities of a SYNC client.",
			Difference: "Accepts only capa, rdb-only and rdb-filter-only functions. Options sent by Redis replicas are rejected.",
		},
	},
	{
		Name: "move", Arity: 3, Group: "generic", Category: command.CategoryKeyspace | command.CategoryWrite,
		Flags:    command.Fast,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Docs: command.Docs{
			Syntax:  "key db",
			Since:   "1.0.0",
			Summary: "Transfers a key, with its expiry, from the selected database to the given one.",
		},
	},
	{
		Name: "debug", Arity: -2, Group: "server",
		Flags: adminFlags | command.Debugging,
		Docs: command.Docs{
			Since:      "1.0.0",
			Summary:    "Provides helpers for testing clients.",
			Difference: "Disabled by default, as in Redis. Start kvnode with --enable-debug-command to allow these subcommands.",
		},
		Subcommands: []*command.Spec{
			{
				Name: "error", Arity: 3,
				Flags: adminFlags | command.Debugging,
				Docs:  command.Docs{Syntax: "message", Since: "3.0.0", Summary: "Returns the given error."},
			},
			{
				Name: "log", Arity: 3, Flags: adminFlags | command.Debugging,
				Docs: command.Docs{Syntax: "message", Since: "5.0.0", Summary: "Writes a line to the node's log."},
			},
			{
				Name: "object", Arity: 3,
				Flags: command.Admin | command.NoScript | command.ReadOnly | command.Debugging, Scope: command.Key,
				KeySpecs: command.KeyAt(2, command.KeyRO),
				Run:      keys.DebugObject,
				Docs: command.Docs{
					Syntax:     "key",
					Since:      "1.0.0",
					Summary:    "Describes how a value is stored, in one line.",
					Difference: "The address field holds the value's version. The last access time is not tracked.",
				},
			},
			{
				Name: "protocol", Arity: 3,
				Flags: adminFlags | command.Debugging,
				Docs:  command.Docs{Syntax: "type", Since: "6.0.0", Summary: "Returns a sample value of the given RESP type."},
			},
			{
				Name: "sleep", Arity: 3,
				Flags: adminFlags | command.Debugging,
				Docs: command.Docs{
					Syntax:     "seconds",
					Since:      "1.0.0",
					Summary:    "Sleeps, then returns OK.",
					Difference: "Blocks only the calling connection.",
				},
			},
			{
				Name: "spill", Arity: 2, Format: formats.ConnectionCommands, Flags: adminFlags | command.Debugging,
				Docs: command.Docs{
					Since:      "1.0.0",
					Summary:    "Moves every value that can be cold to the volume.",
					Difference: "Not in Redis. Affects only the connected node, which needs --tiering.",
				},
			},
			{
				Name: "help", Arity: 2, Flags: adminFlags | command.Debugging,
				Docs: command.Docs{Since: "1.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
}
