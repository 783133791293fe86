package resp

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// PubSub exchanges messages with the clients of other nodes. In production it is the node.
type PubSub interface {
	// SetSubscribers makes s receive the messages published on other nodes.
	SetSubscribers(s command.Subscribers)
	// Publish sends a message to the subscribers on all other nodes and calls done, on any goroutine, with the number
	// of receivers. If there are no other nodes, it returns false and does not call done.
	Publish(m command.Message, done func(clients int)) bool
	// QuerySubscribers sends a PUBSUB query to the other nodes and waits for their replies.
	QuerySubscribers(query [][]byte) (answers [][]byte)
}

// whileSubscribed lists the commands that a subscribed RESP2 client may send. It could not distinguish the replies to
// other commands from messages.
var whileSubscribed = map[string]bool{
	"subscribe": true, "unsubscribe": true, "psubscribe": true, "punsubscribe": true, "ssubscribe": true, "sunsubscribe": true,
	"ping": true, "quit": true, "reset": true, "post": true, "host:": true,
}

// pubSubMustWait reports whether a pub/sub command must wait for the current group. A subscriber must see the writes
// that preceded a message, and subscriptions must start and end between two replies.
func (c *conn) pubSubMustWait(spec *command.Spec) bool {
	return len(c.group.remote) > 0 || spec.Flags&command.Fast == 0 && c.group.size > 0
}

// subscribe returns the handler for SUBSCRIBE, PSUBSCRIBE or SSUBSCRIBE.
func subscribe(kind subscriptionKind) handler {
	return func(c *conn, args [][]byte, r *command.Reply) {
		if kind == kindShard && c.redirectChannels(args[1:], r) {
			return
		}
		if !c.server.subscriptions.subscribe(c, kind, args[1:], c.subscriptionNotifier(kind, subscribeWords[kind], r)) {
			r.Error("ERR this node has reached its memory limit for subscriptions: use fewer channels, or use patterns")
		}
	}
}

// unsubscribe returns the handler for UNSUBSCRIBE, PUNSUBSCRIBE or SUNSUBSCRIBE.
func unsubscribe(kind subscriptionKind) handler {
	return func(c *conn, args [][]byte, r *command.Reply) {
		names := args[1:]
		if len(names) == 0 {
			names = nil
		}
		c.server.subscriptions.unsubscribe(c, kind, names, c.subscriptionNotifier(kind, unsubscribeWords[kind], r))
	}
}

// endShardSubscriptions tells a cluster client to subscribe elsewhere if this node is stopping for good, and reports whether it did.
// Redis does so when a slot moves. Here the subscriptions work until the node stops, and a client that ignores the notification, such as
// go-redis, would miss all messages from then until its connection closes.
func (c *conn) endShardSubscriptions() bool {
	s := c.server
	if !c.port.cluster || c.closing || c.counts[kindShard].Load() == 0 || !s.options.Cluster.Topology().IsLeaving ||
		shardUnsubscribe.lastKnown(s) != shardUnsubscribe.usual {
		return false
	}
	s.subscriptions.unsubscribe(c, kindShard, nil, c.subscriptionNotifier(kindShard, unsubscribeWords[kindShard], nil))
	return true
}

// subscriptionNotifier returns a function that confirms the start or end of a subscription. The confirmation is queued
// as a push message rather than a reply, so that it is ordered correctly relative to published messages. Inside EXEC it
// is part of the reply. r is nil if the client has not asked for the change.
func (c *conn) subscriptionNotifier(kind subscriptionKind, word string, r *command.Reply) func(name []byte) {
	inReply := r != nil && c.isInExec(r)
	c.group.sealed, c.group.flushPushes, c.group.changesSubscriptions = true, true, true
	return func(name []byte) {
		m := command.Reply{Buf: []byte(">3\r\n"), Proto: c.proto}
		m.BulkString(word)
		if name == nil {
			m.Null()
		} else {
			m.Bulk(name)
		}
		m.Int(c.reportedCount(kind))
		if !inReply {
			c.push(m.Buf)
			return
		}
		if c.proto < 3 {
			m.Buf[0] = '*'
		}
		r.Buf = append(r.Buf, m.Buf...)
	}
}

// isInExec reports whether r becomes part of an EXEC reply.
func (c *conn) isInExec(r *command.Reply) bool {
	own := c.calls[c.group.size-1]
	return r != &own.Out || own.Spec == execSpec
}

