package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	// minWindow and maxWindow bound the number of commands in a group. A connection starts with minWindow.
	minWindow = 32
	maxWindow = 1024
	// windowBytes is the target size of a group's replies. The window doubles below it and shrinks above it, down to
	// one command.
	windowBytes = 1 << 20
	// windowColdReads is the target number of reads in a group that wait for the disk. More would only take memory in its queue.
	windowColdReads = 32
	// maxColdOutput replaces maxRetainedOutput in a group that waits for the disk. Many such groups can be waiting at once, and
	// the additional writes cost little beside their reads.
	maxColdOutput = 4 << 10
	// flushGrace is how long the first replies of a group wait for the last one, so that all are sent in one write. It
	// is well above the latency of a write, and too short to notice during an election.
	flushGrace = 5 * time.Millisecond
)

// commandGroup is a run of commands of one connection that are submitted together; see order.go. The next group starts when
// all commands of this one are complete.
type commandGroup struct {
	size                 int             // number of conn.calls in use
	remote               []*command.Call // calls for the backend
	arguments            int             // of those calls
	hasShare             bool            // see fairShare
	steps                []step          // in the order of their calls
	finishedSteps        int
	sealed               bool // later commands must wait for this group
	flushPushes          bool // subscription confirmations or invalidations of the client's own writes must precede later replies
	changesSubscriptions bool
	ordering

	started          bool             // the group is executing
	paused           bool             // the group is empty, and lasts until CLIENT PAUSE allows the next command
	delayed          bool             // execution waits for CLIENT PAUSE or a reply delay
	collected        int              // number of calls whose replies were collected
	bytes            int              // size of those replies
	cold             int              // number of those calls that have waited for the disk
	late             int              // 1-based index of a call that was incomplete when its reply was due
	waited           bool             // a late call has been collected
	finishedBlocking *blockingCommand // the group's blocking command, once it has finished

	// next is a command that was parsed but belongs to the next group.
	next     *command.Spec
	nextArgs [][]byte
	// err is a protocol error that follows the commands parsed so far.
	err error
}

// maxOutput returns how many bytes of replies are sent together.
func (g *commandGroup) maxOutput() int {
	if g.cold > 0 {
		return maxColdOutput
	}
	return maxRetainedOutput
}

// fillGroup parses commands until the buffer is exhausted, the window or the share is full, or a command must start a new group. It
// returns false if there is nothing to execute.
func (c *conn) fillGroup() bool {
	g := &c.group
	clear(g.remote)
	clear(g.steps)
	*g = commandGroup{
		remote: g.remote[:0], steps: g.steps[:0], ordering: ordering{newest: g.newest[:0]}, next: g.next, nextArgs: g.nextArgs, err: g.err,
	}
	if !c.refreshUser() {
		return false
	}
	if spec, args := g.next, g.nextArgs; spec != nil {
		if g.paused = c.isPaused(spec); g.paused {
			return true
		}
		g.next, g.nextArgs = nil, nil
		if !c.unrestricted && c.denies(spec, args) { // permissions may have changed since it was parsed
			c.abortTransaction(args)
			c.executeLocal(nil, args)
		} else {
			c.admit(spec, args)
		}
	}
	for share := c.server.pipelines.arguments(); g.arguments < share && c.mayExtendGroup(); {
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
		c.rejection.Reset()
		spec, args := c.translate(c.resolve(args), args)
		switch {
		case spec == nil:
			c.shard.countRejected(args)
			c.abortTransaction(args)
			c.executeLocal(nil, args)
			continue
		case c.multi != nil && !immediate[spec.FullName]:
			c.executeLocal(spec, args)
			continue
		}
		logged, loggedArgs := c.asLoggedRead(spec, args)
		switch {
		case spec.Scope != command.Connection && c.conflicts(logged, loggedArgs),
			spec.Scope == command.Connection && c.localConflicts(spec),
			c.server.pause.active.Load() && c.isPaused(spec),
			spec.MayBlock(args) && g.size > 0,
			c.couldReorderMessages(spec, args),
			spec.Flags&command.PubSub != 0 && c.pubSubMustWait(spec):
			g.next, g.nextArgs, g.flushPushes = spec, args, g.flushPushes || spec.Scope == command.Connection
			return true
		}
		c.admit(logged, loggedArgs)
	}
	return g.size > 0
}

// mayExtendGroup reports whether another command may join the group.
func (c *conn) mayExtendGroup() bool {
	g := &c.group
	return g.size < c.window && !c.closing && g.err == nil && !g.sealed && (c.replyDelay == 0 || g.size == 0)
}

