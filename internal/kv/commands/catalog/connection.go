package catalog

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// foreignCommands lists words that start the lines of an HTTP request, to prevent cross-protocol scripting. A web page
// can make a browser send a request containing arbitrary lines to any address the browser can reach, so a client that
// sends one of these words is disconnected before its next line is read. A request that can carry such lines starts
// with POST, and every request has a Host header.
var foreignCommands = []*command.Spec{
	{Name: "post", Arity: -1, Flags: foreignFlags, Group: "connection"},
	{Name: "host:", Arity: -1, Flags: foreignFlags, Group: "connection"},
}

var connectionCommands = []*command.Spec{
	{
		Name: "ping", Arity: -1, Group: "connection",
		Flags: command.Fast,
		Docs: command.Docs{
			Syntax:  "[message]",
			Since:   "1.0.0",
			Summary: "Returns PONG, or the given message, to show that the node is reachable.",
			Tips:    []string{"request_policy:all_shards", "response_policy:all_succeeded"},
		},
	},
	{
		Name: "echo", Arity: 2, Group: "connection",
		Flags: command.Loading | command.Stale | command.Fast,
		Docs:  command.Docs{Syntax: "message", Since: "1.0.0", Summary: "Returns its argument."},
	},
	{
		Name: "quit", Arity: -1, Group: "connection",
		Flags: connectionFlags | command.NoAuth,
		Docs: command.Docs{
			Since: "1.0.0", Deprecated: command.Deprecation{Since: "7.2.0", Instead: "closing the connection"},
			Summary: "Returns OK and closes the connection.",
		},
	},
	{
		Name: "reset", Arity: 1, Group: "connection",
		Flags: connectionFlags | command.NoAuth,
		Docs:  command.Docs{Since: "6.2.0", Summary: "Restores the connection's initial state: no transaction, no name, RESP2."},
	},
	{
		Name: "hello", Arity: -1, Group: "connection",
		Flags: connectionFlags | command.NoAuth,
		Docs: command.Docs{
			Syntax:  "[protover [AUTH username password] [SETNAME clientname]]",
			Since:   "6.0.0",
			Summary: "Selects RESP2 or RESP3 and returns server information. Optionally authenticates and names the connection.",
		},
	},
	{
		Name: "auth", Arity: -2, Flags: connectionFlags | command.NoAuth, Group: "connection",
		Docs: command.Docs{Syntax: "[username] password", Since: "1.0.0", Summary: "Logs in with a password and an optional username."},
	},
	{
		Name: "select", Arity: 2, Group: "connection",
		Flags: command.Loading | command.Stale | command.Fast,
		Docs: command.Docs{
			Syntax:  "index",
			Since:   "1.0.0",
			Summary: "Selects the database (0 to 15) for subsequent commands.",
			Difference: "Databases 1 to 15 are single-partition databases, in which any keys can be used together as in standalone Redis. " +
				"Database 0 is spread across all partitions. The cluster port has only database 0.",
		},
	},
	{
		Name: "readonly", Arity: 1, Group: "cluster",
		Flags: command.Loading | command.Stale | command.Fast, Category: command.CategoryConnection,
		Docs: command.Docs{Since: "3.0.0", Summary: "Allows any replica to serve this connection's reads, which may then be stale."},
	},
	{
		Name: "readwrite", Arity: 1, Group: "cluster",
		Flags: command.Loading | command.Stale | command.Fast, Category: command.CategoryConnection,
		Docs: command.Docs{Since: "3.0.0", Summary: "Makes the connection's reads linearizable again."},
	},
	{
		Name: "client", Arity: -2, Group: "connection",
		Docs: command.Docs{Since: "2.4.0", Summary: "Manages this node's clients and this connection's settings."},
		Subcommands: []*command.Spec{
			{
				Name: "id", Arity: 2,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs:  command.Docs{Since: "5.0.0", Summary: "Returns this connection's ID. A node never reuses an ID."},
			},
			{
				Name: "setname", Arity: 3,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:  "connection-name",
					Since:   "2.6.9",
					Summary: "Sets the name that CLIENT LIST shows for this connection.",
				},
			},
			{
				Name: "getname", Arity: 2, Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{Since: "2.6.9", Summary: "Returns this connection's name."},
			},
			{
				Name: "setinfo", Arity: 4,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:  "<LIB-NAME libname | LIB-VER libver>",
					Since:   "7.2.0",
					Summary: "Records the client library's name or version.",
				},
			},
			{
				Name: "info", Arity: 2,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Since:   "6.2.0",
					Summary: "Returns the CLIENT LIST line for this connection.",
					Tips:    []string{"nondeterministic_output"},
				},
			},
			{
				Name: "list", Arity: -2,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax: "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]",
					Since:  "2.4.0", Complexity: "O(N) for N connections",
					Summary: "Returns one line per connection, with its address, name, age, last command and memory usage.",
					Tips:    []string{"nondeterministic_output"},
					Difference: "Lists this node's clients and, on the standard port, the named clients of other nodes. " +
						"Arguments and replies have no separate buffers, so argv-mem and oll are 0. obl is the " +
						"pending output, omem the messages queued behind it, and qbuf the received part of an incomplete command.",
				},
			},
			{
				Name: "kill", Arity: -3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax: "<ip:port | <ID client-id | TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB> | USER username | ADDR ip:port | LADDR " +
						"ip:port | SKIPME <YES | NO> | MAXAGE maxage> [<ID client-id | TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB> | USER username | " +
						"ADDR ip:port | LADDR ip:port | SKIPME <YES | NO> | MAXAGE maxage> ...]>",
					Since: "2.4.0", Complexity: "O(N) for N connections",
					Summary: "Closes connections selected by address, ID, type, user or age.",
				},
			},
			{
				Name: "no-evict", Arity: 3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:     "<ON | OFF>",
					Since:      "7.0.0",
					Summary:    "In Redis, exempts this connection from client eviction.",
					Difference: "No effect: there is no client eviction.",
				},
			},
			{
				Name: "capa", Arity: -3, Format: formats.ConnectionCommands,
				Flags: command.NoScript | command.Loading | command.Stale | command.AllowBusy,
				Docs: command.Docs{
					Syntax:     "capability [capability ...]",
					Since:      "8.0.0",
					Summary:    "Declares which optional protocol features the client supports, as in Valkey.",
					Difference: "No effect: every node accepts writes, so clients are not redirected to a master.",
				},
			},
			{
				Name: "no-order", Arity: 3, Format: formats.ConnectionCommands,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:     "<ON | OFF>",
					Since:      "7.2.0",
					Summary:    "Lets this connection's pipelined commands for different partitions run concurrently, which speeds up bulk loads.",
					Difference: "Only in ringkv. Commands such as MGET and DEL are then atomic only within each partition.",
				},
			},
			{
				Name: "no-touch", Arity: 3,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:     "<ON | OFF>",
					Since:      "7.2.0",
					Summary:    "Stops this connection's reads from counting as uses for eviction.",
					Difference: "Writes still count, and so do reads in a transaction, script or pipeline that also writes.",
				},
			},
			{
				Name: "reply", Arity: 3,
				Flags: command.NoScript | command.Loading | command.Stale | command.NoMulti,
				Docs:  command.Docs{Syntax: "<ON | OFF | SKIP>", Since: "3.2.0", Summary: "Turns replies on or off, or skips the next reply."},
			},
			{
				Name: "pause", Arity: -3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:     "timeout [WRITE | ALL]",
					Since:      "3.0.0",
					Summary:    "Pauses all client commands, or only writes, for a number of milliseconds.",
					Difference: "Commands that need no data, such as PING and CLIENT UNPAUSE, are not paused.",
				},
			},
			{
				Name: "unpause", Arity: 2,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs:  command.Docs{Since: "6.2.0", Complexity: "O(N) for N paused connections", Summary: "Ends CLIENT PAUSE early."},
			},
			{
				Name: "unblock", Arity: -3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax: "client-id [TIMEOUT | ERROR]",
					Since:  "5.0.0", Complexity: "O(N) for N connections",
					Summary:    "Unblocks a client that is waiting in a blocking command.",
					Difference: "Works only for clients of the same node.",
				},
			},
			{
				Name: "tracking", Arity: -3,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:  "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
					Since:   "6.0.0",
					Summary: "Turns on or off the invalidation messages for client-side caching.",
					Difference: "An invalidation arrives a few milliseconds after the change, and within one second even if nodes or the network " +
						"between them fail. It may be sent when no key has changed, and then covers all keys (null). A script counts as reading its " +
						"declared keys and any others that it reads.",
				},
			},
			{
				Name: "trackinginfo", Arity: 2,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs:  command.Docs{Since: "6.2.0", Summary: "Returns this connection's CLIENT TRACKING settings."},
			},
			{
				Name: "getredir", Arity: 2,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Since:   "6.0.0",
					Summary: "Returns the ID of the connection that receives this connection's invalidation messages.",
				},
			},
			{
				Name: "caching", Arity: 3,
				Flags: command.NoScript | command.Loading | command.Stale,
				Docs: command.Docs{
					Syntax:  "<YES | NO>",
					Since:   "6.0.0",
					Summary: "Sets whether CLIENT TRACKING tracks the keys of the next command.",
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
			},
		},
	},
	{
		Name: "wait", Arity: 3, Group: "generic",
		Flags: command.NoScript, Category: command.CategoryConnection | command.CategoryBlocking,
		Docs: command.Docs{
			Syntax:  "numreplicas timeout",
			Since:   "3.0.0",
			Summary: "Returns the number of replicas that have this connection's writes.",
			Tips:    []string{"request_policy:all_shards", "response_policy:agg_min"},
			Difference: "Never blocks, because an acknowledged write is already on a majority of replicas. Returns the number of replicas, " +
				"excluding the leader, that are guaranteed to have every write.",
		},
	},
	{
		Name: "waitaof", Arity: 4, Group: "generic",
		Flags: command.NoScript, Category: command.CategoryConnection | command.CategoryBlocking,
		Docs: command.Docs{
			Syntax:  "numlocal numreplicas timeout",
			Since:   "7.2.0",
			Summary: "Returns the number of nodes that have this connection's writes on disk.",
			Tips:    []string{"request_policy:all_shards", "response_policy:agg_min"},
			Difference: "Never blocks. Returns the number of replicas guaranteed to have every acknowledged write on stable storage: one is " +
				"reported as local, the rest as replicas.",
		},
	},
}

