package resp

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/protocol/sentinel"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

// Server serves Redis clients on any number of listeners.
type Server struct {
	options   Options
	stats     stats
	slowlog   slowlog
	latency   latencyMonitor
	pause     pause
	pipelines fairShare
	handlers  []handler // by spec ID; nil for commands that the backend executes
	started   time.Time
	runID     string
	topology  topologyCache
	audit     *access.Audit
	kicks     access.Kicks
	tracker   *tracking.Tracker // nil if CLIENT TRACKING is unsupported
	// subscriptions holds the pub/sub subscriptions.
	subscriptions subscriptions
	monitors      monitors
	scripts       *scripts.SourceCache
	knownChoices  sync.Map // stored values by *choice; see choice.resolve

	isFetchingChoices atomic.Bool
	removedPasswords  removedPasswords

	// Settings that CONFIG SET can change.
	maxConnections atomic.Int64
	idleTimeout    atomic.Int64 // nanoseconds
	outputLimits   atomic.Pointer[outputLimits]
	ignoredValues  sync.Map // values of ignored settings by name, for clients that read them back

	nextID          atomic.Uint64
	unauthenticated atomic.Int64 // number of clients that must log in
	draining        atomic.Bool
	sendingRDB      atomic.Bool    // an RDB transfer is in progress
	running         sync.WaitGroup // connections and the monitor
	stop            chan struct{}  // closed when the server stops

	returnsValues []bool       // by spec ID; see isReplyBudgetFull
	keptReplies   atomic.Int64 // bytes of the reply buffers that connections keep between groups
	shedding      sync.Mutex   // held by shedBacklog

	mu            sync.Mutex
	listeners     map[net.Listener]struct{}
	conns         map[uint64]*conn
	awaitingLogin []*conn // unauthenticated clients, oldest first; may include some that have since logged in
	loops         []*loop // empty on platforms without event loops
	serving       bool    // the monitor and the loops are running
	closed        bool
}

// New returns a server. It is inactive until Serve is called.
func New(o Options) *Server {
	s := &Server{
		options:   o.withDefaults(),
		handlers:  make([]handler, catalog.Commands.NumSpecs()),
		started:   time.Now(),
		scripts:   scripts.NewSourceCache(),
		runID:     newRunID(),
		stop:      make(chan struct{}),
		listeners: map[net.Listener]struct{}{},
		conns:     map[uint64]*conn{},
	}
	for id := range s.handlers {
		s.handlers[id] = handlers[catalog.Commands.ByID(id).FullName]
	}
	for _, name := range keyListingCommands {
		s.handlers[name.ID] = listReadableKeys
	}
	if o.SentinelOnly {
		s.restrictToSentinel()
	}
	s.returnsValues = writesThatReturnValues()
	s.audit = s.options.Audit
	if s.tracker = newTracker(s.options.Backend); s.tracker != nil {
		s.tracker.ChargeTo(s.options.Budget)
	}
	if s.options.Access != nil {
		s.options.Access.OnUsers(s.usersChanged)
		s.removedPasswords.observe(s.users)
	}
	s.stats.init()
	s.slowlog.init()
	wanted := int64(s.options.MaxConnections)
	if limit, limited := connectionLimit(); limited && wanted > limit {
		s.options.Logger.Warn("lowered the client limit to fit the open file limit: raise it with ulimit -n",
			"wanted", wanted, "maxConnections", limit)
		wanted = limit
	}
	s.maxConnections.Store(wanted)
	s.idleTimeout.Store(int64(s.options.IdleTimeout))
	s.outputLimits.Store(&outputLimits{replies: outputLimit{hard: int64(s.options.MaxOutputBytes)}, pushes: defaultPushLimit})
	if s.options.PubSub != nil {
		s.nextID.Store(firstClientID())
		s.options.PubSub.SetSubscribers(peerQueries{&s.subscriptions, s})
	}
	return s
}

// Kicks returns the registry for the logins of other protocols that CLIENT KILL USER ends.
func (s *Server) Kicks() *access.Kicks { return &s.kicks }

// Serve accepts connections until the listener fails or the server is shut down. It returns nil after a shutdown, and
// always closes the listener.
func (s *Server) Serve(l net.Listener) error { return s.serve(l, listenerInfo{}) }

func (s *Server) serve(l net.Listener, p listenerInfo) error {
	defer l.Close()
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.listeners[l] = struct{}{}
	if !s.serving {
		s.serving = true
		s.running.Add(1)
		go s.monitor(s.watchSentinel())
		s.startLoops()
	}
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		delete(s.listeners, l)
		s.mu.Unlock()
	}()
	for pause := time.Millisecond; ; {
		socket, err := l.Accept()
		switch {
		case err == nil:
			pause = time.Millisecond
			s.accept(socket, p)
		case s.draining.Load() || errors.Is(err, net.ErrClosed):
			return nil
		case isTemporary(err):
			// Most likely out of file descriptors, so wait for some to be closed.
			s.options.Logger.Warn("failed to accept a connection", "error", err, "retryIn", pause)
			select {
			case <-time.After(pause):
			case <-s.stop:
				return nil
			}
			pause = min(2*pause, time.Second)
		default:
			return fmt.Errorf("accept on %s: %w", l.Addr(), err)
		}
	}
}

