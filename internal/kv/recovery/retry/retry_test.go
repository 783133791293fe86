package retry_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const never = time.Hour

var errBusy, errDenied = errors.New("busy"), errors.New("denied")

func newPolicy() *retry.Policy {
	return &retry.Policy{IsTemporary: func(err error) bool { return !errors.Is(err, errDenied) }}
}

// reply is what a server does with one attempt.
type reply struct {
	after time.Duration
	err   error
}

func (r reply) await(ctx context.Context) error {
	select {
	case <-time.After(r.after):
		return r.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// do makes a request to a server that repeats its last reply.
func do(ctx context.Context, p *retry.Policy, replies ...reply) (attempts int, took time.Duration, err error) {
	start, count := time.Now(), atomic.Int32{}
	_, err = retry.Do(ctx, p, func(ctx context.Context) (int, error) {
		return 0, replies[min(int(count.Add(1)), len(replies))-1].await(ctx)
	})
	return int(count.Load()), time.Since(start), err
}

func TestAttemptsAndDelays(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for name, test := range map[string]struct {
		replies   []reply
		exclusive bool
		attempts  int
		took      time.Duration
		err       error
	}{
		"an error is an answer":          {replies: []reply{{0, errDenied}}, attempts: 1, err: errDenied},
		"one is lost":                    {replies: []reply{{never, nil}, {}}, attempts: 2, took: 2 * s},
		"one is throttled":               {replies: []reply{{0, errBusy}, {}}, attempts: 2, took: 100 * ms},
		"all are throttled":              {replies: []reply{{0, errBusy}}, attempts: 5, took: 1500 * ms, err: errBusy},
		"all are slow":                   {replies: []reply{{7 * s, nil}}, attempts: 3, took: 7 * s},
		"all are slow and exclusive":     {replies: []reply{{7 * s, nil}}, exclusive: true, attempts: 3, took: 13 * s},
		"a slow one outlasts rejections": {replies: []reply{{30 * s, nil}, {0, errBusy}}, attempts: 6, took: 30 * s},
		"all are lost":                   {replies: []reply{{never, nil}}, attempts: 8, took: 60 * s, err: retry.TimeoutError{After: 60 * s}},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPolicy()
			p.Exclusive = test.exclusive
			attempts, took, err := do(t.Context(), p, test.replies...)
			require.Equal(t, []any{test.attempts, test.took, test.err}, []any{attempts, took, err}, name)
		})
	}
}

func TestHedgeDelayFollowsTheLatencyOfTheServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, attempts := newPolicy(), 0
		for range 3 {
			attempts, _, _ = do(t.Context(), p, reply{after: 5 * time.Second})
		}
		require.Equal(t, 1, attempts)
		for range 3 {
			_, _, _ = do(t.Context(), p, reply{})
		}
		_, took, _ := do(t.Context(), p, reply{after: never}, reply{})
		require.Equal(t, retry.DefaultHedgeDelay, took)
	})
}

func TestIdleTimeoutCountsOnlySilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := retry.WithIdleTimeout(t.Context(), 5*time.Second)
		defer cancel()
		for range 10 {
			_, _, err := do(ctx, newPolicy(), reply{after: 4 * time.Second})
			require.NoError(t, err)
		}
		_, took, err := do(ctx, newPolicy(), reply{after: never})
		require.Equal(t, 5*time.Second, took)
		require.ErrorAs(t, err, new(net.Error))
	})
}

// pacedSource sends a KiB after each pause. Its first response has pauses of latePause in its second half.
type pacedSource struct {
	data             []byte
	pause, latePause time.Duration
	opened, closed   atomic.Int32
}

func (s *pacedSource) Open(ctx context.Context, offset int64, _ string) (io.ReadCloser, string, error) {
	return &pacedBody{s, ctx, bytes.NewReader(s.data[offset:]), s.opened.Add(1) == 1}, "", nil
}

type pacedBody struct {
	*pacedSource
	ctx     context.Context
	rest    *bytes.Reader
	isFirst bool
}

func (b *pacedBody) Read(p []byte) (int, error) {
	next := reply{after: b.pause}
	if b.isFirst && b.rest.Len() < len(b.data)/2 {
		next.after = b.latePause
	}
	if err := next.await(b.ctx); err != nil {
		return 0, err
	}
	return b.rest.Read(p[:min(len(p), 1<<10)])
}

func (b *pacedBody) Close() error { b.closed.Add(1); return nil }

func TestDownloadIsResumedOnlyIfItStallsOrTrickles(t *testing.T) {
	const steady = 50 * time.Millisecond
	for latePause, requests := range map[time.Duration]int32{steady: 1, time.Second: 2, never: 2} {
		synctest.Test(t, func(t *testing.T) {
			source := &pacedSource{data: bytes.Repeat([]byte("0123456"), 300_000), pause: steady, latePause: latePause}
			r, err := retry.Open(t.Context(), newPolicy(), source)
			require.NoError(t, err)
			time.Sleep(never) // the reader is busy
			got, err := io.ReadAll(r)
			require.NoError(t, errors.Join(err, r.Close()))
			require.True(t, bytes.Equal(source.data, got))
			require.Equal(t, []int32{requests, requests}, []int32{source.opened.Load(), source.closed.Load()}, latePause)
		})
	}
}
