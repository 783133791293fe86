package transport

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// A stream outlives its TCP connection, which is called its path. If a path stops delivering, the sender moves the stream to a path through
// another node (relay.go), and later back. So one broken link is only a short pause to everything above the transport.
//
//  1. The receiver's heartbeats say how many bytes it has read, and the sender keeps the rest (backlog.go).
//  2. The receiver omits its heartbeats while it waits in vain. So a fault in either direction shows as silence at the sender.
//     A path that loses many packets is faulty too (loss.go).
//  3. The sender opens a spare path, whose handshake names the stream. That has no effect on the stream.
//  4. If the old path is still faulty, the sender writes the offset of its backlog to the spare one (u64), and then the backlog.
//  5. The receiver closes the old path, and skips what it has read already (in_path.go).
//
// A move loses and repeats nothing, so a needless one does no harm. A path that is closed ends the stream, because that is the quickest
// sign of a process that has died.

// outPath is a connection that this node has dialed.
type outPath struct {
	route
	conn       net.Conn
	idleReader *idleTimeoutReader
	r          *bufio.Reader // wraps idleReader
	session    string        // of the responding process
	attempt    string        // see headerAttempt
	secure     bool          // uses TLS
	canMove    bool          // the peer speaks protocolVersion

	// outStream.prepare sets these.
	ctx        context.Context
	close      context.CancelFunc
	heardAt    atomic.Pointer[time.Time]
	isLossy    atomic.Bool
	maxSilence time.Duration // the silence that counts as a fault
	suspect    *time.Timer   // fires when the path may be faulty
}

func (path *outPath) markHeard() {
	path.heardAt.Store(new(time.Now()))
	if path.isLossy.Load() {
		path.suspect.Reset(0)
	} else {
		path.suspect.Reset(path.maxSilence)
	}
}

var (
	errSilent = errors.New("the direct link has stopped delivering data")
	errLossy  = errors.New("the direct link loses many packets")
	// A firewall that resets connections can tell one end, and leave the other one waiting.
	errEndedUnheard = errors.New("the peer has ended the stream, and the direct link has not delivered that")
)

// fault returns what is wrong with the path, or nil.
func (path *outPath) fault() error {
	switch {
	case time.Since(*path.heardAt.Load()) >= path.maxSilence:
		return errSilent
	case path.isLossy.Load():
		return errLossy
	}
	return nil
}

// confirmFault is like fault after a short wait. If one of the two processes was only held up, the path comes alive meanwhile. A wait
// that takes much longer shows that this one was held up again, and proves nothing.
func (path *outPath) confirmFault() error {
	began, grace := time.Now(), path.maxSilence/5
	if !sleep(path.ctx, grace, nil) || time.Since(began) > 3*grace {
		return nil
	}
	return path.fault()
}

// prepare ties a path to the stream's lifetime.
func (s *outStream) prepare(path *outPath) {
	path.ctx, path.close = context.WithCancel(s.ctx)
	context.AfterFunc(path.ctx, func() { path.conn.Close() })
	path.maxSilence = s.p.t.config.Timing.MoveAfter
	path.suspect = time.NewTimer(path.maxSilence)
	path.markHeard()
}

// watch starts the goroutines of the stream's new path. previous is nil for the first one.
func (s *outStream) watch(path, previous *outPath) {
	s.tasks.Go(func() {
		err := s.readHeartbeats(path, previous)
		if s.path.Load() == path {
			s.cancel(err)
		}
	})
	if path.canMove {
		s.tasks.Go(func() { s.avoidFaults(path) })
	}
	if path.relay != nil {
		s.tasks.Go(func() { s.returnToDirect(path, previous != nil) })
	}
}

