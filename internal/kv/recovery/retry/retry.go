// Package retry decides when a request is sent again. A Schedule repeats an operation after it has failed, one attempt at a time. A
// Policy also has a timeout, and is for requests that leave the cluster, to an object store or to another cluster. It knows no vendor: a
// client turns off the retries of its library, and makes each request through Do or Open.
//
// A timeout cannot tell a lost request from a slow one. A short timeout makes a slow server unusable, and a long one lets a single lost
// request stop its caller. So a silent request is not canceled but hedged: it is sent again, and the first answer counts (Dean and
// Barroso, "The Tail at Scale"). A lost request then costs seconds, and a slow one takes no longer than it would have.
//
// A request under a Policy may therefore take effect several times, even after the call has returned.
package retry

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"
	"time"
)

const (
	// DefaultHedgeDelay is what AWS recommends for small requests to S3.
	DefaultHedgeDelay  = 2 * time.Second
	defaultTimeout     = time.Minute
	defaultMaxFailures = 5

	// maxAttempts bounds the attempts of a request, whether they fail or stay silent.
	maxAttempts = 8
	// maxDelayFactor limits the doubling of the hedge delay, so that a request ends soon after an outage does.
	maxDelayFactor = 4
	// firstBackoff is the delay after the first failure. It doubles with each further one.
	firstBackoff = 100 * time.Millisecond
)

// Policy says when requests to one server are repeated. It is safe for concurrent use. Only IsTemporary is required.
type Policy struct {
	// IsTemporary reports whether another attempt may succeed after an error. Any other error is the server's answer.
	IsTemporary func(error) bool
	// HedgeDelay is how long a request may be silent before it is sent again. It grows with each attempt, and with the server's latency.
	HedgeDelay time.Duration
	// Timeout is how long all attempts may be silent before the request fails with a TimeoutError. The default is a minute.
	Timeout time.Duration
	// MaxFailures is the number of temporary errors after which no attempt is started. The default is five.
	MaxFailures int
	// Exclusive cancels a silent attempt when the next one starts, for requests that would invalidate each other's results.
	Exclusive bool
	// OnSilence is called before a silent request is sent again. It should close idle connections, which may be dead too.
	OnSilence func()

	latency atomic.Int64 // moving average of the longest silence in answered attempts, in nanoseconds
}

// hedgeDelay returns the silence that is tolerated after a request has been hedged that many times.
func (p *Policy) hedgeDelay(hedges int) time.Duration {
	base, usual := cmp.Or(p.HedgeDelay, DefaultHedgeDelay), 2*time.Duration(p.latency.Load())
	if p.Exclusive { // one attempt must eventually get as long as it needs
		return max(base, usual) << hedges
	}
	return max(min(base<<hedges, base*maxDelayFactor), usual)
}

// observe records the latency of an answer, so that a server that is always slow does not get every request twice.
func (p *Policy) observe(silence time.Duration) {
	p.latency.Store((p.latency.Load() + int64(silence)) / 2) // a concurrent sample may be lost
}

// Do calls send until it returns an answer: a result, or an error that is not temporary. The calls may overlap, and must return when
// their context ends, which it does before Do returns. A call that transfers much data passes it through Track. Do closes the surplus
// results that are an io.Closer.
func Do[T any](ctx context.Context, p *Policy, send func(context.Context) (T, error)) (none T, _ error) {
	ctx, cancel := WithIdleTimeout(ctx, cmp.Or(p.Timeout, defaultTimeout))
	r := request[T]{policy: p, send: send, outcomes: make(chan outcome[T])}
	defer r.discardRest()
	defer cancel()
	r.start(ctx)
	next := time.NewTimer(p.hedgeDelay(0))
	defer next.Stop()
	for backingOff := false; ; {
		select {
		case o := <-r.outcomes:
			switch r.running--; {
			case o.err != nil && ctx.Err() != nil:
				return none, errorOf(ctx)
			case p.Exclusive && o.attempt != r.latest:
				o.discard()
			case o.err == nil || !p.IsTemporary(o.err):
				o.attempt.advance()
				p.observe(o.attempt.longestSilence())
				return o.result, o.err
			default:
				r.failures, r.lastError, backingOff = r.failures+1, o.err, true
				next.Reset(firstBackoff << (r.failures - 1))
			}
			if r.running == 0 && !r.mayStart() {
				return none, r.lastError
			}
		case <-next.C:
			if left := p.hedgeDelay(r.hedges) - min(progressOf(ctx).silence(), r.latest.silence()); left > 0 && !backingOff {
				next.Reset(left)
			} else if r.mayStart() {
				if !backingOff {
					r.noteSilence()
				}
				backingOff = false
				r.start(ctx)
				next.Reset(p.hedgeDelay(r.hedges))
			}
		case <-ctx.Done():
			return none, errorOf(ctx)
		}
	}
}

// request is the state of one call of Do.
type request[T any] struct {
	policy   *Policy
	send     func(context.Context) (T, error)
	outcomes chan outcome[T]

	started, running, failures, hedges int
	lastError                          error
	latest                             *progress // of the last attempt
	cancelLatest                       context.CancelFunc
}

// outcome is what an attempt has returned.
type outcome[T any] struct {
	attempt *progress
	result  T
	err     error
}

func (r *request[T]) mayStart() bool {
	return r.started < maxAttempts && r.failures < cmp.Or(r.policy.MaxFailures, defaultMaxFailures)
}

func (r *request[T]) start(ctx context.Context) {
	ctx, attempt := withProgress(ctx)
	ctx, r.cancelLatest = context.WithCancel(attempt.trace(ctx))
	r.latest, r.started, r.running = attempt, r.started+1, r.running+1
	go func() {
		result, err := r.send(ctx)
		r.outcomes <- outcome[T]{attempt, result, err}
	}()
}

func (r *request[T]) noteSilence() {
	if r.hedges++; r.policy.Exclusive {
		r.cancelLatest()
	}
	if r.policy.OnSilence != nil {
		r.policy.OnSilence()
	}
}

// discardRest waits for the attempts that are still running.
func (r *request[T]) discardRest() {
	for range r.running {
		(<-r.outcomes).discard()
	}
}

func (o outcome[T]) discard() {
	if c, ok := any(o.result).(io.Closer); ok && o.err == nil {
		_ = c.Close()
	}
}
