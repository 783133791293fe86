package client

import (
	"context"
	"errors"
	"fmt"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Operation is one operation of a batch. See [Client.Batch] and [Client.Atomic].
type Operation struct {
	key       string
	operation *kvv1.Operation
}

// GetOp returns the batch operation that corresponds to [Client.Get].
func GetOp(key string) Operation {
	return Operation{key, &kvv1.Operation{Operation: &kvv1.Operation_Get{Get: &kvv1.GetRequest{Key: []byte(key)}}}}
}

// PutOp returns the batch operation that corresponds to [Client.Put].
func PutOp(key string, value []byte, options ...PutOption) Operation {
	return Operation{key, &kvv1.Operation{Operation: &kvv1.Operation_Put{Put: putRequest(key, value, options)}}}
}

// DeleteOp returns the batch operation that corresponds to [Client.Delete].
func DeleteOp(key string, options ...DeleteOption) Operation {
	return Operation{key, &kvv1.Operation{Operation: &kvv1.Operation_Delete{Delete: deleteRequest(key, options)}}}
}

// IncrementOp returns the batch operation that corresponds to [Client.Increment].
func IncrementOp(key string, delta int64) Operation {
	return Operation{
		key, &kvv1.Operation{Operation: &kvv1.Operation_Increment{Increment: &kvv1.IncrementRequest{Key: []byte(key), Delta: &delta}}},
	}
}

// Result is the result of one operation of a batch.
type Result struct {
	Item    Item   // set by GetOp
	Version uint64 // set by PutOp and IncrementOp
	Deleted bool   // set by DeleteOp
	Sum     int64  // set by IncrementOp
	Err     error
}

// Batch executes operations independently and returns one result for each. An operation that fails sets Err in its own
// result. Operations on the same key are executed in order.
func (c *Client) Batch(ctx context.Context, steps ...Operation) ([]Result, error) {
	return c.batch(ctx, false, steps)
}

// Atomic executes all operations atomically, or none. If one of them fails, Atomic returns its error and changes
// nothing. A [GetOp] for a missing key does not fail the batch.
func (c *Client) Atomic(ctx context.Context, steps ...Operation) ([]Result, error) {
	return c.batch(ctx, true, steps)
}

func (c *Client) batch(ctx context.Context, atomic bool, steps []Operation) ([]Result, error) {
	request, reads, key := &kvv1.BatchRequest{Atomic: atomic}, true, ""
	for _, s := range steps {
		request.Operations = append(request.Operations, s.operation)
		reads = reads && s.operation.GetGet() != nil
		key = s.key
	}
	if !reads {
		request.IdempotencyKey = string(randomKey())
	}
	o := outcome{results: make([]Result, len(steps)), decided: make([]bool, len(steps))}
	_, err := call(ctx, c, key, reads, request, o.attempt)
	return o.of(err)
}

// outcome collects the results of a batch across attempts. The batch is retried until every operation has a final
// result.
type outcome struct {
	results []Result
	decided []bool
	some    bool // at least one operation has a final result
}

// attempt sends the batch to one node. It fails if any operation still lacks a final result.
//
//nolint:revive // the parameter order matches a method expression such as KVClient.Batch
func (o *outcome) attempt(node kvv1connect.KVClient, ctx context.Context, request *kvv1.BatchRequest) (*kvv1.BatchResponse, error) {
	response, err := node.Batch(ctx, request)
	if err != nil {
		return nil, err
	}
	if len(response.GetResults()) != len(o.results) {
		return nil, fmt.Errorf("%w: the node returned results for %d of %d steps", ErrOutcomeUnknown, len(response.GetResults()), len(o.results))
	}
	var open error
	for i, r := range response.GetResults() {
		if o.decided[i] {
			continue
		}
		result, before := resultOf(r), o.results[i].Err
		switch maybe := errors.Is(before, ErrOutcomeUnknown); {
		case errors.Is(result.Err, ErrOutcomeUnknown):
			open, o.results[i] = result.Err, result
		case errors.Is(result.Err, ErrUnavailable) || maybe && errors.Is(result.Err, ErrFull):
			if !maybe {
				o.results[i] = result
			}
			if open == nil {
				open = o.results[i].Err
			}
		default:
			o.results[i], o.decided[i], o.some = result, true, true
		}
	}
	return response, open
}

// of returns the batch's results, given the error of its last attempt.
func (o *outcome) of(err error) ([]Result, error) {
	if err == nil {
		return o.results, nil
	}
	if !o.some {
		return nil, err
	}
	for i := range o.results {
		if !o.decided[i] && !errors.Is(o.results[i].Err, ErrOutcomeUnknown) {
			o.results[i] = Result{Err: err}
		}
	}
	return o.results, nil
}

func resultOf(r *kvv1.OperationResult) Result {
	switch r := r.GetResult().(type) {
	case *kvv1.OperationResult_Get:
		if r.Get.GetItem() == nil {
			return Result{Err: ErrNotFound}
		}
		return Result{Item: itemOf(r.Get.GetItem())}
	case *kvv1.OperationResult_Put:
		return Result{Version: r.Put.GetVersion()}
	case *kvv1.OperationResult_Delete:
		return Result{Deleted: r.Delete.GetDeleted()}
	case *kvv1.OperationResult_Increment:
		return Result{Sum: r.Increment.GetValue(), Version: r.Increment.GetVersion()}
	case *kvv1.OperationResult_Error:
		return Result{Err: meaningOf(r.Error.GetDetail(), r.Error.GetMessage())}
	default:
		return Result{Err: errors.New("the node returned a result that this client version does not support")}
	}
}
