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
	// keepCalls is how many calls a connection keeps for its next pipeline,
	// keepReply the reply room of each, and keepArgs how many arguments there
	// is room for.
	keepCalls = 256
	keepReply = 16 << 10
	keepArgs  = 4096
	// keepOutput is the output room that a connection keeps; larger pipelines
	// of replies are written when they have grown to it.
	keepOutput = 64 << 10
	// pieceBytes is how much of a long reply a client has to take within
	// Options.WriteTimeout.
	pieceBytes = 1 << 20
)

// need is what a connection waits for before it can go on.
type need uint8

const (
	nothing   need = iota
	needInput      // more from the client
	needRoom       // the client has to take replies first
	needCalls      // what is under way: the driver is told when it has ended
	needEnd        // its end
)

// driver runs connections: a loop many, a goroutine one. It calls proceed when there is
// what the connection needs.
type driver interface {
	// submit has the backend execute calls soon. The slice is not kept.
	submit(calls []*command.Call)
	// resume says that what the connection had under way has ended. Any goroutine may
	// call it.
	resume(c *conn)
	// stir has a connection go on that may wait for its client: somebody has pushed a message, or
	// the server stops. Any goroutine may call it.
	stir(c *conn)
}

// wire is the way to the client.
type wire interface {
	// Write returns less than all, and no error, when the client does not take more
	// now. It then tells the driver when there is room.
	Write(b []byte) (int, error)
	// CloseWrite tells the client that nothing more comes.
	CloseWrite() error
	// Close ends the connection for good. Any goroutine may call it.
	Close() error
}

// conn is one client. It does nothing by itself: see driver. Its fields belong to the
// driver, except where it says otherwise.
type conn struct {
	server *Server
	driver driver
	wire   wire
	inline bool // every call is submitted on the driver's goroutine: see Session
	id     uint64
	remote string
	local  string
	since  time.Time
	shard  *shard // of the statistics
	port   port
	client command.Client // leaves when its end of the connection is closed
	identity
	whereabouts

	parser parser
	slab   [][]byte // the arguments of the commands that are being served
	calls  []*command.Call
	group  group
	out    []byte // replies that were put together
	rest   []byte // what of them, or of one long reply, the client has yet to take
	tail   []byte // what it takes after that
	pushed pushed // messages that are no replies
	window int    // calls that one group may have
	asked  int    // calls that the backend got of what the client sent at once
	// began is when the commands that are being served were read.
	began time.Time
	// groupBegan is when the group began that is being served.
	groupBegan time.Time
	// open counts what is under way. Whoever ends the last of it resumes the connection.
	open    atomic.Int32
	endCall func(*command.Call) // ended, so that a call allocates nothing

	backpressure backpressure
	requests     requestMemory

	proto    uint8
	readAny  bool
	closing  bool          // after the replies that are under way
	nap      time.Duration // before the next reply
	dropping int           // bytes that are still read and dropped after a violation; 0: there was none
	linger   *time.Timer   // ends a connection that is silent after a violation
	// What CLIENT REPLY has set: no replies, none to the command after the
	// next one, none to the next one.
	replyOff, skipNext, skip bool

	// unanswered: others complete the call of the command that is being answered.
	unanswered bool
	uncounted  []uncounted // of EXEC
	subscribed

	replConf replConf
	copying  *copying // a file that the client gets; nil: none
	tracked  *tracked // nil: the client does not track

	multi   *transaction // nil outside of MULTI
	watched []command.Watched

	unblocked atomic.Uint32 // how a wait is ended before its time; any goroutine may set it
	awaited   atomic.Pointer[awaited]

	refusal command.Reply // of a command that was not found

	// Shared with the monitor and with CLIENT commands of other connections.
	active       atomic.Int64 // when it last did something, Unix nanoseconds
	waiting      atomic.Bool  // for the client
	monitors     atomic.Bool  // it has sent MONITOR
	writingSince atomic.Int64 // Unix nanoseconds; 0: not writing
	lastCommand  atomic.Pointer[command.Spec]
	seenTracked  atomic.Pointer[tracked] // what tracked is
	queued       atomic.Int32            // commands since MULTI, or notQueueing
	// Bytes, as they were after the last commands: of an unfinished command, of the
	// rest of that buffer, of the room for replies; and of what was queued since MULTI.
	unparsed, inputRoom, outputRoom, queuedBytes atomic.Int64
	writing                                      atomic.Int64 // bytes that the client is to take
	mu                                           sync.Mutex
	about                                        about // guarded by mu
}

