package command

import (
	"io"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// The parts of a call, and the calls of many clients, get their replies from other nodes at the same time. A long reply is therefore
// charged before it is read. If it does not fit, a read is deferred. A write cannot be, so its reply is filtered as a stream.

// ReplyReader returns the function that reads the call's reply of the given size from another node, for Receive. The function must be
// called exactly once, and may outlive the call. It is nil if the reply is not charged in advance. If fits is false, the reply must be
// skipped and the call deferred.
func (c *Call) ReplyReader(size int) (read func(io.Reader) ([]byte, error), fits bool) {
	a := c.Out.allowance
	if a == nil || !a.repeatable && c.overdraws() {
		return nil, true
	}
	var arriving budget.Account
	arriving.Init(a.account.Budget(), budget.Replies)
	cost := int64(size)*int64(a.copies) - a.account.credit.Load()
	if a.repeatable {
		if cost > 0 && !arriving.TryReserve(cost) {
			return nil, false
		}
		return func(r io.Reader) ([]byte, error) {
			defer arriving.HandOver()
			return appendFrom(nil, r, size)
		}, true
	}
	var filter replyFilter
	if cost > 0 && !arriving.TryOverdraw(cost) {
		if filter = c.newReplyFilter(); !filter.exhausted {
			arriving.Force(int64(size)) // it keeps the replies to writes
		}
	}
	return func(r io.Reader) ([]byte, error) {
		defer arriving.Close()
		return filter.read(r, size)
	}, true
}
