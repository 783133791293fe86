package resp

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
)

const (
	// A connection retains up to maxRetainedCalls calls for its next pipeline, a reply buffer of up to maxRetainedReply
	// bytes for each, and capacity for maxRetainedArgs arguments.
	keepCalls = 256
	keepReply = 16 << 10
	keepArgs  = 4096
	// maxRetainedOutput is the size of the output buffer that a connection retains. The replies to a larger pipeline
	// are flushed whenever they reach this size.
	keepOutput = 64 << 10
	// writeChunkBytes is how much of a long reply a client must read within Options.WriteTimeout.
	pieceBytes = 1 << 20
)

// need is the event that a connection is waiting for.
type need uint8

const (
	nothing   need = iota
	needInput      // more input from the client
	needRoom       // space in the socket's send buffer
	needCalls      // completion of in-flight work, which resumes the connection
	needEnd        // the driver must close the connection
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
	stir(c *conn)
}

// clientSocket is the write side of a client's connection.
type wire interface {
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
	server *Server
	driver driver
	wire   wire
	inline bool // submit every call on the driver's goroutine; see Session
	id     uint64
	remote string
	local  string
	since  time.Time
	shard  *shard // where statistics are counted
	port   port
	client command.Client // marked as disconnected when the peer closes the connection
	identity
	whereabouts

	parser parser
	slab   [][]byte // arguments of the commands being served
	calls  []*command.Call
	group  group
	out    []byte // buffered replies
	rest   []byte // the part of out, or of one long reply, that is not yet written
	tail   []byte // written after unsent
	pushed pushed // push messages
	window int    // maximum number of calls in a group
	asked  int    // calls submitted to the backend for the current pipeline
	// readAt is when the commands being served were read.
	began time.Time
	// groupStart is when the current group started.
	groupBegan time.Time
	// inFlight counts asynchronous operations. The one that finishes last resumes the connection.
	open    atomic.Int32
	endCall func(*command.Call) // calls finishInFlight; cached to avoid an allocation per call

	backpressure backpressure
	requests     requestMemory

	proto    uint8
	readAny  bool
	closing  bool          // close after sending the pending replies
	nap      time.Duration // delay before the next reply
	dropping int           // bytes still to discard after a protocol error; 0 if there was none
	linger   *time.Timer   // closes a connection that goes silent after a protocol error
	// CLIENT REPLY state: suppress all replies, the reply to the command after the next, or the reply to the next
	// command.
	replyOff, skipNext, skip bool

	// replyDeferred is set by a handler whose call another goroutine will complete.
	unanswered bool
	uncounted  []uncounted // in the current EXEC
	subscribed

	replConf replConf
	copying  *copying // nil unless an RDB file is being sent
	tracked  *tracked // nil unless CLIENT TRACKING is on

	multi   *transaction // nil outside of MULTI
	watched []command.Watched

	unblocked atomic.Uint32 // any goroutine may set it
	awaited   atomic.Pointer[awaited]

	refusal command.Reply // error reply for the last rejected command

	// Shared with the monitor goroutine and with other connections' CLIENT commands.
	active       atomic.Int64 // Unix nanoseconds
	waiting      atomic.Bool
	monitors     atomic.Bool  // the client has sent MONITOR
	writingSince atomic.Int64 // Unix nanoseconds; 0 if not writing
	lastCommand  atomic.Pointer[command.Spec]
	seenTracked  atomic.Pointer[tracked] // copy of tracking
	queued       atomic.Int32            // commands since MULTI, or notQueueing
	// Sizes in bytes as of the last commands: unparsed input, free space in the input buffer, capacity of the output
	// buffer, and commands queued since MULTI.
	unparsed, inputRoom, outputRoom, queuedBytes atomic.Int64
	writing                                      atomic.Int64 // size of the write in progress
	mu                                           sync.Mutex
	about                                        about // guarded by mu
}

// clientAttrs holds the attributes of a connection that CLIENT commands report.
type about struct {
	name, libName, libVersion string
	proto                     uint8
	noEvict, noTouch          bool
	readAny                   bool
}

func newConn(s *Server, socket net.Conn) *conn {
	c := &conn{
		server: s,
		id:     s.nextID.Add(1),
		remote: socket.RemoteAddr().String(),
		local:  socket.LocalAddr().String(),
		since:  time.Now(),
		parser: newParser(s.options.MaxBulkBytes, s.options.MaxRequestBytes),
		window: minWindow,
		proto:  2,
	}
	c.endCall = func(*command.Call) { c.ended() }
	c.about.proto = 2
	c.openHolds()
	c.shard = s.stats.shard(c.id)
	c.active.Store(c.since.UnixNano())
	c.waiting.Store(true)
	c.queued.Store(notQueueing)
	c.knowUsers()
	return c
}

// finishInFlight records that an asynchronous operation has finished. Any goroutine may call it.
func (c *conn) ended() {
	if c.open.Add(-1) == 0 {
		c.driver.resume(c)
	}
}

// onRead processes n bytes that were read into the parser's buffer.
func (c *conn) heard(n int) need {
	if c.parser.isEmpty() {
		c.asked = 0
	}
	c.parser.filled(n)
	c.unparsed.Store(int64(len(c.parser.buf) - c.parser.start)) // so that CLIENT INFO counts its own bytes
	c.shard.bytesIn.Add(uint64(n))
	c.began = time.Now()
	c.groupBegan = c.began
	c.active.Store(c.began.UnixNano())
	if n := c.takePushed(); n != nothing { // these messages predate the commands
		return n
	}
	return c.proceed()
}