// about is what CLIENT commands say of a connection.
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

// ended notes the end of something that was under way. Any goroutine may call it.
func (c *conn) ended() {
	if c.open.Add(-1) == 0 {
		c.driver.resume(c)
	}
}

// heard takes note of bytes that were read into the parser's room, and goes on.
func (c *conn) heard(n int) need {
	if c.parser.isEmpty() {
		c.asked = 0
	}
	c.parser.filled(n)
	c.unparsed.Store(int64(len(c.parser.buf) - c.parser.start)) // CLIENT INFO is in it itself
	c.shard.bytesIn.Add(uint64(n))
	c.began = time.Now()
	c.groupBegan = c.began
	c.active.Store(c.began.UnixNano())
	if n := c.takePushed(); n != nothing { // they came before the commands
		return n
	}
	return c.proceed()
}

// proceed serves what the buffer holds, as far as that is possible now, and returns what
// it needs to go on.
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
				return needEnd // CLIENT PAUSE has outlasted it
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

// endRound sends the replies when the buffer holds no whole command any more.
func (c *conn) endRound() need {
	c.tidy() // first, so that CLIENT LIST knows of commands whose replies have arrived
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

// tidy gives back what only large pipelines need, and notes what the connection has.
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

// send lets the client take the rest. When it has all, the replies that were put
// together are gone.
func (c *conn) send() need {
	if c.writingSince.Load() == 0 {
		c.writing.Store(int64(len(c.rest) + len(c.tail)))
		c.writingSince.Store(time.Now().UnixNano()) // the monitor ends who does not read
	}
	for len(c.rest) > 0 {
		piece := c.rest[:min(len(c.rest), pieceBytes)]
		n, err := c.wire.Write(piece)
		c.shard.bytesOut.Add(uint64(n))
		c.rest = c.rest[n:]
		if n > 0 && len(c.rest) > 0 {
			c.writingSince.Store(time.Now().UnixNano()) // it reads, however long that takes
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

// sendOr sends what was put together, and what was pushed. If the client takes it, something else
// is needed.
func (c *conn) sendOr(other need) need {
	if n := c.takePushed(); n != nothing {
		return n
	}
	if n := c.flush(); n != nothing {
		return n
	}
	return other
}

// flush sends what was put together.
func (c *conn) flush() need {
	if c.rest = c.out; len(c.rest) == 0 {
		return nothing
	}
	return c.send()
}

const (
	// lingerTime is how long a client may pause that goes on sending after a violation.
	lingerTime = 500 * time.Millisecond
	// lingerBytes is the most that it may send of a request that is too long. It is the longest one that
	// clients of Redis know: many send all of it before they look at the answer.
	lingerBytes = 512 << 20
	// lingerNoise is the same for anything else, which is no request at all.
	lingerNoise = 256 << 10
)

// refuse answers a violation of the protocol and ends the connection. What the
// client is still sending is read and dropped, for closing a socket with unread bytes
// would take the answer back.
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

// drop forgets what was read after a violation, and has more of it read.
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

// call returns the i-th call of the group, made new.
func (c *conn) call(i int, spec *command.Spec, args [][]byte) *command.Call {
	if i == len(c.calls) {
		c.calls = append(c.calls, command.NewCall(spec, args, c.proto))
		return c.calls[i]
	}
	call := c.calls[i]
	call.Reset(spec, args, c.proto)
	return call
}
