package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// outStream is an established stream to a peer. This node sends on it and receives only heartbeats.
type outStream struct {
	p       *peer
	session string // of the responding process
	attempt string // of its first path, which names it
	since   time.Time
	ctx     context.Context // ends with the stream
	cancel  context.CancelCauseFunc
	tasks   sync.WaitGroup

	path         atomic.Pointer[outPath] // see out_path.go
	acknowledged atomic.Uint64           // how many bytes the peer has read
	progress     chan struct{}           // signaled when path or acknowledged has changed

	// The writer owns these.
	backlog backlog
	writing *outPath // has been sent everything before written
	written uint64
	buffers net.Buffers
}

// maxWriteBytes bounds how much one write takes from each queue, so that a long queue does not delay the others.
const maxWriteBytes = 1 << 20

// runStream sends a stream that begins on the given path until it breaks or ctx is done, and returns the cause.
func (p *peer) runStream(ctx context.Context, path *outPath) error {
	s := &outStream{p: p, session: path.session, attempt: path.attempt, since: time.Now(), progress: make(chan struct{}, 1), writing: path}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.prepare(path)
	s.path.Store(path)
	p.setOut(s)
	p.logPath(path)
	s.watch(path, nil)
	p.t.config.Handler.Connected(p.id)
	s.cancel(s.write())
	s.tasks.Wait()
	p.clearOut()
	return context.Cause(s.ctx)
}

// write sends queued frames and heartbeats.
func (s *outStream) write() error {
	heartbeat := time.NewTicker(s.p.t.config.Timing.HeartbeatInterval)
	defer heartbeat.Stop()
	var frames []*frame
	for {
		frames = s.p.takeFrames(frames)
		if len(frames) == 0 && s.writing == s.path.Load() {
			select {
			case <-s.ctx.Done():
				return s.ctx.Err()
			case <-s.p.wake:
				runtime.Gosched() // let other runnable senders join this write
				continue
			case <-heartbeat.C:
				frames = append(frames, newFrame(frameHeartbeat))
			}
		}
		err := s.writeFrames(frames)
		s.p.releaseFrames(frames, err)
		clear(frames)
		frames = frames[:0]
		if err != nil {
			return fmt.Errorf("send: %w", err)
		}
	}
}

// writeFrames seals frames and sends them, in one write if the backlog has room.
func (s *outStream) writeFrames(frames []*frame) error {
	for _, f := range frames {
		sealFrame(f.buf, f.typ, f.records, f.rest...)
		if err := s.add(f.buf); err != nil {
			return err
		}
		for _, part := range f.rest {
			if err := s.add(part); err != nil {
				return err
			}
		}
	}
	return s.flush()
}

// add copies b to the backlog. While that is full, it sends it and waits for the peer to acknowledge some.
func (s *outStream) add(b []byte) error {
	for {
		b = s.backlog.add(b)
		if len(b) == 0 {
			return nil
		}
		if err := s.flush(); err != nil {
			return err
		}
		if s.backlog.isFull() {
			select {
			case <-s.ctx.Done():
				return s.ctx.Err()
			case <-s.progress:
			}
		}
	}
}

// flush writes what the current path has not been sent, and discards what will not be needed again.
func (s *outStream) flush() error {
	path := s.path.Load()
	err := s.writeBacklog(path)
	switch {
	case s.path.Load() != path:
		return s.flush()
	case path.canMove:
		s.backlog.discard(s.acknowledged.Load())
	default:
		s.backlog.discard(s.written)
	}
	return err
}

func (s *outStream) writeBacklog(path *outPath) error {
	s.buffers = s.buffers[:0]
	if path != s.writing {
		s.writing, s.written = path, s.backlog.start
		s.buffers = append(s.buffers, binary.LittleEndian.AppendUint64(nil, s.written))
	}
	s.buffers = s.backlog.appendFrom(s.buffers, s.written)
	s.written = s.backlog.end
	unsent := s.buffers // it is consumed
	_, err := writeBuffers(path.conn, &unsent)
	clear(s.buffers)
	return err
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
