package resp

import (
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

const (
	// A connection retains up to maxRetainedCalls calls for its next pipeline, a reply buffer of up to maxRetainedReply
	// bytes for each, and capacity for maxRetainedArgs arguments.
	maxRetainedCalls = 256
	maxRetainedReply = 16 << 10
	maxRetainedArgs  = 4096
	// maxRetainedOutput is the size of the output buffer that a connection retains. The replies to a larger pipeline
	// are flushed whenever they reach this size.
	maxRetainedOutput = 64 << 10
)

// need is the event that a connection is waiting for.
type need uint8

const (
	needNothing  need = iota
	needInput         // more input from the client
	needWritable      // space in the socket's send buffer
	needCalls         // completion of in-flight work, which resumes the connection
	needClose         // the driver must close the connection
)

// driver runs connections, calling proceed whenever a connection's need is met. An event loop drives many connections,
// a goroutineDriver one.
type driver interface {
	// submit schedules calls for execution by the backend. It does not retain the slice.
	submit(calls []*command.Call)
	// resume signals that the connection's in-flight work has completed. Any goroutine may call it.
	resume(c *conn)
	// interrupt wakes a connection that may be waiting for input, because a message was pushed or the server is
	// shutting down. Any goroutine may call it.
	interrupt(c *conn)
}

// clientSocket is the write side of a client's connection.
type clientSocket interface {
	// Write returns a short count and no error if the write would block. The driver is then notified when the socket is
	// writable.
	Write(b []byte) (int, error)
	// CloseWrite shuts down the write side.
	CloseWrite() error
	// Close closes the connection. Any goroutine may call it.
	Close() error
}

// conn is the state of one client connection. It is passive; see driver. Its fields are owned by the driver unless
// noted otherwise.
type conn struct {
	server    *Server
	driver    driver
	socket    clientSocket
	inline    bool // submit every call on the driver's goroutine; see Session
	id        uint64
	remote    string
	local     string
	createdAt time.Time
	shard     *statsShard // where statistics are counted
	port      listenerInfo
	client    command.Client // marked as disconnected when the peer closes the connection
	identity
	databaseState

	parser     parser
	slab       [][]byte // arguments of the commands being served
	calls      []*command.Call
	allCalls   weak.Pointer[[]*command.Call] // calls before it was last cut to maxRetainedCalls, unless that has been collected
	group      commandGroup
	out        []byte    // buffered replies
	unsent     []byte    // the part of out, or of one long reply, that is not yet written
	unsentTail []byte    // written after unsent
	pushes     pushQueue // push messages
	window     int       // maximum number of calls in a group
	submitted  int       // calls submitted to the backend for the current pipeline
	// readAt is when the commands being served were read.
	readAt time.Time
	// groupStart is when the current group started.
	groupStart time.Time
	// inFlight counts asynchronous operations. The one that finishes last resumes the connection.
	inFlight       atomic.Int32
	onCallComplete func(*command.Call) // calls finishInFlight; cached to avoid an allocation per call

	backpressure backpressure
	requests     requestMemory
	ahead        readAhead
	stop         pipelineStop
	hangUp       hangUp

	proto       uint8
	readAny     bool
	closing     bool          // close after sending the pending replies
	replyDelay  time.Duration // delay before the next reply
	discardLeft int           // bytes still to discard after a fatal error; 0 if there was none
	linger      *time.Timer   // closes a connection that goes silent after a protocol error
	// CLIENT REPLY state: suppress all replies, the reply to the command after the next, or the reply to the next
	// command.
	replyOff, skipNext, skip bool

	// replyDeferred is set by a handler whose call another goroutine will complete.
	replyDeferred bool
	lateReplies   []lateReply // in the current EXEC
	clientSubscriptions

	replConf    replConf
	rdbTransfer *rdbTransfer     // nil unless an RDB file is being sent
	tracking    *trackingState   // nil unless CLIENT TRACKING is on
	nextTracker *tracking.Client // see trackTransaction

	multi       *transaction // nil outside of MULTI
	watched     []command.Watched
	watchedKeys map[string]bool // see isWatched

	unblockReason atomic.Uint32 // any goroutine may set it
	blocking      atomic.Pointer[blockingCommand]

	rejection command.Reply // error reply for the last rejected command

	// Shared with the monitor goroutine and with other connections' CLIENT commands.
	lastActive     atomic.Int64 // Unix nanoseconds
	closed         atomic.Bool  // set before the client can notice
	awaitingInput  atomic.Bool
	isMonitor      atomic.Bool  // the client has sent MONITOR
	isWatching     atomic.Bool  // watched is not empty
	writingSince   atomic.Int64 // Unix nanoseconds of the last progress; 0 unless the socket is full
	lastCommand    atomic.Pointer[command.Spec]
	sharedTracking atomic.Pointer[trackingState] // copy of tracking
	queued         atomic.Int32                  // commands since MULTI, or notQueueing
	// Sizes in bytes as of the last commands: unparsed input, free space in the input buffer, capacity of the output
	// buffer, and commands queued since MULTI.
	unparsed, inputFree, outputCap, queuedBytes atomic.Int64
	writing                                     atomic.Int64 // size of the write in progress
	mu                                          sync.Mutex
	attrs                                       clientAttrs // guarded by mu
}

// clientAttrs holds the attributes of a connection that CLIENT commands report.
type clientAttrs struct {
	name, libName, libVersion string
	proto                     uint8
	noEvict, noTouch, noOrder bool
	readAny                   bool
}

func newConn(s *Server, socket net.Conn) *conn {
	c := &conn{
		server:    s,
		id:        s.nextID.Add(1),
		remote:    socket.RemoteAddr().String(),
		local:     socket.LocalAddr().String(),
		createdAt: time.Now(),
		parser:    newParser(s.options.MaxBulkBytes, s.options.MaxRequestBytes),
		window:    minWindow,
		proto:     2,
	}
	c.onCallComplete = func(*command.Call) { c.finishInFlight() }
	c.attrs.proto = 2
	c.initBudget()
	c.shard = s.stats.shard(c.id)
	c.lastActive.Store(c.createdAt.UnixNano())
	c.awaitingInput.Store(true)
	c.queued.Store(notQueueing)
	_, usesTLS := socket.(*tls.Conn)
	c.isRemote = s.options.ProtectedMode.AppliesTo(c.remote, usesTLS)
	c.refreshUser()
	return c
}

// finishInFlight records that an asynchronous operation has finished. Any goroutine may call it.
func (c *conn) finishInFlight() {
	if c.inFlight.Add(-1) == 0 {
		c.driver.resume(c)
	}
}

// onRead processes n bytes that were read into the parser's buffer.
func (c *conn) onRead(n int) need {
	if c.parser.isEmpty() {
		c.submitted = 0
	}
	return c.serveInput(n)
}

// serveInput is onRead for input that continues the current pipeline.
func (c *conn) serveInput(n int) need {
	c.parser.advance(n)
	c.unparsed.Store(int64(len(c.parser.buf) - c.parser.start)) // so that CLIENT INFO counts its own bytes
	c.shard.bytesIn.Add(uint64(n))
	c.readAt = time.Now()
	c.groupStart = c.readAt
	c.lastActive.Store(c.readAt.UnixNano())
	if n := c.drainPushes(); n != needNothing { // these messages predate the commands
		return n
	}
	return c.proceed()
}

// proceed serves buffered commands until it would block, and returns the event to wait for.
func (c *conn) proceed() need {
	if c.ahead.refusal != nil && c.discardLeft == 0 {
		c.countRefused()
	}
	if c.hasRepliesAhead() && c.sendRepliesAhead() != nil {
		return needClose
	}
	for {
		if len(c.unsent) > 0 {
			if n := c.send(); n != needNothing {
				return n
			}
		}
		switch g := &c.group; {
		case c.discardLeft > 0:
			return c.discardInput()
		case g.delayed:
			if c.inFlight.Load() > 0 {
				return c.flushThen(needCalls)
			}
			if c.replyDelay == 0 && c.client.IsDisconnected() {
				return needClose // the client disconnected during CLIENT PAUSE
			}
			g.delayed = false
			c.replyDelay, c.readAt = 0, time.Now()
			c.groupStart = c.readAt
			c.recheckPermissions()
			if c.execute() {
				return needCalls
			}
		case g.started:
			if n := c.collect(); n != needNothing {
				return n
			}
		case c.fillGroup():
			if c.startGroup() {
				return needCalls
			}
		case g.err != nil:
			c.rejectRequest()
		default:
			return c.endRound()
		}
	}
}

// endRound flushes the replies once the buffer holds no complete command.
func (c *conn) endRound() need {
	c.trimBuffers() // before flushing, so that CLIENT LIST reflects every command that was answered
	if c.ahead.refusal == nil && c.awaitsRestOfPipeline() {
		return c.awaitInput()
	}
	if n := c.flushThen(needNothing); n != needNothing {
		return n
	}
	if cap(c.out) > 2*maxRetainedOutput {
		c.out = nil
	}
	ending := c.closing || c.server.draining.Load()
	switch {
	case c.hasRepliesAhead() && (ending || c.rdbTransfer != nil || !c.hasInputAhead()):
		return needWritable
	case c.rdbTransfer != nil:
		return c.continueRDBTransfer()
	case ending && c.endShardSubscriptions():
		return c.flushThen(needClose)
	case ending:
		return needClose
	case c.ahead.refusal != nil:
		return c.answerRefused()
	}
	return c.awaitInput()
}

// awaitInput makes room for more input.
func (c *conn) awaitInput() need {
	if n := c.reserveInput(); n != needNothing {
		return n
	}
	if c.group.err != nil {
		return c.proceed()
	}
	return needInput
}

// trimBuffers frees the memory that only large pipelines need and publishes the buffer sizes.
func (c *conn) trimBuffers() {
	clear(c.slab)
	c.resetKeyBuf()
	if c.slab = c.slab[:0]; cap(c.slab) > maxRetainedArgs {
		c.slab = nil
	}
	if len(c.calls) > maxRetainedCalls {
		c.allCalls = weak.Make(new(c.calls))
		c.calls = slices.Clone(c.calls[:maxRetainedCalls])
	}
	unparsed := len(c.parser.buf) - c.parser.start
	c.unparsed.Store(int64(unparsed))
	c.inputFree.Store(int64(cap(c.parser.buf) - unparsed))
	c.outputCap.Store(int64(cap(c.out)))
}

const (
	// lingerTime is how long to wait for further input after a protocol error.
	lingerTime = 500 * time.Millisecond
	// lingerBytes is how much of an oversized request is discarded before closing. It is the largest request that Redis
	// clients send; many send the whole request before reading the reply.
	lingerBytes = 512 << 20
	// lingerGarbageBytes is the same limit for input that is not a valid request.
	lingerGarbageBytes = 256 << 10
)

// rejectRequest replies to a protocol error and starts closing the connection. Further input is read and discarded,
// because closing a socket with unread data resets it and may lose the reply.
func (c *conn) rejectRequest() {
	kind, isOverBudget := "OOM ", errors.As(c.group.err, new(overBudgetError))
	if !isOverBudget {
		kind = "ERR "
		c.server.stats.protocolErrors.Add(1)
	}
	r := command.Reply{Buf: c.out, Proto: c.proto}
	r.Error(kind + c.group.err.Error())
	c.out = r.Buf
	c.unsent = c.out
	c.discardLeft = lingerGarbageBytes
	if isOverBudget || errors.As(c.group.err, new(tooLongError)) {
		c.discardLeft = lingerBytes
	}
}

// discardInput discards the input read after a protocol error and asks for more.
func (c *conn) discardInput() need {
	if c.hasRepliesAhead() {
		c.ahead.input.drain(func([]byte) {})
		return needWritable
	}
	if c.linger == nil {
		if c.socket.CloseWrite() != nil {
			return needClose
		}
		c.linger = time.AfterFunc(lingerTime, func() { c.close() })
	}
	c.linger.Reset(lingerTime)
	if c.discardLeft -= c.parser.discard(); c.discardLeft <= 0 {
		return needClose
	}
	return needInput
}

// resetCall returns the group's i-th call, initialized for a new command.
func (c *conn) resetCall(i int, spec *command.Spec, args [][]byte) *command.Call {
	if i == maxRetainedCalls && i == len(c.calls) {
		all := c.allCalls.Value()
		if all != nil {
			c.calls = *all
		}
	}
	if i == len(c.calls) {
		c.calls = append(c.calls, command.NewCall(spec, args, c.proto))
		return c.calls[i]
	}
	call := c.calls[i]
	call.Reset(spec, args, c.proto)
	return call
}
