package client

import (
	"context"
	"errors"
	"math"

	"google.golang.org/protobuf/proto"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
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
	var response *R
	err := c.newFailover(key, isRepeatable(request)).send(ctx, backoff, func(address string) (err error) {
		response, err = method(newService.at(c, address, longestAnswer(request)), ctx, request)
		if errors.Is(err, proto.Error) { // such as a string that is not UTF-8, or else a damaged response
			if _, unsendable := proto.Marshal(any(request).(proto.Message)); unsendable != nil {
				return because(ErrInvalid, unsendable)
			}
		}
		return translate(err, read)
	})
	if err != nil {
		return nil, err
	}
	return response, nil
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
