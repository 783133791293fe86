package resp

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// The reads of a group may hold up to groupReplyBytes of replies in total. A read whose reply exceeds that limit or the
// node's budget is deferred (see command.Allowance). When its reply is due, the connection frees the replies it has
// sent, reserves the memory, and resubmits the read. Later reads are repeated too, so that they still take effect in
// order. A client that does not read therefore stalls its own pipeline, unless it keeps sending; see read_ahead.go.

const (
	groupReplyBytes = 4 << 20
	// minForwardedBytes is the smallest reply allowance of a read that is forwarded to another node.
	minForwardedBytes = 16 << 10
	// replySlack is reserved in addition to a reply's measured size, since the reply may have grown.
	replySlack = 1 << 10
	// These bound the backoff of a read that is deferred although its memory was reserved. Such a read is waiting for
	// its leader's budget.
	minRepeatPause, maxRepeatPause = 10 * time.Millisecond, 500 * time.Millisecond
)

// backpressure accounts for the memory of a connection's replies.
type backpressure struct {
	account command.Account
	kept    int64 // bytes of reply buffers retained for the next group

	stale      []staleRead // reads of the group that must be repeated, in order
	summarized int         // number of calls whose sent replies were freed
	batch      int         // number of leading stale reads being reserved for; 0 if none
	reserveErr error       // result of the reservation; set before the connection is resumed

	since    time.Time     // when the first stale read was first deferred
	pause    time.Duration // backoff before its next attempt
	first    *command.Call // the read that since and pause refer to
	reserved int64         // bytes last reserved for that read
}

// staleRead is a read whose reply was dropped.
type staleRead struct {
	call *command.Call
	need int64
}

// isRepeatable reports whether it is safe to execute call twice.
func isRepeatable(call *command.Call) bool {
	return call.Spec.Flags&(command.Write|command.MayWrite) == 0 || call.Spec.IsLoggedRead()
}

// chargeReplies charges the replies of the group's calls to the connection. A read that is followed by a write cannot
// be deferred.
func (c *conn) chargeReplies() {
	calls, p := c.group.remote, &c.backpressure
	p.limitTo(len(calls))
	repeatable := c.blocking.Load() == nil // repeating XREAD BLOCK would advance its $; the node repeats its reads instead
	for i := len(calls) - 1; i >= 0; i-- {
		repeatable = repeatable && isRepeatable(calls[i])
		calls[i].Charge(&p.account, repeatable)
	}
}

// isReplyBudgetFull reports whether a group of writes must end because its replies, which cannot be deferred, might
// exceed the budget. Value sizes are not known in advance, so it assumes valueBytes for each.
func (c *conn) isReplyBudgetFull() bool {
	const leastValues, valueBytes = 4, 2 << 20
	values := c.group.values
	return values >= leastValues && int64(values)*valueBytes >= c.server.options.Budget.Available()
}

// writesThatReturnValues returns, by spec ID, which writes may reply with stored values.
func writesThatReturnValues() []bool {
	names := strings.Fields(`getex getdel getset hgetex hgetdel lpop rpop lmpop lmove rpoplpush spop zpopmin zpopmax zmpop
		xreadgroup xclaim xautoclaim ringkv.run`)
	returns := make([]bool, catalog.Commands.NumSpecs())
	for id := range returns {
		spec := catalog.Commands.ByID(id)
		returns[id] = spec.IsLoggedRead() || slices.Contains(names, spec.FullName)
	}
	return returns
}

// limitTo sets how much memory the next n calls may use beyond their reservation.
func (b *backpressure) limitTo(n int) {
	if a := &b.account; n == 1 {
		a.Window, a.ForwardLimit = budget.Unlimited, 0
	} else {
		a.Window, a.ForwardLimit = a.Reserved()+groupReplyBytes, max(minForwardedBytes, groupReplyBytes/int64(n))
	}
}

// isStale reports whether a completed call must be repeated.
func (b *backpressure) isStale(call *command.Call) bool {
	if len(b.stale) > 0 && b.stale[0].call == call {
		return true
	}
	_, _, deferred := call.Deferred()
	return deferred
}

// repeatStale advances the retry of a stale call whose reply is due. It returns needNothing when the caller should
// examine the call again.
func (c *conn) repeatStale(call *command.Call) need {
	p := &c.backpressure
	if c.inFlight.Load() > 0 {
		return c.flushThen(needCalls)
	}
	if p.batch == 0 {
		p.dropSent(c.calls[:c.group.collected])
		p.markStaleFrom(call, c.group.remote)
		p.account.Reset()
		if len(p.stale) == 0 || p.stale[0].call != call {
			return needNothing // the call has failed
		}
		c.reserveForStale()
		return c.flushThen(needCalls)
	}
	batch := p.stale[:p.batch]
	p.batch = 0
	if errors.Is(p.reserveErr, budget.ErrClosed) {
		return needClose
	}
	if p.reserveErr != nil {
		p.failFirstStale("OOM " + p.reserveErr.Error())
		return needNothing
	}
	p.stale = p.stale[len(batch):]
	p.account.Prepay()
	p.limitTo(len(batch))
	calls := make([]*command.Call, len(batch))
	for i, read := range batch {
		if len(batch) > 1 {
			p.account.ForwardLimit = max(p.account.ForwardLimit, read.need)
		}
		read.call.Repeat()
		read.call.Charge(&p.account, true)
		calls[i] = read.call
	}
	c.submit(calls)
	return needCalls
}

