package resp

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// EXEC runs the keyed commands first and PUBLISH afterwards. A script's messages would overtake a PUBLISH queued before
// it, so such a PUBLISH is converted into a script with the same keys. At its original position in the queue it only
// counts subscribers.

// publishBefore moves the messages of the queued PUBLISH commands ahead of a script that is about to be queued.
func (c *conn) publishBefore(spec *command.Spec, args [][]byte) {
	t := c.multi
	if len(t.unsent) == 0 || !scripts.MayPublish(spec, args, true) {
		return
	}
	for _, i := range t.unsent {
		q := &t.queue[i]
		run, runArgs, ok := scripts.PublishInPartitionOf(spec, args, q.args)
		if !ok {
			return
		}
		q.sent, t.hidden = true, append(t.hidden, t.keyed.Len())
		t.keyed.Add(run, runArgs, t.proto)
	}
	t.unsent = nil
}

// withoutHidden removes the replies of the scripts that publishBefore added.
func (t *transaction) withoutHidden(replies [][]byte) [][]byte {
	for _, i := range slices.Backward(t.hidden) {
		replies = slices.Delete(replies, i, i+1)
	}
	return replies
}

// countReceivers replies to a PUBLISH that a script has sent, with the number of subscribers to its channel.
func (c *conn) countReceivers(q queuedCommand, r *command.Reply) {
	s, query := c.server, [][]byte{[]byte("receivers"), q.args[1]}
	if q.spec.Channels.Sharded {
		query[0] = []byte("shardreceivers")
	}
	total := make(chan int, 1)
	c.replyAfterExec(r, func(r *command.Reply) { r.Int(int64(<-total)) })
	go func() {
		answers, sum := [][]byte{s.subscriptions.Query(query)}, 0
		if s.options.PubSub != nil {
			answers = append(answers, s.options.PubSub.QuerySubscribers(query)...)
		}
		for _, answer := range answers {
			if counts, _ := command.Integers(answer); len(counts) == 1 {
				sum += int(counts[0])
			}
		}
		total <- sum
	}()
}

// receivers returns how many subscriptions of this node match a channel.
func (s *subscriptions) receivers(kind subscriptionKind, channel []byte) int {
	n := s.subscriberCount(kind, channel)
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, t := range s.topics[kindPattern] {
		if kind == kindChannel && command.GlobMatchWithin(t.name, channel, maxPatternSteps) {
			n += len(t.clients)
		}
	}
	return n
}
