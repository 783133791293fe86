package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	rpc "connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// Writers continue while a node is killed. Every error must report an unknown outcome, and every acknowledged write
// must survive.
func TestNodeFailureLosesNoAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	ctx := testContext(t)
	c := connectTo(t, nodes[0], nodes[1], nodes[2])
	var written, after atomic.Int64
	var down atomic.Bool
	acknowledged := make([]int64, 4)
	var wg sync.WaitGroup
	for w := range acknowledged {
		wg.Go(func() {
			for i := int64(1); after.Load() < 200; i++ {
				_, err := c.Put(ctx, fmt.Sprintf("writer-%d", w), fmt.Append(nil, i))
				if err != nil {
					require.ErrorIs(t, err, client.ErrOutcomeUnknown)
					continue
				}
				acknowledged[w] = i
				written.Add(1)
				if down.Load() {
					after.Add(1)
				}
			}
		})
	}
	require.Eventually(t, func() bool { return written.Load() > 100 }, time.Minute, time.Millisecond)
	nodes[2].Stop()
	down.Store(true)
	wg.Wait()
	for w, want := range acknowledged {
		item, err := c.Get(ctx, fmt.Sprintf("writer-%d", w))
		require.NoError(t, err)
		got := int64(0)
		_, err = fmt.Sscan(string(item.Value), &got)
		require.NoError(t, err)
		require.GreaterOrEqual(t, got, want)
	}
}

// A watch must resume without a gap, whichever node was serving it.
func TestWatchResumesWithoutGapAfterNodeFailure(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	ctx := testContext(t)
	c := connectTo(t, nodes[2], nodes[0], nodes[1])
	first, err := c.Increment(ctx, "n", 1)
	require.NoError(t, err)
	item, err := c.Get(ctx, "n")
	require.NoError(t, err)
	writing, stopWriting := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for writing.Err() == nil {
			_, _ = c.Increment(writing, "n", 1)
		}
	})
	want, killed := first, false
	for change, err := range c.Watch(ctx, "n", client.AfterVersion(item.Version)) {
		require.NoError(t, err)
		want++
		require.Equal(t, fmt.Sprint(want), string(change.Item.Value), "each increment is delivered exactly once")
		if want == 100 {
			nodes[2].Stop()
			killed = true
		}
		if want > 300 {
			break
		}
	}
	require.True(t, killed)
	stopWriting()
	wg.Wait()
}

// No Increment may fail or execute twice, even though connections break with calls in flight.
func TestIncrementsExecuteOnceDuringNodeFailure(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	ctx := testContext(t)
	c := connectTo(t, nodes[0], nodes[1], nodes[2])
	const writers, counters, each = 8, 4, 100
	var done atomic.Int64
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			for range each {
				if _, err := c.Increment(ctx, fmt.Sprint("n-", w%counters), 1); err != nil {
					t.Errorf("increment: %v", err)
					return
				}
				done.Add(1)
			}
		})
	}
	require.Eventually(t, func() bool { return done.Load() > writers*each/4 || t.Failed() }, time.Minute, time.Millisecond)
	nodes[2].Stop()
	wg.Wait()
	for n := range counters {
		item, err := c.Get(ctx, fmt.Sprint("n-", n))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(writers/counters*each), string(item.Value))
	}
}

// The node executes the write but drops the response, so the client retries. The write must not execute again.
func TestWriteWithLostResponseExecutesOnce(t *testing.T) {
	t.Parallel()
	lost := new(atomic.Int64)
	nodes := nodetest.Start(t, nodetest.Options{Partitions: 8, Configure: func(n *nodetest.Node) { n.WrapAPI = dropResponses(lost) }})
	ctx := testContext(t)
	c := connectTo(t, nodes[0])
	lost.Store(2)
	version, err := c.Put(ctx, "k", []byte("7"), client.IfAbsent())
	require.NoError(t, err)
	require.Zero(t, lost.Load())
	lost.Store(2)
	_, err = c.Put(ctx, "k", []byte("8"), client.IfAbsent())
	require.ErrorIs(t, err, client.ErrConditionNotMet)
	lost.Store(1)
	sum, err := c.Increment(ctx, "k", 1)
	require.NoError(t, err)
	require.Equal(t, int64(8), sum)
	item, err := c.Get(ctx, "k")
	require.NoError(t, err)
	require.Equal(t, "8", string(item.Value))
	require.Equal(t, version+1, item.Version)
	lost.Store(1)
	steps := make([]client.Operation, 40)
	for i := range steps {
		steps[i] = client.IncrementOp(fmt.Sprint("n-", i), 1)
	}
	results, err := c.Batch(ctx, steps...)
	require.NoError(t, err)
	require.Len(t, results, len(steps))
	for i, r := range results {
		require.NoError(t, r.Err)
		require.Equal(t, int64(1), r.Sum, "step %d", i)
	}
	lost.Store(1)
	deleted, err := c.Delete(ctx, "k")
	require.NoError(t, err)
	require.True(t, deleted, "the first attempt deleted it")
}

