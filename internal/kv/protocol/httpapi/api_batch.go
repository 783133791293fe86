package httpapi

import (
	"context"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// batch is a Batch request in progress, with its operations grouped by partition.
type batch struct {
	request        *kvv1.BatchRequest
	ops            []operations.Op
	groups         []opGroup
	once           *operations.Idempotency // nil without an idempotency key
	crossPartition bool                    // the batch is atomic and spans partitions
}

// opGroup holds the indexes of the operations that are sent to one partition.
type opGroup struct {
	partition uint32
	indexes   []int
}

// Batch implements the KV service.
func (s *service) Batch(ctx context.Context, r *kvv1.BatchRequest) (*kvv1.BatchResponse, error) {
	b, err := s.newBatch(ctx, r)
	if err != nil {
		return nil, err
	}
	pending := make([]pendingCall, len(b.groups))
	memory := memoryOf(ctx)
	defer memory.limitResponse()
	for i, g := range b.groups {
		spec, args := b.command(g)
		call := newCall(ctx, spec, args, 0)
		memory.charge(call, false)
		pending[i] = s.send(ctx, call)
	}
	out := &kvv1.BatchResponse{Atomic: len(b.groups) == 1, Results: make([]*kvv1.OperationResult, len(b.ops))}
	for i, g := range b.groups {
		results, err := pending[i].results(len(g.indexes))
		switch {
		case err != nil && len(b.groups) == 1:
			return nil, err // there are no other results to return
		case err != nil:
			for _, n := range g.indexes {
				out.Results[n] = errorResult(err)
			}
			continue
		}
		for k, n := range g.indexes {
			if err := resultError(&results[k], n); err != nil && r.GetAtomic() {
				return nil, apiError(err.Code(), detailOf(err), "operation %d: %s: nothing was executed", n, err.Message())
			} else if err != nil {
				out.Results[n] = errorResult(err)
				continue
			}
			if out.Results[n], err = b.result(n, &results[k]); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// newBatch validates and authorizes a request, and groups its operations by partition.
func (s *service) newBatch(ctx context.Context, r *kvv1.BatchRequest) (*batch, *connect.Error) {
	t, ok := s.backend.Placement()
	if !ok {
		return nil, noCluster()
	}
	if n := len(r.GetOperations()); n == 0 || n > MaxOperations {
		return nil, invalid("the batch has %d operations: it must have 1 to %d", n, MaxOperations)
	}
	b := &batch{request: r, ops: make([]operations.Op, len(r.Operations))}
	groupIndex := map[uint32]int{}
	for i, o := range r.Operations {
		op, err := parseOperation(o)
		if err == nil {
			op.Key, err = s.storageKey(databaseOf(o, r.GetDatabase()), op.Key)
		}
		if err != nil {
			return nil, invalid("operation %d: %s", i, err.Message())
		}
		b.ops[i] = op
		if o.GetGet().GetConsistency() != 0 {
			return nil, invalid("operation %d: consistency cannot be set in a batch", i)
		}
		p := t.Partition(op.Key)
		if r.GetAtomic() {
			first := t.Partition(b.ops[0].Key)
			b.crossPartition, p = b.crossPartition || p != first, first
		}
		n, known := groupIndex[p]
		if !known {
			n = len(b.groups)
			groupIndex[p] = n
			b.groups = append(b.groups, opGroup{partition: p})
		}
		b.groups[n].indexes = append(b.groups[n].indexes, i)
	}
	if err := s.authorize(ctx, b.ops...); err != nil { // authorize all before executing any
		return nil, err
	}
	var err *connect.Error
	b.once, err = s.idempotencyFor(ctx, r.GetIdempotencyKey(), b.ops, r.GetAtomic())
	return b, err
}

// parseOperation validates and converts one operation.
func parseOperation(o *kvv1.Operation) (operations.Op, *connect.Error) {
	if o.GetPut().GetIdempotencyKey() != "" || o.GetDelete().GetIdempotencyKey() != "" || o.GetIncrement().GetIdempotencyKey() != "" {
		return operations.Op{}, invalid("idempotency_key must be set on the batch, not on an operation")
	}
	switch o := o.GetOperation().(type) {
	case *kvv1.Operation_Get:
		return operations.Op{Kind: operations.OpGet, Key: o.Get.GetKey()}, checkKey(o.Get.GetKey())
	case *kvv1.Operation_Put:
		return putOp(o.Put)
	case *kvv1.Operation_Delete:
		return deleteOp(o.Delete)
	case *kvv1.Operation_Increment:
		return incrementOp(o.Increment)
	default:
		return operations.Op{}, invalid("the operation is empty: set get, put, delete or increment")
	}
}

// command builds the command for a group. It uses a read command when possible.
func (b *batch) command(g opGroup) (*command.Spec, [][]byte) {
	ops := make([]operations.Op, len(g.indexes))
	keys := make([][]byte, len(g.indexes))
	reads := !b.crossPartition // plain reads across partitions would not be atomic
	for i, n := range g.indexes {
		ops[i], keys[i] = b.ops[n], b.ops[n].Key
		reads = reads && ops[i].Kind == operations.OpGet
	}
	if reads {
		return operations.ReadArgs(keys...)
	}
	return operations.WriteArgs(ops, b.request.GetAtomic(), b.once)
}

// result builds the response for operation n.
func (b *batch) result(n int, r *operations.OpResult) (*kvv1.OperationResult, *connect.Error) {
	op := b.ops[n]
	switch op.Kind {
	case operations.OpGet:
		response := &kvv1.GetResponse{}
		if r.Found {
			response.Item = itemOf(op.Key, r)
		}
		return &kvv1.OperationResult{Result: &kvv1.OperationResult_Get{Get: response}}, nil
	case operations.OpPut:
		return &kvv1.OperationResult{Result: &kvv1.OperationResult_Put{Put: putResponse(op, r)}}, nil
	case operations.OpDelete:
		return &kvv1.OperationResult{Result: &kvv1.OperationResult_Delete{Delete: deleteResponse(op, r)}}, nil
	default:
		response, err := incrementResponse(r)
		if err != nil {
			return nil, err
		}
		return &kvv1.OperationResult{Result: &kvv1.OperationResult_Increment{Increment: response}}, nil
	}
}

// errorResult converts err to the result of a failed operation.
func errorResult(err *connect.Error) *kvv1.OperationResult {
	return &kvv1.OperationResult{Result: &kvv1.OperationResult_Error{Error: &kvv1.OperationError{
		Code: err.Code().String(), Message: err.Message(), Detail: detailOf(err),
	}}}
}

// detailOf returns the detail that apiError attached.
func detailOf(err *connect.Error) *kvv1.ErrorDetail {
	for _, d := range err.Details() {
		if v, err := d.Value(); err == nil {
			if detail, ok := v.(*kvv1.ErrorDetail); ok {
				return detail
			}
		}
	}
	return nil
}

func noCluster() *connect.Error {
	return notExecuted(strings.TrimPrefix(command.ErrNoCluster, command.ClusterDown+" "))
}
