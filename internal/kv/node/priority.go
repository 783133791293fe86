package node

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// stepSender executes a command on a partition and calls then with the reply.
type stepSender func(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte))

// isPriority reports whether a write bypasses the queued writes.
func isPriority(c *replica.Request) bool { return c.Call.Spec.Flags&command.Priority != 0 }

// sendStep is a stepSender that does not charge the reply to a client.
func (n *Node) sendStep(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	n.sendStepCharged(nil, partition, spec, args, deadline, then)
}

// sendStepCharged is like sendStep, but charges the reply to the allowance of a client's call.
func (n *Node) sendStepCharged(a *command.Allowance, partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func([]byte)) {
	c := command.NewCall(spec, args, 2)
	c.ChargeTo(a)
	c.OnComplete = func(c *command.Call) { then(c.Out.Buf) }
	n.route(&replica.Request{Call: c, Partition: partition, Deadline: deadline})
}

// sendIdempotent is like sendStep for an idempotent command: it retries until the outcome is known or the deadline
// passes.
func (n *Node) sendIdempotent(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	n.sendIdempotentCharged(nil, partition, spec, args, deadline, then)
}

// sendIdempotentCharged is like sendIdempotent, but charges the reply to a.
func (n *Node) sendIdempotentCharged(a *command.Allowance, partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func([]byte)) {
	n.sendStepCharged(a, partition, spec, args, deadline, func(reply []byte) {
		if !isErrorKind(reply, command.UnknownResult) || n.isStopping() || n.clock.Monotonic()+retryAfter.Nanoseconds() >= deadline {
			then(reply)
			return
		}
		n.afterFunc(retryAfter, func() { n.sendIdempotentCharged(a, partition, spec, args, deadline, then) })
	})
}
