package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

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
	b := batchProgress{reads: reads, results: make([]Result, len(steps)), final: make([]bool, len(steps))}
	_, err := call(ctx, c, key, reads, request, b.attempt)
	return b.finish(err)
}

// batchProgress collects the results of a batch across attempts. The whole batch is sent again until every operation has a final
// result, which its idempotency key makes safe. A final result never changes. Once an attempt has left an operation's outcome
// unknown, only a final result replaces that, because a later refusal does not rule out that the earlier attempt was executed.
type batchProgress struct {
	reads   bool // the batch has no writes
	results []Result
	final   []bool
}

// attempt sends the batch to one node. It fails if any operation still lacks a final result, with ErrOutcomeUnknown if
// that is the new result of one.
//
//nolint:revive // the parameter order matches a method expression such as KVClient.Batch
func (b *batchProgress) attempt(node kvv1connect.KVClient, ctx context.Context, request *kvv1.BatchRequest) (*kvv1.BatchResponse, error) {
	response, err := node.Batch(ctx, request)
	if err == nil && len(response.GetResults()) != len(b.results) {
		err = fmt.Errorf("%w: the node returned results for %d of %d steps", ErrOutcomeUnknown, len(response.GetResults()), len(b.results))
	}
	if err != nil {
		b.fail(translate(err, b.reads))
		return nil, err
	}
	var retry error
	for i, r := range response.GetResults() {
		switch result := resultOf(r); {
		case b.final[i]:
		case isUndecided(result.Err):
			b.results[i], retry = result, result.Err
		case b.mayHaveExecuted(i) && (errors.Is(result.Err, ErrUnavailable) || errors.Is(result.Err, ErrFull)):
			retry = cmp.Or(retry, b.results[i].Err)
		case errors.Is(result.Err, ErrUnavailable):
			b.results[i], retry = result, cmp.Or(retry, result.Err)
		default:
			b.results[i], b.final[i] = result, true
		}
	}
	return response, retry
}

// fail records an attempt that returned no results.
func (b *batchProgress) fail(err error) {
	for i, final := range b.final {
		if !final && errors.Is(err, ErrOutcomeUnknown) {
			b.results[i] = Result{Err: err}
		}
	}
}

// mayHaveExecuted reports whether an earlier attempt has left the outcome of an operation unknown.
func (b *batchProgress) mayHaveExecuted(i int) bool {
	return errors.Is(b.results[i].Err, ErrOutcomeUnknown)
}

// finish returns the batch's results, given the error that ended the attempts. That error applies to the whole batch if no result is
// final, and otherwise to each operation that has neither a final result nor an unknown outcome.
func (b *batchProgress) finish(err error) ([]Result, error) {
	if err == nil {
		return b.results, nil
	}
	if !slices.Contains(b.final, true) {
		return nil, err
	}
	for i := range b.results {
		if !b.final[i] && !b.mayHaveExecuted(i) {
			b.results[i] = Result{Err: err}
		}
	}
	return b.results, nil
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
		return Result{Err: meaningOf(r.Error.GetDetail(), r.Error.GetMessage(), nil)}
	default:
		return Result{Err: errors.New("the node returned a result that this client version does not support")}
	}
}
