package node

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// carrier has a partition execute a command, and calls then with the reply.
type carrier func(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte))

// isErrand tells whether a write goes ahead of those that wait.
func isErrand(c *replica.Request) bool { return c.Call.Spec.Flags&command.Errand != 0 }

// carry is a carrier.
func (n *Node) carry(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	n.carryFor(nil, partition, spec, args, deadline, then)
}

// carryFor is carry for a step of a client's call, to whose allowance the reply is charged.
func (n *Node) carryFor(a *command.Allowance, partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func([]byte)) {
	c := command.NewCall(spec, args, 2)
	c.ChargeTo(a)
	c.OnComplete = func(c *command.Call) { then(c.Out.Buf) }
	n.route(&replica.Request{Call: c, Partition: partition, Deadline: deadline})
}

// insist is carry for a command that does nothing the second time: it is sent until somebody answers.
func (n *Node) insist(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	n.insistFor(nil, partition, spec, args, deadline, then)
}

// insistFor is to insist what carryFor is to carry.
func (n *Node) insistFor(a *command.Allowance, partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func([]byte)) {
	n.carryFor(a, partition, spec, args, deadline, func(reply []byte) {
		if !is(reply, command.UnknownResult) || n.isStopping() || n.clock.Monotonic()+retryAfter.Nanoseconds() >= deadline {
			then(reply)
			return
		}
		n.afterFunc(retryAfter, func() { n.insistFor(a, partition, spec, args, deadline, then) })
	})
}