// readHeartbeats returns when the peer times out or closes the connection.
func (s *outStream) readHeartbeats(path, previous *outPath) error {
	path.idleReader.timeout = s.p.t.config.Timing.IdleTimeout
	frames := newFrameReader(path.r)
	var losses lossMeter
	for {
		f, err := frames.nextHeader()
		if err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		if f.typ != frameHeartbeat {
			return malformed("unexpected frame of type %d on an outgoing stream", f.typ)
		}
		payload, err := frames.verifiedPayload(f)
		if err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		path.isLossy.Store(losses.observe(countSegments(path.conn)))
		path.markHeard()
		if len(payload) == offsetBytes && s.path.Load() == path {
			s.acknowledged.Store(binary.LittleEndian.Uint64(payload))
			signal(s.progress)
		}
		frames.recycle(payload)
		if previous != nil {
			previous.close() // any earlier, the receiver could have taken that for the end of the stream
			previous = nil
		}
	}
}

// avoidFaults moves the stream to a relay when its path is faulty.
func (s *outStream) avoidFaults(path *outPath) {
	for s.path.Load() == path {
		select {
		case <-path.ctx.Done():
			return
		case <-path.suspect.C:
		}
		path.suspect.Reset(path.maxSilence / 5) // for the next try
		relay, found := s.p.t.chooseRelay(s.p)
		if !found {
			continue
		}
		spare, err := s.openSpare(path.ctx, relay)
		refused, ok := errors.AsType[*refusal](err)
		if ok && refused.status == http.StatusConflict && path.fault() != nil {
			s.cancel(errEndedUnheard)
			return
		}
		if err != nil {
			continue
		}
		fault := path.confirmFault()
		if fault != nil {
			s.move(path, spare, fault)
		} else {
			spare.conn.Close()
		}
	}
}

// returnToDirect moves a relayed stream to a direct path as soon as one can be opened. If the stream has left one, it waits first,
// because a lossy link passes a handshake.
func (s *outStream) returnToDirect(path *outPath, hasMoved bool) {
	t := &s.p.t.config.Timing
	if hasMoved && !sleep(path.ctx, t.ReturnAfter, nil) {
		return
	}
	for backoff := t.RetryMin; sleep(path.ctx, backoff, s.p.redial); backoff = min(2*backoff, t.RetryMax) {
		spare, err := s.p.dialDirect(path.ctx, s.openSpare)
		if err == nil {
			s.move(path, spare, nil)
			return
		}
	}
}

func (s *outStream) openSpare(ctx context.Context, r route) (*outPath, error) {
	return s.p.dial(ctx, r, streamPath, http.Header{headerContinues: {s.attempt}})
}

// move continues the stream on another path, unless it has left the given one already. cause is the fault of the direct link, if any.
func (s *outStream) move(from, to *outPath, cause error) {
	s.prepare(to)
	s.p.mu.Lock()
	hasMoved := s.path.CompareAndSwap(from, to)
	if hasMoved {
		s.p.dialError = cause
	}
	if hasMoved && cause != nil {
		s.p.faults.add(time.Now())
	}
	s.p.mu.Unlock()
	if !hasMoved {
		to.close()
		return
	}
	s.p.logPath(to)
	s.watch(to, from)
	_ = from.conn.SetWriteDeadline(time.Unix(1, 0)) // interrupts the writer; if it fails, so has the write
	signal(s.progress)
	s.p.wakeWriter()
}

// logPath reports which way the stream to the peer takes from now on.
func (p *peer) logPath(path *outPath) {
	log := p.t.config.Logger.With("peer", p.id.Short(), "address", path.conn.RemoteAddr())
	if path.relay == nil {
		log.Info("connected to peer")
	} else {
		log.Warn("connected to peer through another node, because the direct link does not work", "relay", path.relay.id.Short())
	}
}

// sleep waits for d, or until skip is signaled. It returns false if ctx is done.
func sleep(ctx context.Context, d time.Duration, skip <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	case <-skip:
	}
	return ctx.Err() == nil
}

// signal wakes the goroutine that waits on c, now or the next time. c must have a buffer of one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