// resolve looks up and authorizes a command. On failure it sets c.rejection and returns nil.
func (c *conn) resolve(args [][]byte) *command.Spec {
	spec := catalog.Commands.Resolve(args, &c.rejection)
	if !c.unrestricted && c.denies(spec, args) {
		return nil
	}
	if c.server.options.SentinelOnly && spec != nil && c.deniesOnSentinelPort(spec) {
		return nil
	}
	if spec != nil && c.proto < 3 && c.isSubscribed() && !whileSubscribed[spec.FullName] {
		c.rejection.Error("ERR Can't execute '" + spec.FullName +
			"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
		return nil
	}
	if spec != nil && len(args) > maxNameArgs {
		errMsg := argumentsError(spec, args)
		if errMsg != "" {
			c.rejection.Error(errMsg)
			return nil
		}
	}
	switch {
	case spec == nil || spec.Flags&(command.ClusterOnly|command.Debugging) == 0:
		return spec
	case spec.Flags&command.ClusterOnly != 0 && !c.port.cluster:
		c.rejection.Error(errClusterDisabled)
		return nil
	case spec.Flags&command.Debugging != 0 && !c.server.options.EnableDebug:
		c.rejection.Error(errDebug)
		return nil
	}
	return spec
}

// admit adds a command to the group.
func (c *conn) admit(spec *command.Spec, args [][]byte) {
	if c.isStopped(spec) {
		c.refuseStopped(spec, args)
		return
	}
	if c.server.monitors.count.Load() > 0 {
		c.feedMonitors(spec, args)
	}
	if spec.Scope == command.Connection || !c.unrestricted && !spec.HasKeys() && slices.Contains(keyListingCommands, spec) {
		if spec != execSpec && spec != watchSpec || !c.beginStep(spec, args) {
			c.executeLocal(spec, args)
		}
		return
	}
	if spec.MayBlock(args) {
		c.submitBlocking(spec, args)
		return
	}
	g := &c.group
	call := c.resetCall(g.size, spec, args)
	g.size++
	c.attachClient(call, nil)
	g.remote, g.arguments = append(g.remote, call), g.arguments+len(args)
	c.order(call)
}

// attachClient sets a call's client, routing options and reply mode. track is as in step.
func (c *conn) attachClient(call *command.Call, track func(*command.Call)) {
	call.ReadAny, call.Cluster, call.Listener, call.Client = c.readAny, c.port.cluster &&
		!isKeylessScriptCommand(call), c.port.audience, &c.client
	call.NoTouch = c.attrs.noTouch
	if track != nil {
		track(call)
	} else if c.tracking != nil {
		c.tracking.track(call)
	}
	c.applyReplyMode(call)
}

// executeLocal runs a command's handler immediately; see mayRunAhead. If spec is nil, the reply is c.rejection.
func (c *conn) executeLocal(spec *command.Spec, args [][]byte) {
	call := c.resetCall(c.group.size, spec, args)
	c.group.size++
	switch {
	case spec == nil:
		call.Out.Buf = append(call.Out.Buf, c.rejection.Buf...)
	case c.multi != nil && !immediate[spec.FullName]:
		c.queue(spec, args, &call.Out)
		call.Spec = nil // it is counted when it is executed
	default:
		c.lastCommand.Store(spec)
		c.server.handlers[spec.ID](c, args, &call.Out)
	}
	c.applyReplyMode(call)
	if c.replyDeferred {
		c.replyDeferred = false
		return
	}
	call.Finish()
}

// noReply is the protocol version that marks a call whose reply is suppressed.
const noReply = 0

// applyReplyMode applies CLIENT REPLY to a call, and advances the per-command state of CLIENT REPLY and CLIENT CACHING.
func (c *conn) applyReplyMode(call *command.Call) {
	if c.replyOff || c.skip {
		call.Out.Proto = noReply
	}
	c.skip, c.skipNext = c.skipNext, false
	if c.tracking != nil {
		c.tracking.afterCommand(call.Spec)
	}
}

// startGroup starts executing the group and reports whether any work is in flight.
func (c *conn) startGroup() bool {
	g := &c.group
	g.started = true
	if !g.paused && c.replyDelay == 0 {
		return c.execute()
	}
	paused, writes := g.paused, g.paused && c.isPausedAsWrite(g.next)
	g.delayed = true
	c.inFlight.Add(1)
	go func() {
		c.server.sleep(c.replyDelay)
		if paused {
			c.server.pause.wait(writes, c.server.stop)
		}
		c.finishInFlight()
	}()
	return true
}

// execute submits the group's remote calls and reports whether there were any.
func (c *conn) execute() bool {
	g := &c.group
	if len(g.remote) == 0 {
		return false
	}
	for _, call := range g.remote {
		call.OnComplete = c.onCallComplete
	}
	c.submitted += len(g.remote)
	last := g.remote[len(g.remote)-1].Spec
	if g.lastStep().spec == nil {
		shown := last
		if last.Flags&command.Internal != 0 {
			shown, _ = command.ClientCommand(last, g.remote[len(g.remote)-1].Args)
		}
		c.lastCommand.Store(shown)
	}
	if call := g.remote[len(g.remote)-1]; last.MayAccessUndeclared {
		c.setNodeScope(call, c.reachOf(last, call.Args))
	}
	if c.hangUp.isPending {
		c.judgeHangUp()
	}
	c.chargeReplies()
	c.server.pipelines.enter(g)
	c.submit(g.remote)
	return true
}

// submit passes calls to the backend.
func (c *conn) submit(calls []*command.Call) {
	c.inFlight.Add(int32(len(calls)))
	if c.inline || calls[len(calls)-1].Spec.OffloadsItself() {
		c.driver.submit(calls)
	} else { // the command may be slow, so do not block other connections
		go c.server.options.Backend.Submit(slices.Clone(calls))
	}
}

// collect appends the group's available replies to the output, in call order. It returns needNothing once it has
// collected all of them.
func (c *conn) collect() need {
	g := &c.group
	for g.collected < g.size {
		call := c.calls[g.collected]
		if !call.IsComplete() {
			g.late = g.collected + 1
			return c.flushThen(needCalls) // send the replies that are ready
		}
		if c.backpressure.isStale(call) {
			if n := c.repeatStale(call); n != needNothing {
				return n
			}
			continue
		}
		if g.isOutOfOrder(call) {
			return c.repeatReads(call)
		}
		if len(call.Out.Denials) > 0 {
			c.recordScriptDenials(call)
		}
		g.finishStep(call)
		if restoreOriginalCommand(call); call.Spec == objectFreqSpec {
			c.server.raiseFrequency(call)
		}
		reply := c.standaloneReply(call.Out.Buf)
		c.stopIfTimedOut(call.Out.Buf)
		if call.Out.Proto == noReply {
			reply = nil
		}
		if len(c.out) > 0 && len(c.out)+len(reply) > g.maxOutput() {
			if n := c.flushThen(needNothing); n != needNothing {
				return n
			}
		}
		if g.collected++; call.WasCold {
			g.cold++
		}
		if call.Observer != nil {
			endTracked(call)
			g.flushPushes = g.flushPushes || call.Spec != nil && call.Spec.IsWrite()
		}
		if g.late == g.collected {
			g.waited = true
			c.recordSlow(call, time.Since(c.groupStart))
		}
		g.bytes += len(reply)
		if limit := c.server.outputLimits.Load().replies.hard; limit > 0 && int64(max(g.bytes, c.ahead.replies.size)) > limit {
			c.server.stats.outputLimit.Add(1)
			c.server.options.Logger.Warn("closing a client that exceeded the limit for pending replies",
				"client", c.id, "address", c.remote, "bytes", g.bytes)
			return needClose
		}
		if len(reply) <= maxRetainedOutput {
			c.out = append(c.out, reply...)
			continue
		}
		c.unsent = reply
		if n := c.send(); n != needNothing {
			return n
		}
	}
	if c.inFlight.Load() > 0 {
		return needCalls // the last call is complete, but its callback has not run yet
	}
	if g.flushPushes {
		if n := c.drainPushes(); n != needNothing {
			return n
		}
	}
	c.endGroup()
	return needNothing
}

// endGroup records statistics, releases memory and adjusts the window after all replies were collected.
func (c *conn) endGroup() {
	g := &c.group
	g.started = false
	c.hangUp.hasGrace = false
	c.client.Readmit() // pipelineStop refuses whatever must not follow
	c.recordGroupStats()
	c.dropNextTracker()
	if g.finishedBlocking != nil {
		close(g.finishedBlocking.done)
	}
	for _, call := range c.calls[:g.size] {
		if cap(call.Out.Buf) > maxRetainedReply || call.WasCold {
			call.FreeReply()
		}
	}
	c.releaseGroup()
	if g.bytes > windowBytes {
		c.window = max(1, int(int64(c.window)*windowBytes/int64(g.bytes)))
	} else {
		c.window = min(maxWindow, 2*c.window)
	}
	if g.cold > 0 {
		c.window = min(c.window, g.size*windowColdReads/g.cold)
	}
}