// redirectChannels replies with MOVED or CROSSSLOT, and returns true, if a cluster client names shard channels that
// this node cannot serve.
func (c *conn) redirectChannels(channels [][]byte, r *command.Reply) bool {
	if !c.port.cluster {
		return false
	}
	slot := ring.Slot(channels[0])
	if slices.ContainsFunc(channels, func(channel []byte) bool { return ring.Slot(channel) != slot }) {
		r.Error(command.ErrCrossSlot)
		return true
	}
	message := ""
	if !c.readAny {
		message = c.server.options.Cluster.Moved(slot, c.port.audience)
	}
	if message != "" {
		r.Error(message)
	}
	return message != ""
}

// publish returns the handler for PUBLISH or SPUBLISH.
func publish(sharded bool) handler {
	return func(c *conn, args [][]byte, r *command.Reply) {
		if sharded && c.redirectChannels(args[1:2], r) {
			return
		}
		m := command.Message{Channel: args[1], Text: args[2], Sharded: sharded}
		if c.group.published = true; c.isSubscribed() { // its own message precedes later replies
			c.group.sealed, c.group.flushPushes = true, true
		}
		clients := c.server.subscriptions.Deliver(m)
		others := c.server.options.PubSub
		switch {
		case others == nil:
			r.Int(int64(clients))
		case c.isInExec(r):
			all := make(chan int, 1)
			if others.Publish(m, func(n int) { all <- clients + n }) {
				c.replyAfterExec(r, func(r *command.Reply) { r.Int(int64(<-all)) })
			} else {
				r.Int(int64(clients))
			}
		default:
			own := c.calls[c.group.size-1]
			own.OnComplete = c.onCallComplete
			c.inFlight.Add(1)
			c.replyDeferred = others.Publish(m, func(n int) {
				r.Int(int64(clients + n))
				own.Finish()
			})
			if !c.replyDeferred {
				own.OnComplete = nil
				c.inFlight.Add(-1)
				r.Int(int64(clients))
			}
		}
	}
}

func isPublish(spec *command.Spec) bool { return spec.Name == "publish" || spec.Name == "spublish" }

// pubsub answers a PUBSUB query for all nodes. Cluster clients query each node themselves, so they get only this node's
// result.
func pubsub(c *conn, args [][]byte, r *command.Reply) {
	s, query := c.server, args[1:]
	own := s.subscriptions.Query(query)
	if !c.port.cluster && s.options.PubSub != nil {
		answer := func(r *command.Reply) {
			c.mergePubSubReplies(query, append(s.options.PubSub.QuerySubscribers(query), own), r)
		}
		if !c.replyAsync(r, answer) {
			c.replyAfterExec(r, answer)
		}
		return
	}
	c.mergePubSubReplies(query, [][]byte{own}, r)
}

// Query implements command.Subscribers. The result is an array of names or of subscriber counts. It is empty if this
// version does not support the query.
func (s *subscriptions) Query(query [][]byte) []byte {
	r := command.Reply{Proto: 2}
	kind := kindChannel
	word := strings.ToLower(string(query[0]))
	if short, sharded := strings.CutPrefix(word, "shard"); sharded {
		kind, word = kindShard, short
	}
	var pattern []byte
	switch word {
	case "numsub":
		r.Array(len(query) - 1)
		for _, name := range query[1:] {
			r.Int(int64(s.subscriberCount(kind, name)))
		}
		return r.Buf
	case "receivers":
		r.Array(len(query) - 1)
		for _, name := range query[1:] {
			r.Int(int64(s.receivers(kind, name)))
		}
		return r.Buf
	case "numpat":
		kind = kindPattern
	case "channels":
		if len(query) > 1 {
			pattern = query[1]
		}
	default:
		return nil
	}
	names := s.names(kind, pattern)
	r.Array(len(names))
	for _, name := range names {
		r.Bulk(name)
	}
	return r.Buf
}

// mergePubSubReplies combines the nodes' results into one reply.
func (c *conn) mergePubSubReplies(query, answers [][]byte, r *command.Reply) {
	if word := strings.ToLower(string(query[0])); strings.HasSuffix(word, "numsub") {
		clients := sumCounts(answers, len(query)-1)
		r.Array(2 * len(clients))
		for i, n := range clients {
			r.Bulk(query[1+i])
			r.Int(n)
		}
		return
	}
	names := map[string]struct{}{}
	for _, answer := range answers {
		elements, _ := command.Elements(answer)
		for _, e := range elements {
			names[string(command.BulkText(e))] = struct{}{}
		}
	}
	if is(query[0], "NUMPAT") {
		r.Int(int64(len(names)))
		return
	}
	maps.DeleteFunc(names, func(name string, _ struct{}) bool { return c.hidesChannel(name) })
	r.Array(len(names))
	for _, name := range slices.Sorted(maps.Keys(names)) {
		r.BulkString(name)
	}
}