// The first attempt fills the node and loses its response, so the node refuses the retries of a write that it has executed.
func TestBatchThatMayHaveExecutedIsNotReportedAsRefused(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	var lost, attempts atomic.Int64
	lost.Store(1)
	n := nodetest.Start(t, nodetest.Options{Partitions: 8, Configure: func(n *nodetest.Node) {
		n.Options.MemoryLimit = 4 << 20
		n.WrapAPI = func(api http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, "/Batch") && attempts.Add(1) == 3 {
					cancel()
				}
				dropResponses(&lost)(api).ServeHTTP(w, r)
			})
		}
	}})[0]
	results, err := connectTo(t, n).Batch(ctx, client.GetOp("a"), client.PutOp("b", make([]byte, 5<<20))) // in two partitions
	require.NoError(t, err)
	require.Equal(t, ":1\r\n", n.Do("EXISTS", "b"))
	require.ErrorIs(t, results[1].Err, client.ErrOutcomeUnknown)
}

// Steps in a leaderless partition are retried until it has a leader. The other steps must not execute again.
func TestBatchRetriesOnlyUnexecutedSteps(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	ctx := testContext(t)
	c := connectTo(t, nodes[0], nodes[1])
	steps := make([]client.Operation, 40)
	for i := range steps {
		steps[i] = client.IncrementOp(fmt.Sprint("n-", i), 1)
	}
	for round := range int64(3) {
		if round == 1 {
			nodes[2].Stop()
		}
		results, err := c.Batch(ctx, steps...)
		require.NoError(t, err)
		for i, r := range results {
			require.NoError(t, r.Err)
			require.Equal(t, round+1, r.Sum, "step %d", i)
		}
	}
}

func TestCallerSuppliedIdempotencyKey(t *testing.T) {
	ctx := testContext(t)
	c, err := client.New(address)
	require.NoError(t, err)
	defer c.Close()
	for range 2 {
		sum, err := c.Increment(ctx, "by-key", 5, client.IdempotencyKey("i"))
		require.NoError(t, err)
		require.Equal(t, int64(5), sum)
		_, err = c.Put(ctx, "by-key-2", []byte("v"), client.IfAbsent(), client.IdempotencyKey("p"))
		require.NoError(t, err)
	}
	_, err = c.Increment(ctx, "by-key", 6, client.IdempotencyKey("i"))
	require.ErrorIs(t, err, client.ErrKeyReused)
	for range 2 {
		deleted, err := c.Delete(ctx, "by-key", client.IdempotencyKey("d"))
		require.NoError(t, err)
		require.True(t, deleted)
	}
	_, err = c.Batch(ctx, client.PutOp("by-key", nil, client.IdempotencyKey("b")))
	require.ErrorIs(t, err, client.ErrInvalid)
}

// Each write returns a large value, so the node soon drops the first one's result.
func TestRetryOfAWriteWhoseResultIsGoneEndsAtOnce(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	n := nodetest.Start(t, nodetest.Options{Partitions: 1, Configure: func(n *nodetest.Node) {
		n.WrapAPI = func(api http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, "/DeleteElements") {
					requests.Add(1)
				}
				api.ServeHTTP(w, r)
			})
		}
	}})[0]
	ctx, c := testContext(t), connectTo(t, n)
	const jobs = 30
	for range jobs + 1 {
		n.Do("RPUSH", "queue", strings.Repeat("j", 60<<10))
	}
	pop := func(key int) error {
		_, err := c.TakeElements(ctx, "queue", 0, 1, client.IdempotencyKey(fmt.Sprint(key)))
		return err
	}
	for i := range jobs {
		require.NoError(t, pop(i))
	}
	err := pop(0)
	require.ErrorIs(t, err, client.ErrOutcomeUnknown)
	require.ErrorContains(t, err, "has been executed")
	require.EqualValues(t, jobs+1, requests.Load())
	require.Equal(t, ":1\r\n", n.Do("LLEN", "queue"))
}

func TestRetriesEndBeforeNodesForgetTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		losesResponses := rpc.UnaryInterceptorFunc(func(rpc.UnaryFunc) rpc.UnaryFunc {
			return func(context.Context, rpc.AnyRequest) (rpc.AnyResponse, error) {
				return nil, io.ErrUnexpectedEOF
			}
		})
		c, err := client.NewWithOptions(client.Options{
			Addresses: []string{"127.0.0.1:1"}, Timeout: time.Hour, Interceptors: []rpc.Interceptor{losesResponses},
		})
		require.NoError(t, err)
		defer c.Close()
		start := time.Now()
		_, err = c.Increment(t.Context(), "n", 1)
		require.ErrorIs(t, err, client.ErrOutcomeUnknown)
		require.Less(t, time.Since(start), store.MinRequestTTL/2)
		require.Greater(t, time.Since(start), time.Minute)
	})
}

// A write that times out without a response has an unknown outcome. A read in the same situation is reported as not
// executed.
func TestWriteWithoutResponseHasUnknownOutcome(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() { // accept requests and close without responding
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			buffer := make([]byte, 4096)
			_, _ = conn.Read(buffer)
			conn.Close()
		}
	}()
	c, err := client.New(l.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err = c.Put(ctx, "k", []byte("v"))
	require.ErrorIs(t, err, client.ErrOutcomeUnknown)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	_, err = c.Get(ctx, "k")
	require.ErrorIs(t, err, client.ErrUnavailable)
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestCallToUnreachableNodeIsNotExecuted(t *testing.T) {
	c, err := client.New(fixture.Address(t))
	require.NoError(t, err)
	defer c.Close()
	// If the deadline expires during an attempt, the outcome is unknown, so try again.
	require.Eventually(t, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, err := c.Put(ctx, "k", []byte("v"))
		return errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrOutcomeUnknown)
	}, time.Minute, time.Millisecond)
}

// A call canceled before it starts is reported as not executed, so the caller need not check the key.
func TestCallWithCanceledContextIsNotExecuted(t *testing.T) {
	c, err := client.New(address)
	require.NoError(t, err)
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = c.Put(ctx, "given-up", []byte("v"))
	require.ErrorIs(t, err, client.ErrUnavailable)
	require.ErrorIs(t, err, context.Canceled)
	require.NotErrorIs(t, err, client.ErrOutcomeUnknown)
	require.EqualError(t, err, "not executed: context canceled")
	_, err = c.Get(t.Context(), "given-up")
	require.ErrorIs(t, err, client.ErrNotFound)
	require.EqualError(t, err, "there is no such key", "once")
}

// All calls must go through the proxy, and a response that does not come from a node must fail the call.
func TestProxyWithHTTPSAndCredentials(t *testing.T) {
	var requests, unsigned atomic.Int64
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch r.Header.Get("Authorization") {
		case "Bearer right":
			node.ServeHTTP(w, r)
		case "Bearer moved":
			http.Redirect(w, r, "http://"+address+r.URL.Path, http.StatusTemporaryRedirect)
		default:
			unsigned.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer proxy.Close()
	token, refused := "right", errors.New("no token")
	c, err := client.NewWithOptions(client.Options{
		Addresses: []string{proxy.Listener.Addr().String()}, TLS: proxy.Client().Transport.(*http.Transport).TLSClientConfig,
		Timeout: 500 * time.Millisecond,
		Header: func(_ context.Context, h http.Header) error {
			if token == "" {
				return refused
			}
			h.Set("Authorization", "Bearer "+token)
			return nil
		},
	})
	require.NoError(t, err)
	defer c.Close()
	ctx := testContext(t)
	_, err = c.Put(ctx, "by-proxy", []byte("v"))
	require.NoError(t, err)
	require.Equal(t, int64(1), requests.Load())
	token = "moved"
	_, err = c.Put(t.Context(), "by-proxy", []byte("w"))
	require.ErrorIs(t, err, client.ErrOutcomeUnknown, "the redirect is not followed")
	token = ""
	_, err = c.Put(t.Context(), "by-proxy", []byte("w"))
	require.ErrorIs(t, err, client.ErrUnavailable)
	require.ErrorIs(t, err, refused)
	require.Zero(t, unsigned.Load(), "no request is sent without the header")
	token = "right"
	item, err := c.Get(ctx, "by-proxy")
	require.NoError(t, err)
	require.Equal(t, "v", string(item.Value))
}

func TestNewRejectsInvalidAddresses(t *testing.T) {
	_, err := client.New()
	require.ErrorContains(t, err, "no address")
	_, err = client.New("localhost")
	require.ErrorContains(t, err, "host:port")
}