// proceed serves buffered commands until it would block, and returns the event to wait for.
func (c *conn) proceed() need {
	for {
		if len(c.rest) > 0 {
			if n := c.send(); n != nothing {
				return n
			}
		}
		switch g := &c.group; {
		case c.dropping > 0:
			return c.drop()
		case g.held:
			if c.open.Load() > 0 {
				return c.sendOr(needCalls)
			}
			if c.nap == 0 && c.client.HasLeft() {
				return needEnd // the client disconnected during CLIENT PAUSE
			}
			g.held = false
			c.nap, c.began = 0, time.Now()
			c.groupBegan = c.began
			c.checkAgain()
			if c.execute() {
				return needCalls
			}
		case g.begun:
			if n := c.collect(); n != nothing {
				return n
			}
		case c.fillGroup():
			if c.begin() {
				return needCalls
			}
		case g.err != nil:
			c.refuse()
		default:
			return c.endRound()
		}
	}
}

// endRound flushes the replies once the buffer holds no complete command.
func (c *conn) endRound() need {
	c.tidy() // before flushing, so that CLIENT LIST reflects every command that was answered
	if n := c.sendOr(nothing); n != nothing {
		return n
	}
	if cap(c.out) > 2*keepOutput {
		c.out = nil
	}
	if c.copying != nil {
		return c.copyOn()
	}
	if c.closing || c.server.draining.Load() {
		return needEnd
	}
	if n := c.reserveInput(); n != nothing {
		return n
	}
	if c.group.err != nil {
		return c.proceed()
	}
	return needInput
}

// trimBuffers frees the memory that only large pipelines need and publishes the buffer sizes.
func (c *conn) tidy() {
	clear(c.slab)
	c.forgetNames()
	if c.slab = c.slab[:0]; cap(c.slab) > keepArgs {
		c.slab = nil
	}
	if len(c.calls) > keepCalls {
		c.calls = append([]*command.Call(nil), c.calls[:keepCalls]...)
	}
	unparsed := len(c.parser.buf) - c.parser.start
	c.unparsed.Store(int64(unparsed))
	c.inputRoom.Store(int64(cap(c.parser.buf) - unparsed))
	c.outputRoom.Store(int64(cap(c.out)))
}

// send writes the unsent bytes. Once all are written, it resets the output buffer.
func (c *conn) send() need {
	if c.writingSince.Load() == 0 {
		c.writing.Store(int64(len(c.rest) + len(c.tail)))
		c.writingSince.Store(time.Now().UnixNano()) // lets the monitor close clients that do not read
	}
	for len(c.rest) > 0 {
		piece := c.rest[:min(len(c.rest), pieceBytes)]
		n, err := c.wire.Write(piece)
		c.shard.bytesOut.Add(uint64(n))
		c.rest = c.rest[n:]
		if n > 0 && len(c.rest) > 0 {
			c.writingSince.Store(time.Now().UnixNano()) // any progress restarts the timeout
		}
		switch {
		case err != nil:
			return needEnd
		case n < len(piece):
			return needRoom
		}
		if len(c.rest) == 0 {
			c.rest, c.tail = c.tail, nil
		}
	}
	c.writingSince.Store(0)
	c.writing.Store(0)
	c.rest, c.out = nil, c.out[:0]
	return nothing
}

// flushThen sends the buffered replies and push messages. It returns other if everything was written.
func (c *conn) sendOr(other need) need {
	if n := c.takePushed(); n != nothing {
		return n
	}
	if n := c.flush(); n != nothing {
		return n
	}
	return other
}

// flush sends the output buffer.
func (c *conn) flush() need {
	if c.rest = c.out; len(c.rest) == 0 {
		return nothing
	}
	return c.send()
}

const (
	// lingerTime is how long to wait for further input after a protocol error.
	lingerTime = 500 * time.Millisecond
	// lingerBytes is how much of an oversized request is discarded before closing. It is the largest request that Redis
	// clients send; many send the whole request before reading the reply.
	lingerBytes = 512 << 20
	// lingerGarbageBytes is the same limit for input that is not a valid request.
	lingerNoise = 256 << 10
)

// rejectRequest replies to a protocol error and starts closing the connection. Further input is read and discarded,
// because closing a socket with unread data resets it and may lose the reply.
func (c *conn) refuse() {
	kind, isOverBudget := "OOM ", errors.As(c.group.err, new(overBudget))
	if !isOverBudget {
		kind = "ERR "
		c.server.stats.protocolErrors.Add(1)
	}
	r := command.Reply{Buf: c.out, Proto: c.proto}
	r.Error(kind + c.group.err.Error())
	c.out = r.Buf
	c.rest = c.out
	c.dropping = lingerNoise
	if isOverBudget || errors.As(c.group.err, new(tooLong)) {
		c.dropping = lingerBytes
	}
}

// discardInput discards the input read after a protocol error and asks for more.
func (c *conn) drop() need {
	if c.linger == nil {
		if c.wire.CloseWrite() != nil {
			return needEnd
		}
		c.linger = time.AfterFunc(lingerTime, func() { c.wire.Close() })
	}
	c.linger.Reset(lingerTime)
	if c.dropping -= c.parser.forget(); c.dropping <= 0 {
		return needEnd
	}
	return needInput
}

// resetCall returns the group's i-th call, initialized for a new command.
func (c *conn) call(i int, spec *command.Spec, args [][]byte) *command.Call {
	if i == len(c.calls) {
		c.calls = append(c.calls, command.NewCall(spec, args, c.proto))
		return c.calls[i]
	}
	call := c.calls[i]
	call.Reset(spec, args, c.proto)
	return call
}
