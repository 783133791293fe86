package resp

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// step is a server command that needs one backend call, and derives its reply from the backend's. It forms a group of its own, unless it
// is ordinary.
type step struct {
	spec *command.Spec // the command that the client sent
	done func(r *command.Reply)
	// forbidden, if set, rechecks permissions. It sets conn.rejection when it returns true.
	forbidden func() bool
	// track, if set, registers the call for client-side caching in place of conn.tracking.
	track func(*command.Call)
	// isOrdinary is set if the call can share a group like any other: neither it nor done changes the state of the connection.
	isOrdinary bool

	call *command.Call
}

// submitStep adds a step to the group, and returns its call.
func (c *conn) submitStep(spec *command.Spec, args [][]byte, s step) *command.Call {
	g := &c.group
	s.call = c.resetCall(g.size, spec, args)
	g.size++
	c.lastCommand.Store(s.spec)
	g.remote = append(g.remote, s.call)
	g.steps = append(g.steps, s)
	c.attachClient(s.call, s.track)
	if s.isOrdinary {
		g.arguments += len(args)
		g.loggedReads = 0
		c.order(s.call)
	} else {
		g.sealed = true
	}
	return s.call
}

// lastStep returns the step of the group's last backend call, or the zero step if that has none.
func (g *commandGroup) lastStep() step {
	if len(g.steps) == 0 || len(g.remote) == 0 || g.steps[len(g.steps)-1].call != g.remote[len(g.remote)-1] {
		return step{}
	}
	return g.steps[len(g.steps)-1]
}

// finishStep turns the backend's reply into the client's, if call belongs to a step. Calls must be passed in order.
func (g *commandGroup) finishStep(call *command.Call) {
	if g.finishedSteps == len(g.steps) || g.steps[g.finishedSteps].call != call {
		return
	}
	s := &g.steps[g.finishedSteps]
	g.finishedSteps++
	call.Spec = s.spec
	s.done(&call.Out)
}
