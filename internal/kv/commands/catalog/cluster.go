package catalog

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
)

var clusterCommands = []*command.Spec{
	{
		Name: "asking", Arity: 1, Group: "cluster",
		Flags: command.Fast | command.ClusterOnly, Category: command.CategoryConnection,
		Docs: command.Docs{Since: "3.0.0", Summary: "Accepted for clients that follow ASK redirects. ringkv never sends one."},
	},
	{
		Name: "cluster", Arity: -2, Group: "cluster",
		Flags:       command.ClusterOnly,
		Docs:        command.Docs{Since: "3.0.0", Summary: "Reports the cluster topology: slots, nodes and their state."},
		Subcommands: append(clusterQueries, clusterChanges...),
	},
}

var clusterQueries = []*command.Spec{
	{
		Name: "slots", Arity: 2,
		Flags: command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Since: "3.0.0", Complexity: "O(N) for N slot ranges",
			Deprecated: command.Deprecation{Since: "7.0.0", Instead: "CLUSTER SHARDS"},
			Summary:    "Lists the slot ranges and the nodes that serve them.",
			Tips:       []string{"nondeterministic_output"},
		},
	},
	{
		Name: "shards", Arity: 2,
		Flags: command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Since: "7.0.0", Complexity: "O(N) for N slot ranges",
			Summary: "Lists the shards with their slots, and each node's role and health.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "nodes", Arity: 2,
		Flags: command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Since: "3.0.0", Complexity: "O(N) for N slot ranges",
			Summary: "Returns one line per node, with its address, role, state and slots.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "info", Arity: 2,
		Flags: command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Since: "3.0.0", Complexity: "O(N) for N slot ranges",
			Summary: "Reports whether all slots are served, and the number of nodes.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "myid", Arity: 2, Flags: command.Stale | command.ClusterOnly,
		Docs: command.Docs{Since: "3.0.0", Summary: "Returns this node's ID."},
	},
	{
		Name: "myshardid", Arity: 2,
		Flags: command.Stale | command.ClusterOnly,
		Docs:  command.Docs{Since: "7.2.0", Summary: "Returns the ID of this node's shard.", Tips: []string{"nondeterministic_output"}},
	},
	{
		Name: "keyslot", Arity: 3,
		Flags: command.Stale,
		Docs:  command.Docs{Syntax: "key", Since: "3.0.0", Complexity: "O(N) for a key of N bytes", Summary: "Computes a key's hash slot."},
	},
	{
		Name: "countkeysinslot", Arity: 3,
		Flags: command.ReadOnly | command.ClusterOnly, Scope: command.Slot,
		Run: keys.CountKeysInSlot,
		Docs: command.Docs{
			Syntax: "slot",
			Since:  "3.0.0", Complexity: "O(N) for N keys in the partition",
			Summary: "Counts the keys in a slot.",
		},
	},
	{
		Name: "getkeysinslot", Arity: 4,
		Flags: command.ReadOnly | command.ClusterOnly, Scope: command.Slot,
		Run: keys.GetKeysInSlot,
		Docs: command.Docs{
			Syntax: "slot count",
			Since:  "3.0.0", Complexity: "O(N) for N keys in the partition",
			Summary: "Returns up to count key names from a slot.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "replicas", Arity: 3,
		Flags: command.Admin | command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Syntax: "node-id",
			Since:  "5.0.0", Complexity: "O(N) for N nodes",
			Summary: "Lists a node's replicas.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "slaves", Arity: 3,
		Flags: command.Admin | command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Syntax: "node-id",
			Since:  "3.0.0", Complexity: "O(N) for N nodes", Deprecated: command.Deprecation{Since: "5.0.0", Instead: "CLUSTER REPLICAS"},
			Summary: "Deprecated alias of CLUSTER REPLICAS.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "links", Arity: 2,
		Flags: command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Since: "7.0.0", Complexity: "O(N) for N nodes",
			Summary: "Lists this node's peer connections with their age and unsent bytes.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "count-failure-reports", Arity: 3,
		Flags: command.Admin | command.Stale | command.ClusterOnly,
		Docs: command.Docs{
			Syntax: "node-id",
			Since:  "3.0.0", Complexity: "O(N) for N nodes",
			Summary: "Counts the nodes that report a given node as failed.",
			Tips:    []string{"nondeterministic_output"},
		},
	},
	{
		Name: "saveconfig", Arity: 2,
		Flags: command.Admin | command.Stale | command.NoAsyncLoading | command.ClusterOnly,
		Docs:  command.Docs{Since: "3.0.0", Summary: "Returns OK: the node saves each change of the cluster by itself."},
	},
	{
		Name: "help", Arity: 2,
		Flags: command.Loading | command.Stale | command.ClusterOnly,
		Docs:  command.Docs{Since: "5.0.0", Summary: "Describes each subcommand."},
	},
}

// clusterChanges lists the subcommands that are rejected because the coordinator manages membership and slot
// assignment.
var clusterChanges = []*command.Spec{
	clusterChange("addslots", "slot [slot ...]", -3, "3.0.0", "Assigns hash slots to the node."),
	clusterChange("addslotsrange", "start-slot end-slot [start-slot end-slot ...]", -4, "7.0.0", "Assigns hash slot ranges to the node."),
	clusterChange("bumpepoch", "", 2, "3.0.0", "Increments the configuration epoch."),
	clusterChange("delslots", "slot [slot ...]", -3, "3.0.0", "Unassigns hash slots from the node."),
	clusterChange("delslotsrange", "start-slot end-slot [start-slot end-slot ...]", -4, "7.0.0", "Unassigns hash slot ranges "+
		"from the node."),
	clusterChange("failover", "[FORCE | TAKEOVER]", -2, "3.0.0", "Promotes a replica to replace its master."),
	clusterChange("flushslots", "", 2, "3.0.0", "Unassigns all of the node's hash slots."),
	clusterChange("forget", "node-id", 3, "3.0.0", "Removes a node from the cluster."),
	clusterChange("meet", "ip port [cluster-bus-port]", -4, "3.0.0", "Adds a node to the cluster."),
	clusterChange("replicate", "node-id", 3, "3.0.0", "Makes the node a replica of a master."),
	clusterChange("reset", "[HARD | SOFT]", -2, "3.0.0", "Resets the node's cluster membership."),
	clusterChange("set-config-epoch", "config-epoch", 3, "3.0.0", "Sets the configuration epoch of a new node."),
	clusterChange("setslot", "slot <IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE>", -4, "3.0.0",
		"Moves a hash slot to another node."),
}

func clusterChange(name, syntax string, arity int, since, summary string) *command.Spec {
	return &command.Spec{
		Name: name, Arity: arity,
		Flags: command.Admin | command.Stale | command.NoAsyncLoading | command.ClusterOnly,
		Docs: command.Docs{
			Syntax:     syntax,
			Since:      since,
			Summary:    summary,
			Difference: "Always fails: the coordinator manages nodes, slots and replicas.",
		},
	}
}
