package resp

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// loop is a goroutine that serves many connections. In each round it asks epoll which
// clients have sent something, parses that, gives the backend the commands of all of them
// at once, and answers those whose commands have ended. With a goroutine for each
// connection somebody would have to be woken for each: beside that, a command costs
// little.
//
// The loop waits in Go's own poller, which takes the epoll instance for one more
// connection. So no thread blocks for it.
type loop struct {
	server *Server
	epoll  int
	poll   syscall.RawConn // of epoll
	file   *os.File        // that poll belongs to
	look   func(uintptr) bool

	mu      sync.Mutex
	resumed []*conn // that have news; guarded by mu
	asleep  bool    // the loop has to be woken; guarded by mu
	woken   bool    // it was, by a deadline that has to go again; guarded by mu
	over    bool    // no connection is left, and none will come; guarded by mu

	// Owned by the goroutine.

	conns  []*conn // by the number that epoll knows them by; nil where one is free
	free   []int32
	news   []*conn // resumed of the last round, for its memory
	hungry []*conn // have sent more than was read
	batch  []*command.Call
	events [128]unix.EpollEvent
	ready  int // how many of them there are
	heard  int // events since the loop last let others run
	// partial are connections with calls under way that may hold up replies of others; the
	// timer looks after them.
	partial []*conn
	timer   *time.Timer
	graced  bool // the timer runs
}

// polled is what a loop knows of a connection, and its wire.
type polled struct {
	number   int32 // in conns; -1 before it is there
	need     need
	readable bool // there may be something to read
	ended    bool // nothing more is heard from the socket after what is readable
	listed   bool // in partial
	hungry   bool // in the loop's list of that name

	mu     sync.Mutex
	socket int // -1: closed; guarded by mu
}

// yieldAfter is after how many events a loop lets others run. Until then they may have no
// processor: Go's monitor interrupts a goroutine only after some 10 ms. Eight events take
// 0.1 to 0.3 ms. After 64 the hand-overs of a node that stops took up to twice as long,
// because each has a dozen steps.
const yieldAfter = 8

// longAgo is the deadline that ends a loop's sleep. Go's poller then has the goroutine run
// without asking the system for anything.
var longAgo = time.Unix(1, 0)

func newLoop(s *Server) (*loop, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	l := &loop{server: s, epoll: epoll}
	l.look = l.seeEvents // made once: it would be an allocation a round
	if err = unix.SetNonblock(epoll, true); err == nil {
		l.file = os.NewFile(uintptr(epoll), "epoll")
		if err = l.file.SetReadDeadline(time.Time{}); err == nil { // else Go's poller did not take it
			l.poll, err = l.file.SyscallConn()
		}
	}
	if err != nil {
		l.close()
		return nil, err
	}
	l.timer = time.AfterFunc(time.Hour, func() { l.resume(nil) })
	l.timer.Stop()
	return l, nil
}

func (l *loop) close() {
	if l.file != nil {
		l.file.Close()
	} else {
		unix.Close(l.epoll)
	}
}

// take makes a connection the loop's, which begins with it when it is resumed. It returns
// false if it cannot.
func (l *loop) take(c *conn, socket net.Conn) bool {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return false
	}
	own := -1
	if raw.Control(func(fd uintptr) { own, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }) != nil || err != nil {
		return false
	}
	socket.Close() // Go's poller has no more to do with it
	c.driver, c.wire = l, &polled{number: -1, need: needInput, socket: own}
	return true
}

// submit implements driver.
func (l *loop) submit(calls []*command.Call) { l.batch = append(l.batch, calls...) }

// resume implements driver.
func (l *loop) resume(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resumed = append(l.resumed, c)
	l.wake()
}

// wake ends the loop's sleep. The caller holds mu.
func (l *loop) wake() {
	if l.asleep {
		l.asleep, l.woken = false, true
		_ = l.file.SetReadDeadline(longAgo) // it worked with the same file before
	}
}

