package client

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

const (
	firstPause = 10 * time.Millisecond
	lastPause  = 500 * time.Millisecond
	// retryWindow is how long a write that may have been executed is sent again. Nodes remember it for at least five minutes.
	retryWindow = 2 * time.Minute
)

// call is callService for the KV service.
func call[Q, R any](ctx context.Context, c *Client, key string, read bool, request *Q,
	method func(kvv1connect.KVClient, context.Context, *Q) (*R, error)) (*R, error) {
	return callService(ctx, c, kvv1connect.NewKVClient, key, read, request, method)
}

// callService sends a request to the leader of the key's partition, and retries on other nodes until one responds. Writes
// of keys carry an idempotency key, which makes the retries safe.
func callService[S, Q, R any](ctx context.Context, c *Client, newService serviceConstructor[S], key string, read bool, request *Q,
	method func(S, context.Context, *Q) (*R, error)) (*R, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	about(c, any(request).(proto.Message))
	key = c.stored(key)
	pause := firstPause
	var unknown error          // the error of an attempt that may have been executed
	var firstUnknown time.Time // the start of the first such attempt
	a := attempt{login: c.login}
	for {
		c.refresh(ctx)
		var err error
		for _, address := range c.route.candidates(key) {
			if ctx.Err() != nil {
				break // there is no time left to wait for a response
			}
			started := time.Now()
			if unknown != nil && started.Sub(firstUnknown) > retryWindow {
				return nil, unknown
			}
			a.begins()
			var response *R
			if response, err = method(newService.at(c, address, longestAnswer(request)), ctx, request); err == nil {
				return response, nil
			}
			if errors.Is(err, proto.Error) { // such as a string that is not UTF-8, or else a damaged response
				if _, unsendable := proto.Marshal(any(request).(proto.Message)); unsendable != nil {
					return nil, because(ErrInvalid, unsendable)
				}
			}
			switch err = translate(err, read); {
			case a.again(err):
				continue
			case isUndecided(err) && isRepeatable(request):
				if unknown == nil {
					firstUnknown = started
				}
				unknown = err
			case errors.Is(err, ErrUnavailable):
			case unknown != nil && (errors.Is(err, ErrFull) || errors.Is(err, ErrUnauthenticated) || errors.Is(err, ErrPermissionDenied)):
				// The rejection of this attempt does not rule out that an earlier one was executed.
			default:
				return nil, err
			}
			c.route.suspect()
		}
		if wait(ctx, &pause) != nil {
			if err = cmp.Or(unknown, err); err == nil {
				return nil, because(ErrUnavailable, ctx.Err())
			}
			return nil, over(ctx, err)
		}
	}
}

// isRepeatable reports whether a request may be sent again although it may have been executed.
func isRepeatable(request any) bool {
	_, drops := request.(*kvv1.DropIndexRequest)
	return !drops
}

// longestValue limits the response for one key: a 64 MiB value plus overhead.
const longestValue = 65 << 20

// longestAnswer returns the size limit for the response to a request. It protects against a server that is not a ringkv
// node and sends an endless response.
func longestAnswer(request any) int {
	switch r := request.(type) {
	case *kvv1.BatchRequest:
		return int(min(int64(max(len(r.GetOperations()), 1))*longestValue, math.MaxInt32))
	case *kvv1.GetDocumentRequest, *kvv1.SearchRequest, *kvv1.AggregateRequest:
		return math.MaxInt32
	}
	return longestValue
}

// wait sleeps for the current backoff and then doubles it.
func wait(ctx context.Context, pause *time.Duration) error {
	timer := time.NewTimer(*pause)
	defer timer.Stop()
	*pause = min(2**pause, lastPause)
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
