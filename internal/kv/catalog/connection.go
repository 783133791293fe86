package catalog

import (
	"github.com/ringkv/ringkv/internal/kv/command"
)

// foreignCommands lists words that start the lines of an HTTP request, to prevent cross-protocol scripting. A web page
// can make a browser send a request containing arbitrary lines to any address the browser can reach, so a client that
// sends one of these words is disconnected before its next line is read. A request that can carry such lines starts
// with POST, and every request has a Host header.
var foreignCommands = []*command.Spec{
	{Name: "post", Arity: -1, Flags: anytimeFlags | command.NoAuth | command.NoMulti | command.Internal | command.Foreign, Group: "connection"},
	{Name: "host:", Arity: -1, Flags: anytimeFlags | command.NoAuth | command.NoMulti | command.Internal | command.Foreign, Group: "connection"},
}

var connectionCommands = []*command.Spec{
	{
		Name: "ping", Syntax: "[message]", Arity: -1,
		Flags: command.Fast,
		Group: "connection", Since: "1.0.0",
		Summary: "Returns PONG, or the given message, to show that the node is reachable.",
		Tips:    []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	},
	{
		Name: "echo", Syntax: "message", Arity: 2,
		Flags: command.Loading | command.Stale | command.Fast,
		Group: "connection", Since: "1.0.0",
		Summary: "Returns its argument.",
	},
	{
		Name: "quit", Arity: -1,
		Flags: anytimeFlags | command.NoAuth,
		Group: "connection", Since: "1.0.0", Deprecated: command.Deprecation{Since: "7.2.0", Instead: "closing the connection"},
		Summary: "Returns OK and closes the connection.",
	},
	{
		Name: "reset", Arity: 1,
		Flags: anytimeFlags | command.NoAuth,
		Group: "connection", Since: "6.2.0",
		Summary: "Restores the connection's initial state: no transaction, no name, RESP2.",
	},
	{
		Name: "hello", Syntax: "[protover [AUTH username password] [SETNAME clientname]]", Arity: -1,
		Flags: anytimeFlags | command.NoAuth,
		Group: "connection", Since: "6.0.0",
		Summary: "Selects RESP2 or RESP3 and returns server information. Optionally authenticates and names the connection.",
	},
	{Name: "auth", Syntax: "[username] password", Arity: -2, Flags: anytimeFlags | command.NoAuth, Group: "connection", Since: "1.0.0",
		Summary: "Logs in with a password and an optional username."},
	{
		Name: "select", Syntax: "index", Arity: 2,
		Flags: command.Loading | command.Stale | command.Fast,
		Group: "connection", Since: "1.0.0",
		Summary: "Selects the database (0 to 15) for subsequent commands.",
		Difference: "Databases 1 to 15 are single-partition databases, in which any keys can be used together as in standalone Redis. " +
			"Database 0 is spread across all partitions. The cluster port has only database 0.",
	},
	{
		Name: "readonly", Arity: 1,
		Flags: command.Loading | command.Stale | command.Fast, Category: command.CategoryConnection,
		Group: "cluster", Since: "3.0.0",
		Summary: "Allows any replica to serve this connection's reads, which may then be stale.",
	},
	{
		Name: "readwrite", Arity: 1,
		Flags: command.Loading | command.Stale | command.Fast, Category: command.CategoryConnection,
		Group: "cluster", Since: "3.0.0",
		Summary: "Makes the connection's reads linearizable again.",
	},
	{
		Name: "client", Arity: -2,
		Group: "connection", Since: "2.4.0",
		Summary: "Manages this node's clients and this connection's settings.",
		Subcommands: []*command.Spec{
			{
				Name: "id", Arity: 2,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "5.0.0",
				Summary: "Returns this connection's ID. A node never reuses an ID.",
			},
			{
				Name: "setname", Syntax: "connection-name", Arity: 3,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "2.6.9",
				Summary: "Sets the name that CLIENT LIST shows for this connection.",
			},
			{Name: "getname", Arity: 2, Flags: command.NoScript | command.Loading | command.Stale, Since: "2.6.9",
				Summary: "Returns this connection's name."},
			{
				Name: "setinfo", Syntax: "<LIB-NAME libname | LIB-VER libver>", Arity: 4,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "7.2.0",
				Summary: "Records the client library's name or version.",
			},
			{
				Name: "info", Arity: 2,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "6.2.0",
				Summary: "Returns the CLIENT LIST line for this connection.",
				Tips:    []string{"nondeterministic_output"},
			},
			{
				Name: "list", Syntax: "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]", Arity: -2,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Since: "2.4.0", Complexity: "O(N) for N connections",
				Summary: "Returns one line per connection, with its address, name, age, last command and memory usage.",
				Tips:    []string{"nondeterministic_output"},
				Difference: "Lists only this node's clients. Arguments and replies have no separate buffers, so argv-mem and oll are 0. " +
					"obl is the pending output, omem the messages queued behind it, and qbuf the received part of an incomplete command.",
			},
			{
				Name: "kill",
				Syntax: "<ip:port | <ID client-id | TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB> | USER username | ADDR ip:port | LADDR ip:port | SKIPME <YES | " +
					"NO> | MAXAGE maxage> [<ID client-id | TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB> | USER username | ADDR ip:port | LADDR ip:port | " +
					"SKIPME <YES | NO> | MAXAGE maxage> ...]>",
				Arity: -3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Since: "2.4.0", Complexity: "O(N) for N connections",
				Summary: "Closes connections selected by address, ID, type, user or age.",
			},
			{
				Name: "no-evict", Syntax: "<ON | OFF>", Arity: 3,
				Flags:      command.Admin | command.NoScript | command.Loading | command.Stale,
				Since:      "7.0.0",
				Summary:    "In Redis, exempts this connection from client eviction.",
				Difference: "No effect: there is no client eviction.",
			},
			{
				Name: "no-touch", Syntax: "<ON | OFF>", Arity: 3,
				Flags:      command.NoScript | command.Loading | command.Stale,
				Since:      "7.2.0",
				Summary:    "In Redis, stops this connection's commands from updating key access times.",
				Difference: "No effect: accesses are not tracked.",
			},
			{
				Name: "reply", Syntax: "<ON | OFF | SKIP>", Arity: 3,
				Flags:   command.NoScript | command.Loading | command.Stale | command.NoMulti,
				Since:   "3.2.0",
				Summary: "Turns replies on or off, or skips the next reply.",
			},
			{
				Name: "pause", Syntax: "timeout [WRITE | ALL]", Arity: -3,
				Flags:   command.Admin | command.NoScript | command.Loading | command.Stale,
				Since:   "3.0.0",
				Summary: "Pauses all client commands, or only writes, for a number of milliseconds.",
				Difference: "Pauses only this node's clients. Commands that the node handles locally, including CLIENT UNPAUSE, are " +
					"not paused.",
			},
			{
				Name: "unpause", Arity: 2,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Since: "6.2.0", Complexity: "O(N) for N paused connections",
				Summary: "Ends CLIENT PAUSE early.",
			},
			{
				Name: "unblock", Syntax: "client-id [TIMEOUT | ERROR]", Arity: -3,
				Flags: command.Admin | command.NoScript | command.Loading | command.Stale,
				Since: "5.0.0", Complexity: "O(N) for N connections",
				Summary:    "Unblocks a client that is waiting in a blocking command.",
				Difference: "Works only for clients of the same node.",
			},
			{
				Name: "tracking", Syntax: "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]", Arity: -3,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "6.0.0",
				Summary: "Turns on or off the invalidation messages for client-side caching.",
				Difference: "An invalidation arrives a few milliseconds after the change, and within one second even if nodes or the " +
					"network between them fail. It may be sent when no key has changed, and then covers all keys (null). A script counts " +
					"as reading its declared keys and any others that it reads.",
			},
			{
				Name: "trackinginfo", Arity: 2,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "6.2.0",
				Summary: "Returns this connection's CLIENT TRACKING settings.",
			},
			{
				Name: "getredir", Arity: 2,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "6.0.0",
				Summary: "Returns the ID of the connection that receives this connection's invalidation messages.",
			},
			{
				Name: "caching", Syntax: "<YES | NO>", Arity: 3,
				Flags:   command.NoScript | command.Loading | command.Stale,
				Since:   "6.0.0",
				Summary: "Sets whether CLIENT TRACKING tracks the keys of the next command.",
			},
			{Name: "help", Arity: 2, Flags: command.Loading | command.Stale, Since: "5.0.0", Summary: "Describes each subcommand."},
		},
	},
	{
		Name: "wait", Syntax: "numreplicas timeout", Arity: 3,
		Flags: command.NoScript, Category: command.CategoryConnection | command.CategoryBlocking,
		Group: "generic", Since: "3.0.0",
		Summary: "Returns the number of replicas that have this connection's writes.",
		Tips:    []string{"request_policy:all_shards", "response_policy:agg_min"},
		Difference: "Never blocks, because an acknowledged write is already on a majority of replicas. Returns the number of replicas, " +
			"excluding the leader, that are guaranteed to have every write.",
	},
	{
		Name: "waitaof", Syntax: "numlocal numreplicas timeout", Arity: 4,
		Flags: command.NoScript, Category: command.CategoryConnection | command.CategoryBlocking,
		Group: "generic", Since: "7.2.0",
		Summary: "Returns the number of nodes that have this connection's writes on disk.",
		Tips:    []string{"request_policy:all_shards", "response_policy:agg_min"},
		Difference: "Never blocks. Returns the number of replicas guaranteed to have every acknowledged write on stable storage: one is " +
			"reported as local, the rest as replicas.",
	},
}

