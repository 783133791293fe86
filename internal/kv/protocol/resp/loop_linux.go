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

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/tcp"
)

// loop is an event loop that serves many connections on one goroutine. In each round it polls epoll for readable
// sockets, parses their input, submits the commands of all clients as one batch, and replies to completed commands. A
// goroutine per connection would need a wakeup for each, which costs more than a typical command.
//
// The loop waits in the Go runtime's poller, which treats the epoll instance as another file, so it does not block a
// thread.
type loop struct {
	server   *Server
	epoll    int
	poll     syscall.RawConn // raw handle of the epoll instance
	file     *os.File        // owns poll
	pollFunc func(uintptr) bool

	mu      sync.Mutex
	resumed []*conn // connections to run; guarded by mu
	asleep  bool    // the loop needs a wakeup; guarded by mu
	woken   bool    // wake set a deadline that must be cleared; guarded by mu
	stopped bool    // no connections remain or will be added; guarded by mu

	// Owned by the goroutine.

	conns        []*conn // indexed by slot; nil if the slot is free
	free         []int32
	resumedSpare []*conn // the previous resumed slice, kept for reuse
	unread       []*conn // connections with input left to read
	batch        []*command.Call
	events       [128]unix.EpollEvent
	ready        int // number of valid entries in events
	sinceYield   int // events handled since the last yield
	// partial lists connections whose in-flight calls may be holding back completed replies. The timer flushes them.
	partial    []*conn
	timer      *time.Timer
	timerArmed bool
}

// polledSocket is a loop's per-connection state. It implements clientSocket.
type polledSocket struct {
	slot      int32 // index in loop.conns; -1 until registered
	need      need
	readable  bool // input may be available
	hungUp    bool // no further events will follow the remaining input
	inPartial bool // listed in loop.partial
	inUnread  bool // listed in loop.unread

	mu sync.Mutex
	fd int // -1 if closed; guarded by mu
}

// yieldAfter is the number of events after which a loop yields. Until then other goroutines may get no CPU, because the
// runtime preempts only after about 10 ms. Eight events take 0.1 to 0.3 ms. With 64, the leadership transfers of a
// stopping node, which have a dozen steps each, took up to twice as long.
const yieldAfter = 8

// pastDeadline is the deadline that wakes a sleeping loop. The runtime's poller then schedules the goroutine without a
// system call.
var pastDeadline = time.Unix(1, 0)

