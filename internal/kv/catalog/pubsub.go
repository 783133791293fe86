package catalog

import "github.com/ringkv/ringkv/internal/kv/command"

// subscribeFlags holds the flags of commands that change a connection's subscriptions.
const subscribeFlags = command.PubSub | command.NoScript | command.Loading | command.Stale

var (
	channels      = command.Channels{First: 1, Last: -1}
	patterns      = command.Channels{First: 1, Last: -1, Patterns: true}
	shardChannels = command.Channels{First: 1, Last: -1, Sharded: true}
	noMoreOfShard = command.Channels{First: 1, Last: -1, Sharded: true, Unsubscribe: true}
)

const (
	notKept  = "Messages are not stored, as in Redis: clients that are disconnected or not yet subscribed miss them."
	wherever = "Every node delivers all messages to its clients, so a subscription survives a change of the slot's leader with no " +
		"notification and no missed messages."
	ofAllNodes = "Covers all nodes. On the cluster port it covers only the connected node, because cluster clients query every node and " +
		"combine the results."
	aboutPubSub = command.PubSub | command.Loading | command.Stale
)

var pubsubCommands = []*command.Spec{
	{
		Name: "subscribe", Syntax: "channel [channel ...]", Arity: -2,
		Flags: subscribeFlags, Channels: channels,
		Group: "pubsub", Since: "2.0.0", Complexity: "O(N) for N channels",
		Summary:    "Subscribes to channels, to receive messages published on any node.",
		Difference: notKept,
	},
	{
		Name: "unsubscribe", Syntax: "[channel [channel ...]]", Arity: -1,
		Flags: subscribeFlags,
		Group: "pubsub", Since: "2.0.0", Complexity: "O(N) for N channels",
		Summary: "Unsubscribes from the given channels, or from all channels.",
	},
	{
		Name: "psubscribe", Syntax: "pattern [pattern ...]", Arity: -2,
		Flags: subscribeFlags, Channels: patterns,
		Group: "pubsub", Since: "2.0.0", Complexity: "O(N) for N patterns",
		Summary: "Subscribes to every channel that matches a pattern.",
	},
	{
		Name: "punsubscribe", Syntax: "[pattern [pattern ...]]", Arity: -1,
		Flags: subscribeFlags,
		Group: "pubsub", Since: "2.0.0", Complexity: "O(N) for N patterns",
		Summary: "Unsubscribes from the given patterns, or from all patterns.",
	},
	{
		Name: "ssubscribe", Syntax: "shardchannel [shardchannel ...]", Arity: -2,
		Flags: subscribeFlags, Channels: shardChannels,
		Group: "pubsub", Since: "7.0.0", Complexity: "O(N) for N channels",
		Summary:    "Subscribes to shard channels, to receive messages sent with SPUBLISH.",
		Difference: wherever,
	},
	{
		Name: "sunsubscribe", Syntax: "[shardchannel [shardchannel ...]]", Arity: -1,
		Flags: subscribeFlags, Channels: noMoreOfShard,
		Group: "pubsub", Since: "7.0.0", Complexity: "O(N) for N channels",
		Summary: "Unsubscribes from the given shard channels, or from all shard channels.",
	},
	{
		Name: "publish", Syntax: "channel message", Arity: 3,
		Flags: aboutPubSub | command.Fast, Channels: command.Channels{First: 1, Last: 1},
		Group: "pubsub", Since: "2.0.0", Complexity: "O(N+M) for N subscribers and M patterns",
		Summary:    "Publishes a message to a channel. Returns the number of clients that received it, across all nodes.",
		Difference: "The count omits the clients of any node that does not respond within one second.",
	},
	{
		Name: "spublish", Syntax: "shardchannel message", Arity: 3,
		Flags: aboutPubSub | command.Fast, Channels: command.Channels{First: 1, Last: 1, Sharded: true},
		Group: "pubsub", Since: "7.0.0", Complexity: "O(N) for N subscribers",
		Summary: "Publishes a message to the subscribers of a shard channel.",
	},
	{
		Name: "pubsub", Arity: -2,
		Group: "pubsub", Since: "2.8.0",
		Summary: "Inspects pub/sub subscriptions.",
		Subcommands: []*command.Spec{
			{
				Name: "channels", Syntax: "[pattern]", Arity: -2, Flags: aboutPubSub,
				Since: "2.8.0", Complexity: "O(N) for N channels",
				Summary: "Lists the channels that have subscribers.", Difference: ofAllNodes,
			},
			{
				Name: "numpat", Arity: 2, Flags: aboutPubSub,
				Since: "2.8.0", Complexity: "O(N) for N patterns",
				Summary: "Counts the distinct patterns that have subscribers.", Difference: ofAllNodes,
			},
			{
				Name: "numsub", Syntax: "[channel [channel ...]]", Arity: -2, Flags: aboutPubSub,
				Since: "2.8.0", Complexity: "O(N) for N channels",
				Summary: "Counts the subscribers of each given channel.", Difference: ofAllNodes,
			},
			{
				Name: "shardchannels", Syntax: "[pattern]", Arity: -2, Flags: aboutPubSub,
				Since: "7.0.0", Complexity: "O(N) for N channels",
				Summary: "Lists the shard channels that have subscribers.", Difference: ofAllNodes,
			},
			{
				Name: "shardnumsub", Syntax: "[shardchannel [shardchannel ...]]", Arity: -2, Flags: aboutPubSub,
				Since: "7.0.0", Complexity: "O(N) for N channels",
				Summary: "Counts the subscribers of each given shard channel.", Difference: ofAllNodes,
			},
			{Name: "help", Arity: 2, Flags: command.Loading | command.Stale, Since: "6.2.0", Summary: "Describes each subcommand."},
		},
	},
}
