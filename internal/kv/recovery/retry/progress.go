package retry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptrace"
	"sync"
	"time"
)

// TimeoutError is the error of a request that has been silent for too long.
type TimeoutError struct{ After time.Duration }

func (e TimeoutError) Error() string { return fmt.Sprintf("no response for %s", e.After) }

// Unwrap returns context.DeadlineExceeded.
func (TimeoutError) Unwrap() error { return context.DeadlineExceeded }

// WithIdleTimeout returns a context that ends when no request made with it has been answered or has transferred data for d. Unlike a
// deadline, that lets a slow server finish any number of requests.
func WithIdleTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, p := withProgress(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(d, func() { cancel(TimeoutError{d}) })
	p.onAdvance = func() {
		if ctx.Err() == nil {
			timer.Reset(d)
		}
	}
	return ctx, func() { cancel(nil); timer.Stop() }
}

// errorOf returns why a context has ended. Other causes than a timeout could be mistaken for the server's answer.
func errorOf(ctx context.Context) error {
	if timeout, ok := errors.AsType[TimeoutError](context.Cause(ctx)); ok {
		return timeout
	}
	return ctx.Err()
}

// progress records when the work under a context last advanced.
type progress struct {
	parent    *progress // may be nil
	onAdvance func()    // may be nil

	mu      sync.Mutex
	last    time.Time     // guarded by mu
	longest time.Duration // between two advances; guarded by mu
}

type progressKey struct{}

func withProgress(ctx context.Context) (context.Context, *progress) {
	p := &progress{parent: progressOf(ctx), last: time.Now()}
	return context.WithValue(ctx, progressKey{}, p), p
}

// trace returns a context in which each HTTP response advances p. One attempt can take several, as when it looks up a region first.
func (p *progress) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(context.WithValue(ctx, progressKey{}, p), &httptrace.ClientTrace{GotFirstResponseByte: p.advance})
}

func progressOf(ctx context.Context) *progress {
	p, _ := ctx.Value(progressKey{}).(*progress)
	return p
}

// advance records progress in p, which may be nil, and its ancestors.
func (p *progress) advance() {
	for now := time.Now(); p != nil; p = p.parent {
		p.mu.Lock()
		p.last, p.longest = now, max(p.longest, now.Sub(p.last))
		p.mu.Unlock()
		if p.onAdvance != nil {
			p.onAdvance()
		}
	}
}

func (p *progress) silence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.last)
}

func (p *progress) longestSilence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.longest
}

// progressBytes is the least amount of data that counts as progress, so that a trickle is treated like silence.
const progressBytes = 16 << 10

// Track returns a reader whose data counts as progress of the attempt that has the given context.
func Track(ctx context.Context, r io.Reader) io.Reader {
	return &trackedReader{r: r, progress: progressOf(ctx)}
}

type trackedReader struct {
	r         io.Reader
	progress  *progress
	uncounted int
}

func (t *trackedReader) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	if t.uncounted += n; t.uncounted >= progressBytes {
		t.uncounted = 0
		t.progress.advance()
	}
	return n, err
}
