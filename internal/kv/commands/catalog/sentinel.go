package catalog

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Unlike in Sentinel, these commands are not in @admin, because applications send them to a port that also serves data.
const sentinelFlags = command.Stale | command.NoScript

var sentinelCommands = []*command.Spec{
	{
		Name: "sentinel", Arity: -2, Format: formats.ConnectionCommands, Group: "server",
		Docs: command.Docs{Since: "2.8.4", Summary: "Tells Sentinel clients which nodes to connect to."},
		Subcommands: []*command.Spec{
			{
				Name: "get-master-addr-by-name", Arity: 3, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "master-name", Since: "2.8.4",
					Summary:    "Returns the host and port of the node to use as the master.",
					Difference: "Every name refers to this cluster.",
				},
			},
			{
				Name: "master", Arity: 3, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "master-name", Since: "2.8.4",
					Summary: "Describes the node to use as the master.",
				},
			},
			{
				Name: "masters", Arity: 2, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Since:      "2.8.4",
					Summary:    "Describes the master once for each known name.",
					Difference: "Lists the names in --sentinel-masters, and those that clients have asked this node for.",
				},
			},
			{
				Name: "replicas", Arity: 3, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "master-name", Since: "5.0.0",
					Summary:    "Lists the nodes other than the master, and flags those that are down.",
					Difference: "They accept writes, and INFO reports them as masters. ROLE reports them as replicas to this host for 10 seconds.",
				},
			},
			{
				Name: "slaves", Arity: 3, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "master-name", Since: "2.8.0",
					Summary: "Same as SENTINEL REPLICAS.",
				},
			},
			{
				Name: "sentinels", Arity: 3, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "master-name", Since: "2.8.4",
					Summary: "Lists the other nodes, and flags those that are down.",
				},
			},
			{
				Name: "ckquorum", Arity: 3, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Syntax: "master-name", Since: "2.8.4",
					Summary: "Checks that this node can name a master.",
				},
			},
			{
				Name: "myid", Arity: 2, Format: formats.ConnectionCommands,
				Flags: sentinelFlags, Category: command.CategoryConnection,
				Docs: command.Docs{
					Since:   "6.2.0",
					Summary: "Returns this node's ID.",
				},
			},
			{
				Name: "help", Arity: 2, Format: formats.ConnectionCommands,
				Flags: command.Loading | command.Stale,
				Docs:  command.Docs{Since: "6.2.0", Summary: "Describes each subcommand."},
			},
		},
	},
}
