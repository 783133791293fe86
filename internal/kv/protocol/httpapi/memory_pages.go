package httpapi

import (
	"context"
	"net/http"
	"sync"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// pager ends a response whose client stops reading while other requests wait for the memory of its page.
type pager struct {
	timeout time.Duration // to read a page, plus a tenth for each MiB
	isJSON  bool          // the response is a Connect stream that encodes whole pages as JSON

	reading   sync.Mutex     // held during a read: a request has one account
	outer     budget.Account // the page that readDetail's replies belong to
	hasDetail bool           // the last read was by readDetail; guarded by reading

	mu       sync.Mutex
	watchdog *time.Timer // nil: no page is being sent; guarded by mu
}

// readPage executes a read for the next page of a response. The page stays charged to the budget until the request reads
// another one or ends.
//
// A page with one very large value may never fit. It is not refused, because a dump could not get past it. It reserves more
// than half of the budget instead, so that only one such page at a time overdraws it.
func (s *service) readPage(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency) pendingCall {
	return s.readNext(ctx, spec, args, consistency, false)
}

// readDetail is readPage for more information about an item of the current page, which stays charged too.
func (s *service) readDetail(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency) pendingCall {
	return s.readNext(ctx, spec, args, consistency, true)
}

func (s *service) readNext(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency, detail bool) pendingCall {
	m := memoryOf(ctx)
	if m == nil || ctx.Err() != nil { // an abandoned call may still use the account
		return s.submit(ctx, spec, args, consistency)
	}
	m.pages.reading.Lock()
	defer m.pages.reading.Unlock()
	m.pages.close()
	if !detail {
		m.pages.outer.ReleaseAll()
	} else if !m.pages.hasDetail {
		m.pages.outer.Force(m.replies.Reserved())
	}
	m.pages.hasDetail = detail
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
	if held := m.replies.Reserved() + m.pages.outer.Reserved(); held > 0 {
		m.watchReader(held)
	}
}

// watchReader ends the response if the client does not read a page of that size in time while other requests wait for memory.
func (m *requestMemory) watchReader(held int64) {
	p := &m.pages
	p.mu.Lock()
	defer p.mu.Unlock()
	var timer *time.Timer
	timer = time.AfterFunc(p.timeout+time.Duration(held>>20)*p.timeout/10, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		switch b := m.replies.Budget(); {
		case p.watchdog != timer:
		case b.Waiting() == 0:
			timer.Reset(p.timeout / 10)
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