var transactionCommands = []*command.Spec{
	{
		Name: "multi", Arity: 1, Group: "transactions",
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		Docs: command.Docs{
			Since:   "1.2.0",
			Summary: "Begins a transaction: commands are queued until EXEC.",
			Difference: "On the cluster port, all keys, including watched keys, must be in one slot, as in Redis Cluster. See " +
				"[Transactions](transactions.md).",
		},
	},
	{
		Name: "exec", Arity: 1, Group: "transactions",
		Flags: command.NoScript | command.Loading | command.Stale | command.SkipSlowlog,
		Docs: command.Docs{
			Since: "1.2.0", Complexity: "Depends on the queued commands",
			Summary: "Executes the queued commands atomically.",
			Difference: "Executes nothing if the user has lost permission for any queued command. Returns UNKNOWNRESULT if the outcome is " +
				"unknown. The slow log records EXEC, not the individual commands.",
		},
	},
	{
		Name: "discard", Arity: 1, Group: "transactions",
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		Docs:  command.Docs{Since: "2.0.0", Summary: "Discards the queued commands and unwatches all keys."},
	},
	{
		Name: "watch", Arity: -2, Group: "transactions",
		Flags:    command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		KeySpecs: command.AllKeys(1, command.KeyRO),
		Docs: command.Docs{
			Syntax: "key [key ...]",
			Since:  "2.2.0", Complexity: "O(N) for N keys",
			Summary:    "Aborts the next EXEC if any of these keys changes first.",
			Difference: "In rare cases, EXEC returns null for a watched key that is missing and has not changed.",
		},
	},
	{
		Name: "unwatch", Arity: 1, Group: "transactions",
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		Docs:  command.Docs{Since: "2.2.0", Summary: "Stops watching all keys."},
	},
}

// foreignFlags are the flags of the words with which an HTTP request starts.
const foreignFlags = connectionFlags | command.NoAuth | command.NoMulti | command.Internal | command.Foreign
