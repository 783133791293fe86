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
	total := make(chan int64, 1)
	c.replyAfterExec(r, func(r *command.Reply) { r.Int(<-total) })
	go func() { total <- c.server.countReceivers(q.args[1], q.spec.Channels.Sharded) }()
}
