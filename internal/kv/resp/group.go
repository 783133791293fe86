package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
)

const (
	// minWindow and maxWindow bound the commands of one group. A connection
	// begins with minWindow.
	minWindow = 32
	maxWindow = 1024
	// windowBytes is about how much a group's replies should be: the window
	// doubles below it and shrinks, down to one command, above it.
	windowBytes = 1 << 20
	// flushGrace is how long the first replies of a group wait for the last
	// one, so that all leave in one write. It is well above the time that a
	// write takes and well below what somebody would notice in an election.
	flushGrace = 5 * time.Millisecond
)

// group is a run of commands of one connection that are submitted together; see order.go. The next group starts when
// all commands of this one are complete.
type group struct {
	size   int             // calls of the connection that are in use
	remote []*command.Call // those for the backend
	step   step            // if the only remote call is one
	alone  bool            // what comes after its last command has to wait for that
	told   bool            // its client was told of subscriptions or its own changes, which has to come before later replies
	ordering

	begun     bool     // it is being executed
	held      bool     // something keeps it from that
	collected int      // calls whose replies were taken
	bytes     int      // of those replies
	late      int      // a call that was not complete when its reply was due, counted from 1
	waited    bool     // there was such a call
	awaited   *awaited // what its only command has waited for, and does no more

	// next is a command that was parsed but belongs to the next group.
	next     *command.Spec
	nextArgs [][]byte
	// err is a violation of the protocol after the commands so far.
	err error
}

// fillGroup parses commands until the buffer, the window or the run ends. It
// returns false when there is nothing left to do.
func (c *conn) fillGroup() bool {
	g := &c.group
	clear(g.remote)
	*g = group{remote: g.remote[:0], ordering: ordering{newest: g.newest[:0]}, next: g.next, nextArgs: g.nextArgs, err: g.err}
	if !c.knowUsers() {
		return false
	}
	if spec, args := g.next, g.nextArgs; spec != nil {
		g.next, g.nextArgs = nil, nil
		if !c.free && c.mayNot(spec, args) { // now: the users may have changed since it was parsed
			c.answer(nil, args)
		} else {
			c.admit(spec, args)
		}
	}
	for g.size < c.window && !c.closing && g.err == nil && g.step.spec == nil && !g.alone && (c.nap == 0 || g.size == 0) {
		from := len(c.slab)
		slab, ok, err := c.parser.command(c.slab)
		c.slab = slab
		if err != nil {
			g.err = err
			break
		}
		if !ok {
			break
		}
		args := slab[from:len(slab):len(slab)]
		c.refusal.Reset()
		spec, args := c.enter(c.resolve(args), args)
		switch {
		case spec == nil:
			c.shard.refuse(args)
			c.refuseTransaction(args)
			c.answer(nil, args)
			continue
		case c.multi != nil && !immediate[spec.FullName]:
			c.answer(spec, args)
			continue
		}
		logged, loggedArgs := c.asLoggedRead(spec, args)
		switch {
		case spec.Scope != command.Connection && c.conflicts(logged, loggedArgs),
			(spec == execSpec || spec == watchSpec || spec == migrateSpec) && len(g.remote) > 0,
			spec.Pauses(args) && g.size > 0,
			c.couldReorderMessages(spec, args),
			spec.Flags&command.PubSub != 0 && c.comesAfter(spec):
			g.next, g.nextArgs = spec, args
			return true
		}
		c.admit(logged, loggedArgs)
	}
	return g.size > 0
}