func newLoop(s *Server) (*loop, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	l := &loop{server: s, epoll: epoll}
	l.pollFunc = l.pollEvents // bound once to avoid an allocation per round
	if err = unix.SetNonblock(epoll, true); err == nil {
		l.file = os.NewFile(uintptr(epoll), "epoll")
		if err = l.file.SetReadDeadline(time.Time{}); err == nil { // fails if the runtime cannot poll the file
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

// take transfers a connection to the loop, which starts serving it when it is first resumed. It returns false if the
// socket is not supported.
func (l *loop) take(c *conn, socket net.Conn) bool {
	plain, ok := socket.(*net.TCPConn)
	if !ok {
		return false
	}
	raw, err := plain.SyscallConn()
	if err != nil {
		return false
	}
	own := -1
	if raw.Control(func(fd uintptr) { own, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }) != nil || err != nil {
		return false
	}
	socket.Close() // removes it from the runtime's poller
	c.driver, c.socket = l, &polledSocket{slot: -1, need: needInput, fd: own}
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

// wake wakes the loop. The caller holds mu.
func (l *loop) wake() {
	if l.asleep {
		l.asleep, l.woken = false, true
		_ = l.file.SetReadDeadline(pastDeadline) // already succeeded on this file in newLoop
	}
}

// interrupt implements driver.
func (l *loop) interrupt(c *conn) { l.resume(c) }

// stop ends the loop. It must have no connections left.
func (l *loop) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.wake()
}

// run is the loop's goroutine.
func (l *loop) run() {
	defer l.close()
	for l.await() {
		for i := range l.events[:l.ready] {
			l.handleEvent(&l.events[i])
		}
		if l.sinceYield += l.ready; l.sinceYield >= yieldAfter {
			l.sinceYield = 0
			runtime.Gosched() // busy clients must not starve the rest of the node
		}
		l.ready = 0
		l.readScheduled()
		l.submitBatch()
		l.runResumed()
	}
}

// await blocks until there is work. It returns false once the loop is stopped.
func (l *loop) await() bool {
	l.mu.Lock()
	if len(l.resumed) > 0 || len(l.unread) > 0 {
		l.mu.Unlock()
		l.pollEvents(0)
		return true
	}
	if l.stopped {
		l.mu.Unlock()
		return false
	}
	l.asleep = true
	l.mu.Unlock()
	err := l.poll.Read(l.pollFunc)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = false
	if l.woken {
		l.woken = false
		err = l.file.SetReadDeadline(time.Time{})
	}
	return err == nil
}

// pollEvents polls epoll without blocking and reports whether there are events.
func (l *loop) pollEvents(uintptr) bool {
	n, err := unix.EpollWait(l.epoll, l.events[:], 0)
	if err != nil { // interrupted
		n = 0
	}
	l.ready = n
	return n > 0
}

// handleEvent handles one epoll event.
func (l *loop) handleEvent(e *unix.EpollEvent) {
	c := l.conns[e.Fd]
	if c == nil {
		return // closed earlier in this round
	}
	p := c.socket.(*polledSocket)
	if e.Events&^unix.EPOLLOUT != 0 {
		p.readable = true
		if e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0 {
			l.hangUp(c, p)
		}
	}
	switch {
	case (p.need == needWritable || c.hasRepliesAhead()) && e.Events&^unix.EPOLLIN != 0:
		l.setNeed(c, p, c.proceed())
	default:
		l.serveInput(c, p)
	}
}

// hangUp records that no input follows what the socket has received.
func (l *loop) hangUp(c *conn, p *polledSocket) {
	if p.hungUp {
		return
	}
	p.hungUp = true
	c.onHangUp(silence(p.fd))
	if p.need == needCalls {
		c.limitGrace()
	}
}

// serveInput reads once, if there is input that the connection can use.
func (l *loop) serveInput(c *conn, p *polledSocket) {
	switch {
	case p.need == needInput && c.hasInputAhead():
		c.awaitingInput.Store(false)
		l.setNeed(c, p, c.serveInputAhead())
	case p.need == needClose || !p.readable:
	case p.need == needInput:
		l.read(c, p)
	case !p.hungUp: // otherwise the client has finished sending
		l.readAhead(c, p)
	}
}

// read reads once into the connection's buffer and serves the input.
func (l *loop) read(c *conn, p *polledSocket) {
	switch n, ended := p.read(c.parser.readBuffer()); {
	case ended:
		l.setNeed(c, p, c.onInputEnd())
	case n > 0:
		c.awaitingInput.Store(false)
		l.setNeed(c, p, c.onRead(n))
	}
}

// readAhead reads once on behalf of a connection that is waiting for something else, if it wants to.
func (l *loop) readAhead(c *conn, p *polledSocket) {
	buf := c.readAheadBuffer()
	if buf == nil {
		return
	}
	n, ended := p.read(buf)
	if ended {
		l.hangUp(c, p)
	}
	l.setNeed(c, p, c.onReadAhead(n))
}

// setNeed records a connection's next need and acts on it.
func (l *loop) setNeed(c *conn, p *polledSocket, n need) {
	p.need = n
	switch n {
	case needClose:
		l.closeConn(c, p)
		return
	case needInput:
		c.awaitingInput.Store(true)
	case needCalls:
		c.limitGrace()
		if !p.inPartial && (c.group.size > 1 || len(c.out) > 0 || c.pushes.pendingBytes.Load() > 0) {
			p.inPartial = true
			l.partial = append(l.partial, c)
		}
	}
	if n == needInput && c.hasInputAhead() || p.readable && (n == needInput || c.mayReadAhead()) {
		l.scheduleRead(c, p) // serve other connections first
	}
}

// scheduleRead schedules a read from the connection in the next round.
func (l *loop) scheduleRead(c *conn, p *polledSocket) {
	if !p.inUnread {
		p.inUnread = true
		l.unread = append(l.unread, c)
	}
}

// readScheduled reads from the connections that have input left over.
func (l *loop) readScheduled() {
	n := len(l.unread)
	for _, c := range l.unread[:n] {
		p := c.socket.(*polledSocket)
		p.inUnread = false
		l.serveInput(c, p)
	}
	l.unread = l.unread[:copy(l.unread, l.unread[n:])]
}

// submitBatch submits the calls collected in this round.
func (l *loop) submitBatch() {
	if len(l.batch) > 0 {
		l.server.options.Backend.Submit(l.batch)
		clear(l.batch)
		l.batch = l.batch[:0]
	}
}

// runResumed runs the connections that were resumed.
func (l *loop) runResumed() {
	l.mu.Lock()
	l.resumedSpare, l.resumed = l.resumed, l.resumedSpare[:0]
	l.mu.Unlock()
	for i, c := range l.resumedSpare {
		l.resumedSpare[i] = nil
		if c == nil {
			l.timerArmed = false // a nil entry means that the timer fired
			l.flushPartial()
			continue
		}
		p := c.socket.(*polledSocket)
		if p.slot < 0 && !l.register(c, p) || p.need == needClose {
			continue
		}
		l.setNeed(c, p, c.proceed())
	}
	if len(l.partial) > 0 && !l.timerArmed {
		l.timerArmed = true
		l.timer.Reset(flushGrace)
	}
	l.submitBatch()
}

// flushPartial sends the replies that have waited flushGrace for the rest of their group.
func (l *loop) flushPartial() {
	waiting := l.partial
	l.partial = nil
	now := time.Now()
	for _, c := range waiting {
		p := c.socket.(*polledSocket)
		p.inPartial = false
		if p.need != needCalls {
			continue
		}
		if now.Sub(c.groupStart) < flushGrace {
			l.setNeed(c, p, needCalls)
		} else {
			l.setNeed(c, p, c.proceed())
		}
	}
}

// register adds a new connection to epoll.
func (l *loop) register(c *conn, p *polledSocket) bool {
	if n := len(l.free); n > 0 {
		p.slot, l.free = l.free[n-1], l.free[:n-1]
		l.conns[p.slot] = c
	} else {
		p.slot = int32(len(l.conns))
		l.conns = append(l.conns, c)
	}
	err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, p.fd, &unix.EpollEvent{
		Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET, Fd: p.slot,
	})
	if err != nil {
		l.server.options.Logger.Warn("failed to serve a connection", "client", c.id, "error", err)
		l.closeConn(c, p)
	}
	return err == nil
}

// closeConn closes a connection. Its in-flight calls complete later, and their replies are discarded.
func (l *loop) closeConn(c *conn, p *polledSocket) {
	c.closed.Store(true)
	p.need = needClose
	l.conns[p.slot] = nil
	l.free = append(l.free, p.slot)
	p.mu.Lock()
	unix.Close(p.fd)
	p.fd = -1
	p.mu.Unlock()
	l.server.removeConn(c)
}

// hungUp reports whether the peer has closed the socket or it is closed locally, even if unread input remains.
func hungUp(socket net.Conn) bool {
	raw, err := rawConn(socket)
	if raw == nil {
		return err != nil
	}
	gone := false
	err = raw.Control(func(fd uintptr) { gone = tcp.HasHungUp(fd) })
	return err != nil || gone
}

// silence returns the time from the last data in either direction to the peer's last segment, which is the FIN if it has just hung up. The
// kernel has timed both, so the result also holds if this process was stopped or overloaded meanwhile.
func silence(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	millis := int64(min(info.Last_data_recv, info.Last_data_sent))
	if info.State != unix.BPF_TCP_CLOSE { // a reset is not timed, so it counts as having just arrived
		millis -= int64(info.Last_ack_recv)
	}
	return time.Duration(millis) * time.Millisecond
}

// silenceOf is silence for a connection that no loop serves.
func silenceOf(socket net.Conn) (d time.Duration) {
	raw, _ := rawConn(socket)
	if raw != nil {
		_ = raw.Control(func(fd uintptr) { d = silence(int(fd)) }) // fails only if the socket is closed
	}
	return d
}

// writableProbe returns a function that reports whether at least a third of the socket's send buffer is free.
func writableProbe(socket net.Conn) func() bool {
	raw, _ := rawConn(socket)
	events := []unix.PollFd{{Events: unix.POLLOUT}}
	poll := func(fd uintptr) {
		events[0].Fd, events[0].Revents = int32(fd), 0
		_, _ = unix.Poll(events, 0) // if interrupted, it reports no event
	}
	return func() bool { return raw != nil && raw.Control(poll) == nil && events[0].Revents&unix.POLLOUT != 0 }
}

// rawConn returns the underlying TCP socket, or nil if socket is closed or is not TCP.
func rawConn(socket net.Conn) (syscall.RawConn, error) {
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	plain, ok := socket.(*net.TCPConn)
	if !ok {
		return nil, nil //nolint:nilnil // it is neither open nor closed
	}
	return plain.SyscallConn()
}

// read reads once without blocking, and reports whether the input has ended.
func (p *polledSocket) read(buf []byte) (n int, ended bool) {
	for {
		n, err := syscall.Read(p.fd, buf)
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			p.readable = false
			return 0, false
		case err != nil || n == 0:
			return 0, true
		default:
			p.readable = n == len(buf) || p.hungUp // epoll reports later input
			return n, false
		}
	}
}

// Write implements clientSocket.
func (p *polledSocket) Write(b []byte) (int, error) {
	for {
		n, err := syscall.Write(p.fd, b)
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

// CloseWrite implements clientSocket.
func (p *polledSocket) CloseWrite() error { return unix.Shutdown(p.fd, unix.SHUT_WR) }

// Close implements clientSocket. It shuts the socket down; the resulting event makes the loop close the connection.
func (p *polledSocket) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fd < 0 {
		return net.ErrClosed
	}
	return unix.Shutdown(p.fd, unix.SHUT_RDWR)
}