// stir implements driver.
func (l *loop) stir(c *conn) { l.resume(c) }

// stop ends the loop when it has no connections.
func (l *loop) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.over = true
	l.wake()
}

// run is the goroutine.
func (l *loop) run() {
	defer l.close()
	for l.await() {
		for i := range l.events[:l.ready] {
			l.hear(&l.events[i])
		}
		if l.heard += l.ready; l.heard >= yieldAfter {
			l.heard = 0
			runtime.Gosched() // clients that never pause must not keep the rest of the node waiting
		}
		l.ready = 0
		l.feed()
		l.submitBatch()
		l.goOn()
	}
}

// await returns when there is something to do, or false when there never will be.
func (l *loop) await() bool {
	l.mu.Lock()
	if len(l.resumed) > 0 || len(l.hungry) > 0 {
		l.mu.Unlock()
		l.seeEvents(0)
		return true
	}
	if l.over {
		l.mu.Unlock()
		return false
	}
	l.asleep = true
	l.mu.Unlock()
	err := l.poll.Read(l.look)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = false
	if l.woken {
		l.woken = false
		err = l.file.SetReadDeadline(time.Time{})
	}
	return err == nil
}

// seeEvents asks epoll what has happened, without waiting. It tells whether that was
// anything.
func (l *loop) seeEvents(uintptr) bool {
	n, err := unix.EpollWait(l.epoll, l.events[:], 0)
	if err != nil { // interrupted
		n = 0
	}
	l.ready = n
	return n > 0
}

// hear takes note of what happened to a socket.
func (l *loop) hear(e *unix.EpollEvent) {
	c := l.conns[e.Fd]
	if c == nil {
		return // it ended in this round
	}
	p := c.wire.(*polled)
	if e.Events&^unix.EPOLLOUT != 0 {
		p.readable = true
		if e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
			p.ended = true
			c.client.Leave()
		}
	}
	switch {
	case p.need == needRoom && e.Events&^unix.EPOLLIN != 0:
		l.next(c, p, c.proceed())
	case p.need == needInput && p.readable:
		l.read(c, p)
	}
}

// read takes what a client has sent, as far as there is room, and serves it.
func (l *loop) read(c *conn, p *polled) {
	room := c.parser.room()
	n, err := syscall.Read(p.socket, room)
	switch {
	case errors.Is(err, unix.EAGAIN):
		p.readable = false
	case errors.Is(err, unix.EINTR):
		l.isHungry(c, p)
	case err != nil || n == 0:
		l.end(c, p)
	default:
		p.readable = n == len(room) || p.ended // epoll tells of what comes later
		c.waiting.Store(false)
		l.next(c, p, c.heard(n))
	}
}

// next notes what a connection needs.
func (l *loop) next(c *conn, p *polled, n need) {
	p.need = n
	switch n {
	case needEnd:
		l.end(c, p)
	case needInput:
		c.waiting.Store(true)
		if p.readable {
			l.isHungry(c, p) // the others first
		}
	case needCalls:
		if !p.listed && (c.group.size > 1 || len(c.out) > 0 || c.pushed.owed.Load() > 0) {
			p.listed = true
			l.partial = append(l.partial, c)
		}
	}
}

// isHungry has a connection read from in the next round.
func (l *loop) isHungry(c *conn, p *polled) {
	if !p.hungry {
		p.hungry = true
		l.hungry = append(l.hungry, c)
	}
}

// feed reads on from those that sent more than was read in the last round.
func (l *loop) feed() {
	n := len(l.hungry)
	for _, c := range l.hungry[:n] {
		p := c.wire.(*polled)
		p.hungry = false
		if p.need == needInput && p.readable {
			l.read(c, p)
		}
	}
	l.hungry = l.hungry[:copy(l.hungry, l.hungry[n:])]
}

// submitBatch gives the backend what this round has brought.
func (l *loop) submitBatch() {
	if len(l.batch) > 0 {
		l.server.options.Backend.Submit(l.batch)
		clear(l.batch)
		l.batch = l.batch[:0]
	}
}

