package resp

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// pipelineStop refuses the commands that a client has sent behind one that timed out. The client may retry that command, and they would
// then have overtaken it.
//
// Nothing marks the end of a pipeline, and part of it may still be in transit. So the connection holds back its latest replies, and refuses
// commands until the input pauses. A client that waits for those replies cannot have sent anything new by then. A client that never pauses,
// because many callers share its connection, is served again after a bounded wait.
type pipelineStop struct {
	isActive bool
	isFinal  bool // the client has left, so no new pipeline follows
	// waitingSince is when the connection last ran out of input, or zero. waited adds up the earlier waits.
	waitingSince time.Time
	waited       time.Duration
}

// stopIfTimedOut stops the pipeline if a reply is a timeout, and the connection's commands must take effect in order.
func (c *conn) stopIfTimedOut(reply []byte) {
	if !command.IsTimeout(reply) || c.port.cluster || c.attrs.noOrder {
		return
	}
	if c.server.options.Backend.Setting(command.PipelineOrderSetting) != command.OrderByPartition {
		c.stop.isActive = true
	}
}

// isStopped reports whether a command must be refused. Those that only set up the connection still run, because libraries assume their
// effect: after a refused SELECT or MULTI, later commands would run in the wrong database or outside their transaction.
func (c *conn) isStopped(spec *command.Spec) bool {
	switch {
	case !c.stop.isActive:
		return false
	case spec == execSpec:
		return c.multi != nil
	case isPublish(spec):
		return true
	}
	return spec.Group != "connection" && spec.Group != "transactions" && spec.Group != "pubsub"
}

// refuseStopped answers a command without executing it.
func (c *conn) refuseStopped(spec *command.Spec, args [][]byte) {
	if spec == execSpec {
		c.endTransaction()
	}
	c.rejection.Reset()
	c.rejection.Error(command.ErrAbandoned)
	c.executeLocal(nil, args)
}

// awaitsRestOfPipeline is called when the connection has run out of input. It reports whether the replies must be held back, and otherwise
// ends the stop.
func (c *conn) awaitsRestOfPipeline() bool {
	s := &c.stop
	if !s.isActive || s.isFinal || c.closing || c.server.draining.Load() {
		return false
	}
	if c.inline || c.hasInputAhead() { // see Session.Proceed
		return true
	}
	if s.waitingSince.IsZero() {
		s.waitingSince = time.Now()
	} else if c.readAt.After(s.waitingSince) {
		s.waited += c.readAt.Sub(s.waitingSince)
		s.waitingSince = time.Now()
	}
	left := lingerTime - s.waited
	if c.parser.isEmpty() {
		left = min(left, quietTime)
	}
	left -= time.Since(s.waitingSince)
	if left <= 0 {
		*s = pipelineStop{}
		return false
	}
	c.wakeAfter(left)
	return true
}

// onInputEnd is called when a connection that waits for input has read all there is.
func (c *conn) onInputEnd() need {
	if !c.stop.isActive || c.stop.isFinal {
		return needClose
	}
	c.stop.isFinal, c.closing = true, true
	return c.proceed() // sends the replies that were held back
}
