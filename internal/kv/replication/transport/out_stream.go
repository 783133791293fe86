package transport

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"time"
)

// outStream is an established connection to a peer. This node sends on it and receives only heartbeats.
type outStream struct {
	p          *peer
	conn       net.Conn
	idleReader *idleTimeoutReader
	r          *bufio.Reader // wraps idleReader
	session    string        // of the responding process
	since      time.Time
	secure     bool   // uses TLS
	packed     []byte // buffer for coalescing small frames under TLS
}

// maxWriteBytes bounds how much one write takes from each queue, so that a long queue does not delay the others.
const maxWriteBytes = 1 << 20

// run sends until the connection breaks or ctx is done, and returns the cause.
func (s *outStream) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(ctx, func() { s.conn.Close() })
	defer stop()
	listening := make(chan struct{})
	go func() {
		defer close(listening)
		cancel(s.readHeartbeats())
	}()
	s.p.setOut(s)
	s.p.t.config.Logger.Info("connected to peer", "peer", s.p.id.Short(), "address", s.conn.RemoteAddr())
	s.p.t.config.Handler.Connected(s.p.id)
	err := s.write(ctx)
	s.conn.Close()
	<-listening
	s.p.clearOut()
	return err
}

// readHeartbeats returns when the peer times out or closes the connection.
func (s *outStream) readHeartbeats() error {
	s.idleReader.timeout = s.p.t.config.Timing.IdleTimeout
	header := make([]byte, frameHeaderBytes)
	for {
		if _, err := io.ReadFull(s.r, header); err != nil {
			return fmt.Errorf("receive: %w", err)
		}
		f, err := parseFrameHeader(header)
		if err != nil {
			return err
		}
		if f.typ != frameHeartbeat {
			return malformed("unexpected frame of type %d on an outgoing stream", f.typ)
		}
	}
}

// write sends queued frames and heartbeats.
func (s *outStream) write(ctx context.Context) error {
	heartbeat := time.NewTicker(s.p.t.config.Timing.HeartbeatInterval)
	defer heartbeat.Stop()
	var frames []*frame
	var buffers net.Buffers
	for {
		frames = s.p.takeFrames(frames)
		if len(frames) == 0 {
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-s.p.wake:
				runtime.Gosched() // let other runnable senders join this write
				continue
			case <-heartbeat.C:
				frames = append(frames, newFrame(frameHeartbeat))
			}
		}
		var err error
		buffers, err = s.writeFrames(buffers[:0], frames)
		s.p.releaseFrames(frames, err)
		clear(frames)
		frames = frames[:0]
		if err != nil {
			if ctx.Err() != nil {
				return context.Cause(ctx) // the reason the connection was closed
			}
			return fmt.Errorf("send: %w", err)
		}
	}
}

// writeFrames seals frames and sends them in one write. It returns buffers for reuse.
func (s *outStream) writeFrames(buffers net.Buffers, frames []*frame) (net.Buffers, error) {
	for _, f := range frames {
		sealFrame(f.buf, f.typ, f.records, f.rest...)
		buffers = append(append(buffers, f.buf), f.rest...)
	}
	if s.secure {
		buffers = s.pack(buffers)
	}
	rest := buffers // it is consumed
	_, err := writeBuffers(s.conn, &rest)
	clear(buffers)
	return buffers, err
}

// maxTLSRecord is the largest TLS record payload.
const maxTLSRecord = 16 << 10

// pack coalesces small buffers, because TLS makes a separate record and write for each.
func (s *outStream) pack(buffers net.Buffers) net.Buffers {
	size := 0
	for _, b := range buffers {
		size += len(b)
	}
	if len(buffers) < 2 || size > maxTLSRecord {
		return buffers
	}
	s.packed = s.packed[:0]
	for i, b := range buffers {
		s.packed = append(s.packed, b...)
		buffers[i] = nil
	}
	return append(buffers[:0], s.packed)
}

// takeFrames takes the frames for the next write from all queues.
func (p *peer) takeFrames(dst []*frame) []*frame {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.queues {
		dst = p.queues[i].take(dst, maxWriteBytes)
	}
	return dst
}

// releaseFrames counts frames as sent or dropped and frees them.
func (p *peer) releaseFrames(frames []*frame, err error) {
	p.mu.Lock()
	for _, f := range frames {
		if f.typ != frameHeartbeat {
			p.queues[f.typ].release(f)
		}
	}
	p.mu.Unlock()
	for _, f := range frames {
		switch {
		case f.typ == frameHeartbeat:
		case err == nil:
			p.counters.framesSent.Add(1)
			p.counters.recordsSent[f.typ].Add(uint64(f.records))
		case f.typ == frameRaft:
			p.counters.messagesDropped.Add(uint64(f.records))
		case f.typ == frameReplies:
			p.counters.repliesDropped.Add(uint64(f.records))
		}
		f.free()
	}
}