// goOn goes on with the connections that have news.
func (l *loop) goOn() {
	l.mu.Lock()
	l.news, l.resumed = l.resumed, l.news[:0]
	l.mu.Unlock()
	for i, c := range l.news {
		l.news[i] = nil
		if c == nil {
			l.graced = false // the timer's
			l.flushPartial()
			continue
		}
		p := c.wire.(*polled)
		if p.number < 0 && !l.begin(c, p) || p.need == needEnd {
			continue
		}
		l.next(c, p, c.proceed())
	}
	if len(l.partial) > 0 && !l.graced {
		l.graced = true
		l.timer.Reset(flushGrace)
	}
	l.submitBatch()
}

// flushPartial sends replies that have waited for others of their group long enough.
func (l *loop) flushPartial() {
	waiting := l.partial
	l.partial = nil
	now := time.Now()
	for _, c := range waiting {
		p := c.wire.(*polled)
		p.listed = false
		if p.need != needCalls {
			continue
		}
		if now.Sub(c.groupBegan) < flushGrace {
			l.next(c, p, needCalls)
		} else {
			l.next(c, p, c.proceed())
		}
	}
}

// begin has epoll tell of a new connection.
func (l *loop) begin(c *conn, p *polled) bool {
	if n := len(l.free); n > 0 {
		p.number, l.free = l.free[n-1], l.free[:n-1]
		l.conns[p.number] = c
	} else {
		p.number = int32(len(l.conns))
		l.conns = append(l.conns, c)
	}
	err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, p.socket, &unix.EpollEvent{
		Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET, Fd: p.number,
	})
	if err != nil {
		l.server.options.Logger.Warn("failed to serve a connection", "client", c.id, "error", err)
		l.end(c, p)
	}
	return err == nil
}

// end closes a connection. What it has under way ends later, and nobody is told.
func (l *loop) end(c *conn, p *polled) {
	p.need = needEnd
	l.conns[p.number] = nil
	l.free = append(l.free, p.number)
	p.mu.Lock()
	unix.Close(p.socket)
	p.socket = -1
	p.mu.Unlock()
	l.server.left(c)
}

// hungUp tells whether a client has closed its end of a socket, or the socket is closed,
// even if there is more to be read.
func hungUp(socket net.Conn) bool {
	raw, err := rawConn(socket)
	if raw == nil {
		return err != nil
	}
	gone := false
	err = raw.Control(func(fd uintptr) { gone = hasHungUp(fd) })
	return err != nil || gone
}

// untilHungUp returns true when a client has closed its end of a socket that nobody reads from, or
// false when its read deadline has passed.
func untilHungUp(socket net.Conn) bool {
	raw, _ := rawConn(socket)
	return raw != nil && raw.Read(hasHungUp) == nil
}

// rawConn returns what a TCP connection is made of; nil: it is none, or it is closed.
func rawConn(socket net.Conn) (syscall.RawConn, error) {
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return nil, nil //nolint:nilnil // it is neither open nor closed
	}
	return tcp.SyscallConn()
}

func hasHungUp(fd uintptr) bool {
	events := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	_, _ = unix.Poll(events, 0) // interrupted: the next look tells
	return events[0].Revents != 0
}

// Write implements wire.
func (p *polled) Write(b []byte) (int, error) {
	for {
		n, err := syscall.Write(p.socket, b)
		switch {
		case err == nil:
			return n, nil
		case errors.Is(err, unix.EAGAIN):
			return 0, nil
		case !errors.Is(err, unix.EINTR):
			return 0, err
		}
	}
}

// CloseWrite implements wire.
func (p *polled) CloseWrite() error { return unix.Shutdown(p.socket, unix.SHUT_WR) }

// Close implements wire: epoll tells the loop, which ends the connection.
func (p *polled) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.socket < 0 {
		return net.ErrClosed
	}
	return unix.Shutdown(p.socket, unix.SHUT_RDWR)
}