// startLoops starts one event loop per two CPUs. Replicas and the log need CPU too, and the more clients a loop has,
// the more commands share a log entry and a sync.
func (s *Server) startLoops() {
	for range (runtime.GOMAXPROCS(0) + 1) / 2 {
		l, err := newLoop(s)
		if err != nil {
			s.options.Logger.Debug("event loops are unavailable; using one goroutine per connection", "reason", err)
			return
		}
		s.loops = append(s.loops, l)
		go l.run()
	}
}

func isTemporary(err error) bool {
	var t interface{ Temporary() bool }
	return errors.As(err, &t) && t.Temporary()
}

// accept starts serving a connection, or rejects it.
func (s *Server) accept(socket net.Conn, p listenerInfo) {
	c := newConn(s, socket)
	c.port = p
	_, c.port.tls = socket.(*tls.Conn)
	s.mu.Lock()
	full := int64(len(s.conns)) >= s.maxConnections.Load()
	if s.closed || full {
		s.mu.Unlock()
		s.clearUnauthenticated(c)
		if full {
			s.stats.rejected.Add(1)
			rejectMaxClients(socket)
		}
		socket.Close()
		return
	}
	s.conns[c.id] = c
	s.running.Add(1)
	if n := len(s.loops); n > 0 && s.loops[c.id%uint64(n)].take(c, socket) {
		c.driver.resume(c)
	} else {
		a := newGoroutineDriver(c, socket)
		go func() {
			a.run(c)
			s.removeConn(c)
		}()
	}
	s.limitUnauthenticated(c)
	s.mu.Unlock()
	s.stats.connections.Add(1)
}

// removeConn releases the resources of a closed connection.
func (s *Server) removeConn(c *conn) {
	if c.rdbTransfer != nil {
		c.rdbTransfer.stop()
	}
	c.limitGraceAfterClose()
	c.stopTracking()
	c.dropNextTracker()
	s.subscriptions.unsubscribeAll(c)
	s.monitors.remove(c)
	c.releaseBudget()
	if !s.clearUnauthenticated(c) && c.isAnonymous() {
		s.stats.anonymousLeft.Add(1)
	}
	s.mu.Lock()
	delete(s.conns, c.id)
	s.mu.Unlock()
	s.running.Done()
}

// rejectMaxClients sends the error for too many clients. If the write fails, the client only sees the connection close.
func rejectMaxClients(socket net.Conn) {
	// The socket's buffer is empty, so in practice this does not block.
	if socket.SetWriteDeadline(time.Now().Add(time.Second)) == nil {
		_, _ = socket.Write([]byte("-ERR max number of clients reached\r\n"))
	}
}

// Shutdown stops accepting connections, lets each connection finish and answer the commands that it has read, and
// closes it. If ctx ends first, Shutdown closes the remaining connections and returns the context's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.draining.Store(true)
	s.mu.Lock()
	if !s.closed {
		s.closed = true
		close(s.stop)
	}
	for l := range s.listeners {
		l.Close()
	}
	for _, c := range s.conns {
		c.driver.interrupt(c)
		c.client.DisableBlocking()
	}
	s.mu.Unlock()

	done := make(chan struct{})
	go func() {
		s.running.Wait()
		for _, l := range s.loops {
			l.stop()
		}
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	for _, c := range s.connections() {
		c.close()
	}
	return fmt.Errorf("close client connections: %w", ctx.Err())
}

// monitorInterval is how often clients are checked for timeouts.
const monitorInterval = 250 * time.Millisecond

// monitor disconnects clients that are idle or not reading their replies, samples the command rate and publishes Sentinel
// events. Doing so centrally avoids a timer per connection.
func (s *Server) monitor(watcher *sentinel.Watcher) {
	defer s.running.Done()
	tick := time.NewTicker(monitorInterval)
	defer tick.Stop()
	var shared sharedMasterNames
	for {
		if watcher != nil {
			s.publishSentinelEvents(watcher)
			shared.refresh(s)
		}
		select {
		case <-s.stop:
			return
		case <-tick.C:
		}
		now := time.Now()
		s.stats.sample(now)
		s.refreshChoices()
		s.refreshMovedEvents()
		s.pruneAwaitingLogin()
		s.closeStalled(now)
		idle := time.Duration(s.idleTimeout.Load())
		for _, c := range s.connections() {
			if since := c.writingSince.Load(); since != 0 && now.Sub(time.Unix(0, since)) > s.options.WriteTimeout {
				s.options.Logger.Info("closing a client that is not reading its replies", "client", c.id, "address", c.remote)
				c.close()
			} else if since := c.unauthenticatedSince.Load(); since != 0 && now.Sub(time.Unix(0, since)) > loginTimeout {
				c.close()
			} else if idle > 0 && c.awaitingInput.Load() && !c.isSubscribed() && !c.isMonitor.Load() &&
				now.Sub(time.Unix(0, c.lastActive.Load())) > idle {
				c.close()
			}
		}
	}
}

// sleep waits for d, or until the server stops.
func (s *Server) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.stop:
	}
}

// newRunID returns 40 random hexadecimal digits.
func newRunID() string {
	b := make([]byte, 20)
	rand.Read(b) // never fails (crypto/rand, Go 1.24 and later)
	return hex.EncodeToString(b)
}
