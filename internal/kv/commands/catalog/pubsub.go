package catalog

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// subscribeFlags holds the flags of commands that change a connection's subscriptions.
const subscribeFlags = command.PubSub | command.NoScript | command.Loading | command.Stale

var (
	channels                  = command.Channels{First: 1, Last: -1}
	patterns                  = command.Channels{First: 1, Last: -1, Patterns: true}
	shardChannels             = command.Channels{First: 1, Last: -1, Sharded: true}
	unsubscribedShardChannels = command.Channels{First: 1, Last: -1, Sharded: true, Unsubscribe: true}
)

const (
	notStoredNote = "Messages are not stored, as in Redis: clients that are disconnected or not yet subscribed miss them."
	anyNodeNote   = "Every node delivers all messages to its clients, so a subscription survives a change of the slot's leader with no " +
		"notification and no missed messages. A node that is removed sends sunsubscribe when it stops."
	allNodesNote = "Covers all nodes. On the cluster port it covers only the connected node, because cluster clients query every node and " +
		"combine the results."
	pubsubFlags = command.PubSub | command.Loading | command.Stale
)

var pubsubCommands = []*command.Spec{
	{
		Name: "subscribe", Arity: -2, Group: "pubsub",
		Flags: subscribeFlags, Channels: channels,
		Docs: command.Docs{
			Syntax: "channel [channel ...]",
			Since:  "2.0.0", Complexity: "O(N) for N channels",
			Summary:    "Subscribes to channels, to receive messages published on any node.",
			Difference: notStoredNote,
		},
	},
	{
		Name: "unsubscribe", Arity: -1, Group: "pubsub",
		Flags: subscribeFlags,
		Docs: command.Docs{
			Syntax: "[channel [channel ...]]",
			Since:  "2.0.0", Complexity: "O(N) for N channels",
			Summary: "Unsubscribes from the given channels, or from all channels.",
		},
	},
	{
		Name: "psubscribe", Arity: -2, Group: "pubsub",
		Flags: subscribeFlags, Channels: patterns,
		Docs: command.Docs{
			Syntax: "pattern [pattern ...]",
			Since:  "2.0.0", Complexity: "O(N) for N patterns",
			Summary: "Subscribes to every channel that matches a pattern.",
		},
	},
	{
		Name: "punsubscribe", Arity: -1, Group: "pubsub",
		Flags: subscribeFlags,
		Docs: command.Docs{
			Syntax: "[pattern [pattern ...]]",
			Since:  "2.0.0", Complexity: "O(N) for N patterns",
			Summary: "Unsubscribes from the given patterns, or from all patterns.",
		},
	},
	{
		Name: "ssubscribe", Arity: -2, Group: "pubsub",
		Flags: subscribeFlags, Channels: shardChannels,
		Docs: command.Docs{
			Syntax: "shardchannel [shardchannel ...]",
			Since:  "7.0.0", Complexity: "O(N) for N channels",
			Summary:    "Subscribes to shard channels, to receive messages sent with SPUBLISH.",
			Difference: anyNodeNote,
		},
	},
	{
		Name: "sunsubscribe", Arity: -1, Group: "pubsub",
		Flags: subscribeFlags, Channels: unsubscribedShardChannels,
		Docs: command.Docs{
			Syntax: "[shardchannel [shardchannel ...]]",
			Since:  "7.0.0", Complexity: "O(N) for N channels",
			Summary: "Unsubscribes from the given shard channels, or from all shard channels.",
		},
	},
	{
		Name: "publish", Arity: 3, Group: "pubsub",
		Flags: pubsubFlags | command.Fast, Channels: command.Channels{First: 1, Last: 1},
		Docs: command.Docs{
			Syntax: "channel message",
			Since:  "2.0.0", Complexity: "O(N+M) for N subscribers and M patterns",
			Summary:    "Publishes a message to a channel. Returns the number of clients that received it, across all nodes.",
			Difference: "The count omits the clients of any node that does not respond within one second.",
		},
	},
	{
		Name: "spublish", Arity: 3, Group: "pubsub",
		Flags: pubsubFlags | command.Fast, Channels: command.Channels{First: 1, Last: 1, Sharded: true},
		Docs: command.Docs{
			Syntax: "shardchannel message",
			Since:  "7.0.0", Complexity: "O(N) for N subscribers",
			Summary: "Publishes a message to the subscribers of a shard channel.",
		},
	},
	{
		Name: "pubsub", Arity: -2, Group: "pubsub",
		Docs: command.Docs{Since: "2.8.0", Summary: "Inspects pub/sub subscriptions."},
		Subcommands: []*command.Spec{
			{
				Name: "channels", Arity: -2, Flags: pubsubFlags,
				Docs: command.Docs{
					Syntax: "[pattern]",
					Since:  "2.8.0", Complexity: "O(N) for N channels",
					Summary:    "Lists the channels that have subscribers.",
					Difference: allNodesNote,
				},
			},
			{
				Name: "numpat", Arity: 2, Flags: pubsubFlags,
				Docs: command.Docs{
					Since: "2.8.0", Complexity: "O(N) for N patterns",
					Summary:    "Counts the distinct patterns that have subscribers.",
					Difference: allNodesNote,
				},
			},
			{
				Name: "numsub", Arity: -2, Flags: pubsubFlags,
				Docs: command.Docs{
					Syntax: "[channel [channel ...]]",
					Since:  "2.8.0", Complexity: "O(N) for N channels",
					Summary:    "Counts the subscribers of each given channel.",
					Difference: allNodesNote,
				},
			},
			{
				Name: "shardchannels", Arity: -2, Flags: pubsubFlags,
				Docs: command.Docs{
					Syntax: "[pattern]",
					Since:  "7.0.0", Complexity: "O(N) for N channels",
					Summary:    "Lists the shard channels that have subscribers.",
					Difference: allNodesNote,
				},
			},
			{
				Name: "shardnumsub", Arity: -2, Flags: pubsubFlags,
				Docs: command.Docs{
					Syntax: "[shardchannel [shardchannel ...]]",
					Since:  "7.0.0", Complexity: "O(N) for N channels",
					Summary:    "Counts the subscribers of each given shard channel.",
					Difference: allNodesNote,
				},
			},
			{
				Name: "help", Arity: 2, Flags: command.Loading | command.Stale,
				Docs: command.Docs{Since: "6.2.0", Summary: "Describes each subcommand."},
			},
		},
	},
}