// resolve finds the command that the client asks for, or returns nil and the refusal.
func (c *conn) resolve(args [][]byte) *command.Spec {
	spec := catalog.Commands.Resolve(args, &c.refusal)
	if !c.free && c.mayNot(spec, args) {
		return nil
	}
	if spec != nil && c.proto < 3 && c.isSubscribed() && !whileSubscribed[spec.FullName] {
		c.refusal.Error("ERR Can't execute '" + spec.FullName + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
		return nil
	}
	switch {
	case spec == nil || spec.Flags&(command.ClusterOnly|command.Debugging) == 0:
		return spec
	case spec.Flags&command.ClusterOnly != 0 && !c.port.cluster:
		c.refusal.Error(errClusterDisabled)
		return nil
	case spec.Flags&command.Debugging != 0 && !c.server.options.EnableDebug:
		c.refusal.Error(errDebug)
		return nil
	}
	return spec
}

// admit makes a command part of the group.
func (c *conn) admit(spec *command.Spec, args [][]byte) {
	if c.server.monitors.number.Load() > 0 {
		c.show(spec, args)
	}
	if spec.Scope == command.Connection || !c.free && !spec.HasKeys() && slices.Contains(namingCommands, spec) {
		if spec != execSpec && spec != watchSpec || !c.beginStep(spec, args) {
			c.answer(spec, args)
		}
		return
	}
	if spec.Pauses(args) {
		c.beginWait(spec, args)
		return
	}
	g := &c.group
	call := c.call(g.size, spec, args)
	g.size++
	c.introduce(call)
	g.remote = append(g.remote, call)
	c.order(call)
}

// introduce tells the backend from whom a call is, and how the reply is wanted.
func (c *conn) introduce(call *command.Call) {
	call.ReadAny, call.Cluster, call.Audience, call.Client = c.readAny, c.port.cluster && !isForAll(call), c.port.audience, &c.client
	if c.tracked != nil {
		c.tracked.track(call)
	}
	c.endCommand(call)
}

// answer executes a command of the server here and now: what it does concerns only itself and the
// commands after it. Without a spec the answer is the refusal.
func (c *conn) answer(spec *command.Spec, args [][]byte) {
	call := c.call(c.group.size, spec, args)
	c.group.size++
	switch {
	case spec == nil:
		call.Out.Buf = append(call.Out.Buf, c.refusal.Buf...)
	case c.multi != nil && !immediate[spec.FullName]:
		c.queue(spec, args, &call.Out)
		call.Spec = nil // it is counted when it is executed
	default:
		c.lastCommand.Store(spec)
		c.server.handlers[spec.ID](c, args, &call.Out)
	}
	c.endCommand(call)
	if c.unanswered {
		c.unanswered = false
		return
	}
	call.Finish()
}

// noReply is the protocol version of calls whose reply the client does not want.
const noReply = 0

// endCommand does what CLIENT REPLY has asked for.
func (c *conn) endCommand(call *command.Call) {
	if c.replyOff || c.skip {
		call.Out.Proto = noReply
	}
	c.skip, c.skipNext = c.skipNext, false
	if c.tracked != nil {
		c.tracked.passed(call.Spec)
	}
}

// begin has the group executed, and tells whether something is under way now.
func (c *conn) begin() bool {
	g := &c.group
	g.begun = true
	paused := len(g.remote) > 0 && c.server.pause.active.Load()
	if !paused && c.nap == 0 {
		return c.execute()
	}
	writes := slices.ContainsFunc(g.remote, func(call *command.Call) bool { return isPausedAsWrite(call.Spec) })
	g.held = true
	c.open.Add(1)
	go func() {
		c.server.sleep(c.nap)
		if paused {
			c.server.pause.wait(writes, c.server.stop)
		}
		c.ended()
	}()
	return true
}

// execute gives the group's calls to the backend, and tells whether there are any.
func (c *conn) execute() bool {
	g := &c.group
	if len(g.remote) == 0 {
		return false
	}
	for _, call := range g.remote {
		call.OnComplete = c.endCall
	}
	c.asked += len(g.remote)
	last := g.remote[len(g.remote)-1].Spec
	if g.step.spec == nil {
		shown := last
		if last.Flags&command.Internal != 0 {
			shown, _ = command.Asked(last, g.remote[len(g.remote)-1].Args)
		}
		c.lastCommand.Store(shown)
	}
	c.charge()
	c.submit(g.remote)
	return true
}

// submit gives calls to the backend.
func (c *conn) submit(calls []*command.Call) {
	c.open.Add(int32(len(calls)))
	if last := calls[len(calls)-1].Spec; c.inline || last.HasKeys() && last.Flags&command.Heavy == 0 {
		c.driver.submit(calls)
	} else { // it may look at a lot, and other connections need not wait for that
		go c.server.options.Backend.Submit(slices.Clone(calls))
	}
}

// collect puts the group's replies into the output, in the order of the calls, as far as
// they are there. It returns nothing when it had all.
func (c *conn) collect() need {
	g := &c.group
	for g.collected < g.size {
		call := c.calls[g.collected]
		if !call.IsComplete() {
			g.late = g.collected + 1
			return c.sendOr(needCalls) // do not keep the client waiting for what is there
		}
		if c.backpressure.isStale(call) {
			if n := c.repeat(call); n != nothing {
				return n
			}
			continue
		}
		if g.isOutOfOrder(call) {
			return c.repeatReads(call)
		}
		if g.step.done != nil && call == g.remote[0] {
			call.Spec = g.step.spec
			g.step.done(&call.Out)
			g.step.done = nil
		}
		showAsked(call)
		reply := c.plainly(call.Out.Buf)
		if call.Out.Proto == noReply {
			reply = nil
		}
		if len(c.out) > 0 && len(c.out)+len(reply) > keepOutput {
			if n := c.sendOr(nothing); n != nothing {
				return n
			}
		}
		g.collected++
		if call.Witness != nil {
			endTracked(call)
			g.told = g.told || call.Spec != nil && call.Spec.IsWrite()
		}
		if g.late == g.collected {
			g.waited = true
			c.noteSlow(call, time.Since(c.groupBegan))
		}
		g.bytes += len(reply)
		if limit := c.server.outputLimits.Load().replies.most; limit > 0 && int64(g.bytes) > limit {
			c.server.stats.outputLimit.Add(1)
			c.server.options.Logger.Warn("closing a client that exceeded the limit for pending replies",
				"client", c.id, "address", c.remote, "bytes", g.bytes)
			return needEnd
		}
		if len(reply) <= keepOutput {
			c.out = append(c.out, reply...)
			continue
		}
		c.rest = reply
		if n := c.send(); n != nothing {
			return n
		}
	}
	if c.open.Load() > 0 {
		return needCalls // the last call is complete, but who completed it is still about to say so
	}
	if g.told {
		if n := c.takePushed(); n != nothing {
			return n
		}
	}
	c.endGroup()
	return nothing
}

// endGroup counts a group whose replies were all taken.
func (c *conn) endGroup() {
	g := &c.group
	g.begun = false
	c.count()
	if g.awaited != nil {
		close(g.awaited.over)
	}
	for _, call := range c.calls[:g.size] {
		if cap(call.Out.Buf) > keepReply {
			call.Out.Buf = nil
		}
	}
	c.releaseGroup()
	if g.bytes > windowBytes {
		c.window = max(1, int(int64(c.window)*windowBytes/int64(g.bytes)))
	} else {
		c.window = min(maxWindow, 2*c.window)
	}
}
