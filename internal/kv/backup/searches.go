package backup

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	searchTimeout = 10 * time.Minute
	// searchResultTTL is how long an uncollected result is kept. It is short because the archive may be growing.
	searchKept = time.Minute
)

// searches lets the search for a backup outlive the call that started it, so that a caller with a short timeout gets the result
// by calling again, however slow the bucket is. The zero value is ready to use.
type searches struct {
	mu      sync.Mutex
	running map[cluster.RestoreWish]*pendingSearch
}

type pendingSearch struct {
	done  chan struct{}
	found *cluster.FoundBackup
	err   error
}

// wait returns the result of the search for req, starting one if necessary.
func (s *searches) wait(
	ctx context.Context, wish cluster.RestoreWish, find func(context.Context) (*cluster.FoundBackup, error),
) (*cluster.FoundBackup, error) {
	s.mu.Lock()
	p := s.running[wish]
	if p == nil {
		if s.running == nil {
			s.running = map[cluster.RestoreWish]*pendingSearch{}
		}
		p = &pendingSearch{done: make(chan struct{})}
		s.running[wish] = p
		go func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), searchTimeout)
			defer cancel()
			p.found, p.err = find(ctx)
			close(p.done)
			time.AfterFunc(searchKept, func() { s.forget(wish, p) })
		}()
	}
	s.mu.Unlock()
	select {
	case <-p.done:
		s.forget(wish, p)
		return p.found, p.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *searches) forget(wish cluster.RestoreWish, p *pendingSearch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[wish] == p {
		delete(s.running, wish)
	}
}
