package blocking

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

const (
	// retrySlack is reserved on top of a measured reply, which may have grown a little.
	retrySlack = 1 << 10
	// replyCopies is the number of copies of a stream's entries that exist while a reply is assembled.
	replyCopies = 3
	// retryPause is the delay before retrying a read for which the leader had no memory.
	retryPause = 100 * time.Millisecond
)

// chargedRead is a read that the node makes for a blocked client. Its reply is charged to the budget: if it does not fit, the
// read waits for memory and is repeated. It has its own account because it can outlive the client's command.
type chargedRead struct {
	service     *Service
	newCall     func() *command.Call
	isAbandoned func() bool          // reports whether the client no longer needs a reply
	done        func(*command.Reply) // the reply stays charged until it returns

	account  command.Account
	deadline int64 // monotonic; 0 until the read is first deferred
}

func (r *chargedRead) start() {
	r.account.Init(r.service.budget, budget.Replies)
	r.account.Window = budget.Unlimited
	r.send()
}

func (r *chargedRead) send() {
	b, c := r.service, r.newCall()
	c.Charge(&r.account, true)
	c.OnComplete = r.onReply
	wait := time.Duration(0)
	if c.Spec.Wait != nil {
		wait = c.Spec.Wait(c.Args)
	}
	b.router.Start(c, addSaturating(b.rt.Clock.Monotonic(), wait+b.rt.CallTimeout))
}

func (r *chargedRead) onReply(c *command.Call) {
	size, need, deferred := c.Deferred()
	if !deferred || size > command.MaxReplyBytes || r.isAbandoned() {
		r.finish(&c.Out)
		return
	}
	now, pause := r.service.rt.Clock.Monotonic(), retryPause
	if r.deadline == 0 {
		r.deadline, pause = now+budget.MaxWait.Nanoseconds(), 0
	} else if now > r.deadline {
		r.refuse(r.service.budget.Refuse(need))
		return
	}
	r.account.Reset()
	// A reply that needs more than half of the budget with all its copies is built alone rather than not at all.
	r.account.Wait(max(need, min(replyCopies*need, r.service.budget.Capacity()/2+1))+retrySlack, func(err error) {
		if err != nil {
			r.refuse(err)
			return
		}
		r.account.Prepay()
		r.service.rt.AfterFunc(pause, r.send)
	})
}

func (r *chargedRead) refuse(why error) {
	var reply command.Reply
	reply.Error("OOM " + why.Error())
	r.finish(&reply)
}

func (r *chargedRead) finish(reply *command.Reply) {
	r.done(reply)
	r.account.Close()
}
