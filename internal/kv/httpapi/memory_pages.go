package httpapi

import (
	"context"
	"net/http"
	"sync"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// stalledPageBytes is how much of the budget a client may hold indefinitely without reading its page.
const stalledPageBytes = 1 << 20

// pager ends a response whose client stops reading while other requests wait for the memory of its page.
type pager struct {
	reading sync.Mutex // held during a read: a request has one account

	mu       sync.Mutex
	watchdog *time.Timer // nil: no large page is being sent; guarded by mu
}

// readPage executes a read for the next page of a response. The page stays charged to the budget until the request reads
// another one or ends.
//
// A page with one very large value may never fit. It is not refused, because a dump could not get past it. It reserves more
// than half of the budget instead, so that only one such page at a time overdraws it.
func (s *service) readPage(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency) pendingCall {
	m := memoryOf(ctx)
	if m == nil || ctx.Err() != nil { // an abandoned call may still use the account
		return s.submit(ctx, spec, args, consistency)
	}
	m.pages.reading.Lock()
	defer m.pages.reading.Unlock()
	m.pages.close()
	m.replies.Reset()
	defer m.watchPage()
	p := s.read(ctx, spec, args, consistency)
	if !p.call.IsComplete() {
		return p
	}
	_, need, deferred := p.call.Deferred()
	capacity := m.replies.Budget().Capacity()
	if !deferred || need+replySlack <= capacity || reserve(ctx, &m.replies.Account, capacity/2+1) != nil {
		return p
	}
	p.span.End()
	m.replies.Force(max(0, need-m.replies.Reserved()))
	return s.submit(ctx, spec, args, consistency)
}

// watchPage starts the timeout for the client to read the current page.
func (m *requestMemory) watchPage() {
	p, held := &m.pages, m.replies.Reserved()
	if held <= stalledPageBytes {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var timer *time.Timer
	timer = time.AfterFunc(stallTimeout+time.Duration(held>>20)*time.Second, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		switch b := m.replies.Budget(); {
		case p.watchdog != timer:
		case b.Waiting() == 0:
			timer.Reset(time.Second)
		default:
			b.CountRefusal()
			_ = http.NewResponseController(m.w).SetWriteDeadline(time.Now()) // not every writer has deadlines
		}
	})
	p.watchdog = timer
}

// close stops the watchdog. After it returns, the watchdog does not touch the response.
func (p *pager) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watchdog != nil {
		p.watchdog.Stop()
		p.watchdog = nil
	}
}
