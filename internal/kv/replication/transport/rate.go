package transport

import (
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringkv/ringkv/internal/tasks"
)

// minSnapshotRate is the lowest rate limit, in bytes per second. A slower stream would time out at the receiver.
const minSnapshotRate = 64 << 10

// rateLimit bounds the bytes per second of all snapshots that this node sends. A
// change of the rate takes effect on streams that are waiting.
type rateLimit struct {
	mu      sync.Mutex
	limiter *rate.Limiter // guarded by mu
}

func newRateLimit() *rateLimit {
	return &rateLimit{limiter: rate.NewLimiter(rate.Inf, 0)}
}

// SetSnapshotRate limits the total bytes per second of the snapshots that this node sends. 0 means no limit; positive
// values are raised to at least 64 KiB.
func (t *Transport) SetSnapshotRate(bytesPerSecond int64) {
	l := t.snapshotRate
	l.mu.Lock()
	defer l.mu.Unlock()
	if bytesPerSecond <= 0 {
		l.limiter.SetLimit(rate.Inf)
		return
	}
	n := max(bytesPerSecond, minSnapshotRate)
	l.limiter.SetLimit(rate.Limit(n))
	// Allow a burst of 100 ms, because timers are too coarse to pace single chunks.
	l.limiter.SetBurst(int(max(n/10, snapshotChunkBytes)))
}

// wait blocks until n bytes may be sent.
func (l *rateLimit) wait(ctx context.Context, n int) error {
	for {
		delay := l.take(n)
		if delay == 0 {
			return ctx.Err()
		}
		if err := tasks.Sleep(ctx, delay); err != nil {
			return err
		}
	}
}

// take consumes n tokens, or returns how long to wait before retrying.
func (l *rateLimit) take(n int) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if l.limiter.AllowN(now, n) {
		return 0
	}
	missing := float64(n) - l.limiter.TokensAt(now)
	delay := time.Duration(missing / float64(l.limiter.Limit()) * float64(time.Second))
	return min(max(delay, time.Millisecond), 50*time.Millisecond)
}
