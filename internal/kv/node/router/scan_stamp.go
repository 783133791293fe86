package router

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// stampReply stamps the cursor with which the reply to a scan starts; see command.StampCursor. If isStale is set, partitions
// have merged during the call, so the scan must not end. An error reply is returned unchanged.
func stampReply(reply []byte, merges int, isStale bool) []byte {
	count, elements, ok := command.ReplyHeader(reply, '*')
	length, text, isBulk := command.ReplyHeader(elements, '$')
	if !ok || !isBulk || length < 0 || int64(len(text)) < length+2 {
		return reply
	}
	cursor, _ := command.ParseCursor(text[:length])
	if isStale {
		cursor = 1 // the stamp makes the next call start over
	}
	var out command.Reply
	out.Array(int(count))
	out.Bulk(strconv.AppendUint(nil, command.StampCursor(cursor, merges), 10))
	return append(out.Buf, text[length+2:]...)
}

// wrapScansInTransaction returns the call to start in place of a transaction, so that its SCANs use the same cursors as
// those outside transactions.
func (r *Router) wrapScansInTransaction(v *View, c *command.Call) *command.Call {
	watched, commands, ok := c.Commands()
	if !ok || !slices.ContainsFunc(commands, func(each *command.Call) bool { return each.Spec == scanSpec }) {
		return c
	}
	merges := v.SlotMap.Merges()
	var t command.Transaction
	for _, each := range commands {
		if each.Spec == scanSpec {
			each.Args[1] = command.UnstampCursor(each.Args[1], merges)
		}
		t.Add(each.Spec, each.Args, each.Out.Proto)
	}
	args := slices.Clone(c.Args)
	_, unstamped := t.Command(watched)
	args[1] = unstamped[1]
	attempt := c.NewPart(args)
	attempt.Client, attempt.Sequential = c.Client, c.Sequential
	attempt.OnComplete = func(attempt *command.Call) {
		now, reply := r.view.Load().SlotMap.Merges(), attempt.Out.Buf
		if replies, ok := command.Elements(reply); ok && len(replies) == len(commands) && now > 0 {
			for i, each := range commands {
				if each.Spec == scanSpec {
					replies[i] = stampReply(replies[i], merges, now != merges)
				}
			}
			reply = c.JoinReplies(replies).Buf
		}
		c.ReadAt = attempt.ReadAt
		c.Out.Take(reply)
		c.Finish()
	}
	return attempt
}
