package manager

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	searchTimeout = 10 * time.Minute
	// searchResultTTL is how long an uncollected result is kept. It is short because the archive may be growing.
	searchResultTTL = time.Minute
)

// searches lets the search for a backup outlive the call that started it, so that a caller with a short timeout gets the result
// by calling again, however slow the bucket is. The zero value is ready to use.
type searches struct {
	mu      sync.Mutex
	running map[cluster.RestoreRequest]*pendingSearch
}

type pendingSearch struct {
	done  chan struct{}
	found *cluster.FoundBackup
	err   error
}

// wait returns the result of the search for req, starting one if necessary.
func (s *searches) wait(
	ctx context.Context, req cluster.RestoreRequest, find func(context.Context) (*cluster.FoundBackup, error),
) (*cluster.FoundBackup, error) {
	s.mu.Lock()
	p := s.running[req]
	if p == nil {
		if s.running == nil {
			s.running = map[cluster.RestoreRequest]*pendingSearch{}
		}
		p = &pendingSearch{done: make(chan struct{})}
		s.running[req] = p
		go func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), searchTimeout)
			defer cancel()
			p.found, p.err = find(ctx)
			close(p.done)
			time.AfterFunc(searchResultTTL, func() { s.forget(req, p) })
		}()
	}
	s.mu.Unlock()
	select {
	case <-p.done:
		s.forget(req, p)
		return p.found, p.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *searches) forget(req cluster.RestoreRequest, p *pendingSearch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[req] == p {
		delete(s.running, req)
	}
}