var transactionCommands = []*command.Spec{
	{
		Name: "multi", Arity: 1,
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		Group: "transactions", Since: "1.2.0",
		Summary: "Begins a transaction: commands are queued until EXEC.",
		Difference: "On the cluster port, all keys, including watched keys, must be in one slot, as in Redis Cluster. See " +
			"[Transactions](transactions.md).",
	},
	{
		Name: "exec", Arity: 1,
		Flags: command.NoScript | command.Loading | command.Stale | command.SkipSlowlog,
		Group: "transactions", Since: "1.2.0", Complexity: "Depends on the queued commands",
		Summary: "Executes the queued commands atomically.",
		Difference: "Executes nothing if the user has lost permission for any queued command. Returns UNKNOWNRESULT if the outcome is " +
			"unknown. The slow log records EXEC, not the individual commands.",
	},
	{
		Name: "discard", Arity: 1,
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		Group: "transactions", Since: "2.0.0",
		Summary: "Discards the queued commands and unwatches all keys.",
	},
	{
		Name: "watch", Syntax: "key [key ...]", Arity: -2,
		Flags:    command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		KeySpecs: command.AllKeys(1, command.KeyRO),
		Group:    "transactions", Since: "2.2.0", Complexity: "O(N) for N keys",
		Summary:    "Aborts the next EXEC if any of these keys changes first.",
		Difference: "In rare cases, EXEC returns null for a watched key that is missing and has not changed.",
	},
	{
		Name: "unwatch", Arity: 1,
		Flags: command.NoScript | command.Loading | command.Stale | command.Fast | command.AllowBusy,
		Group: "transactions", Since: "2.2.0",
		Summary: "Stops watching all keys.",
	},
}