// dropSent frees the long replies that have been sent to the client.
func (b *backpressure) dropSent(sent []*command.Call) {
	for _, call := range sent[b.summarized:] {
		if cap(call.Out.Buf) > replySlack {
			call.Out.Buf = summarizeReply(call.Spec, call.Out.Buf)
		}
	}
	b.summarized = len(sent)
}

// summarizeReply reduces a reply to the part that statistics need: the error prefix, or which keys were found.
func summarizeReply(spec *command.Spec, reply []byte) []byte {
	elements, isArray := [][]byte(nil), false
	if spec != nil && spec.Flags&command.CountsHits != 0 {
		elements, isArray = command.Elements(reply)
	}
	if !isArray {
		return bytes.Clone(reply[:min(len(reply), 64)])
	}
	var r command.Reply
	r.Array(len(elements))
	for _, e := range elements {
		if (&command.Reply{Buf: e}).IsNull() {
			r.Null()
		} else {
			r.Int(1)
		}
	}
	return r.Buf
}

// markStaleFrom marks a deferred call, and the later calls that have already run, as stale. If the call cannot succeed,
// it fails instead.
func (b *backpressure) markStaleFrom(call *command.Call, remote []*command.Call) {
	if len(b.stale) > 0 && b.stale[0].call == call {
		return // already marked
	}
	size, _, _ := call.Deferred()
	ran := remote[slices.Index(remote, call) : len(remote)-len(b.stale)]
	stale := make([]staleRead, len(ran), len(ran)+len(b.stale))
	for i, call := range ran {
		_, need, _ := call.Deferred()
		stale[i] = staleRead{call, max(need, int64(len(call.Out.Buf))) + replySlack}
		call.Out.Buf = nil
	}
	b.stale = append(stale, b.stale...)

	switch need := b.stale[0].need; {
	case size > command.MaxReplyBytes+replySlack:
		b.failFirstStale(command.ErrReplyTooLong)
	case b.first != call:
		b.first, b.since, b.pause, b.reserved = call, time.Now(), 0, 0
	case time.Since(b.since) > budget.MaxWait:
		b.failFirstStale("OOM " + b.account.Budget().Refuse(need).Error())
	case need <= b.reserved:
		b.pause = min(max(2*b.pause, minRepeatPause), maxRepeatPause)
	}
}

// failFirstStale replies to the first stale read with an error.
func (b *backpressure) failFirstStale(message string) {
	call := b.stale[0].call
	b.stale = b.stale[1:]
	call.ChargeTo(nil)
	call.ReadAt = command.Position{}
	call.Out.Reset()
	call.Out.Error(message)
}

// reserveForStale reserves memory for the next stale reads. The connection is resumed when the reservation succeeds or
// fails.
func (c *conn) reserveForStale() {
	p := &c.backpressure
	need := p.stale[0].need
	for p.batch = 1; p.batch < len(p.stale) && need+p.stale[p.batch].need <= groupReplyBytes; p.batch++ {
		need += p.stale[p.batch].need
	}
	pause := p.pause
	if p.first != p.stale[0].call {
		p.first, p.since, p.pause, pause = p.stale[0].call, time.Now(), 0, 0
	}
	p.reserved = p.stale[0].need
	c.inFlight.Add(1)
	wait := func() {
		p.account.Wait(need, func(err error) {
			p.reserveErr = err
			c.finishInFlight()
		})
	}
	if pause == 0 {
		wait()
	} else {
		time.AfterFunc(pause, wait)
	}
}

// releaseReplies releases the memory of a group whose replies have all been collected and whose long buffers were
// freed. Short buffers are retained for the next group as long as all retained buffers use less than an eighth of the
// budget.
func (c *conn) releaseReplies() {
	p := &c.backpressure
	if p.account.Reserved() == 0 && p.first == nil {
		return
	}
	p.stale, p.first, p.summarized = nil, nil, 0
	var kept int64
	for _, call := range c.calls {
		kept += int64(cap(call.Out.Buf))
	}
	s := c.server
	if s.keptReplies.Add(kept-p.kept) > s.options.Budget.Capacity()/8 {
		for _, call := range c.calls {
			if cap(call.Out.Buf) > replySlack {
				call.Out.Buf = nil
			}
		}
		s.keptReplies.Add(-kept)
		kept = 0
	}
	p.kept = kept
	p.account.Reset()
}
