package httpapi

import (
	"context"
	"strconv"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Request limits.
const (
	// MaxKeyBytes is the maximum key length in this API.
	MaxKeyBytes = 64 << 10
	// MaxValueBytes is the maximum value length in this API.
	MaxValueBytes = 64 << 20
	// MaxOperations is the maximum number of operations in a Batch.
	MaxOperations = operations.MaxOperations
	// maxRequestBytes allows for the largest value encoded as base64.
	maxRequestBytes = MaxValueBytes/3*4 + 1<<20
)

// service implements the KV service on a node.
type service struct {
	pageTimeout time.Duration // 0: stallTimeout

	backend Backend
	// access provides the users and their permissions. If nil, everything is allowed.
	access access.Provider
	audit  *access.Audit
	// usersChanged wakes watches so that they recheck permissions.
	usersChanged signal
	// kicks ends watches. It is never nil in a service that serves the API.
	kicks *access.Kicks
	// stopping is closed on shutdown, to end long-lived streams.
	stopping chan struct{}
	// usageScans is the number of running requests for memory usage by prefix.
	usageScans atomic.Int32
}

var _ kvv1connect.KVHandler = (*service)(nil)

// Get implements the KV service.
func (s *service) Get(ctx context.Context, r *kvv1.GetRequest) (*kvv1.GetResponse, error) {
	if err := checkKey(r.GetKey()); err != nil {
		return nil, err
	}
	key, err := s.storageKey(r.GetDatabase(), r.GetKey())
	if err == nil {
		err = s.authorize(ctx, operations.Op{Kind: operations.OpGet, Key: key})
	}
	if err != nil {
		return nil, err
	}
	defer memoryOf(ctx).limitResponse()
	spec, args := operations.ReadArgs(key)
	results, err := s.read(ctx, spec, args, r.GetConsistency()).results(1)
	if err != nil {
		return nil, err
	}
	item, err := foundItem(key, &results[0])
	if kind := results[0].Type; kind == store.Document || kind == store.Bloom { // older nodes do not have the second command
		if err = s.authorizeElements(ctx, actionRead, kind, key); err == nil {
			spec, args = operations.ReadDocumentArgs(key)
			item, err = s.read(ctx, spec, args, r.GetConsistency()).item(key)
		}
	}
	if err != nil {
		return nil, err
	}
	return &kvv1.GetResponse{Item: item}, nil
}

// get reads a key without checking permissions.
func (s *service) get(ctx context.Context, key []byte, consistency kvv1.Consistency) (*kvv1.KeyValue, *connect.Error) {
	spec, args := operations.ReadArgs(key)
	return s.submit(ctx, spec, args, consistency).item(key)
}

// item waits for the result of reading a key.
func (p pendingCall) item(key []byte) (*kvv1.KeyValue, *connect.Error) {
	results, err := p.results(1)
	if err != nil {
		return nil, err
	}
	return foundItem(key, &results[0])
}

// foundItem converts the result of reading a key.
func foundItem(key []byte, result *operations.OpResult) (*kvv1.KeyValue, *connect.Error) {
	if err := resultError(result, 0); err != nil {
		return nil, err
	}
	if !result.Found {
		return nil, noSuchKey()
	}
	return itemOf(key, result), nil
}

// Put implements the KV service.
func (s *service) Put(ctx context.Context, r *kvv1.PutRequest) (*kvv1.PutResponse, error) {
	op, result, err := s.put(ctx, r)
	if err != nil {
		return nil, err
	}
	return putResponse(op, result), nil
}

func (s *service) put(ctx context.Context, r *kvv1.PutRequest) (operations.Op, *operations.OpResult, *connect.Error) {
	op, err := putOp(r)
	if err != nil {
		return op, nil, err
	}
	result, err := s.write(ctx, r.GetDatabase(), op, r.GetIdempotencyKey())
	return op, result, err
}

// Delete implements the KV service.
func (s *service) Delete(ctx context.Context, r *kvv1.DeleteRequest) (*kvv1.DeleteResponse, error) {
	response, err := s.delete(ctx, r)
	if err != nil {
		return nil, err
	}
	return response, nil
}

func (s *service) delete(ctx context.Context, r *kvv1.DeleteRequest) (*kvv1.DeleteResponse, *connect.Error) {
	op, err := deleteOp(r)
	if err != nil {
		return nil, err
	}
	result, err := s.write(ctx, r.GetDatabase(), op, r.GetIdempotencyKey())
	if err != nil {
		return nil, err
	}
	return deleteResponse(op, result), nil
}

// Increment implements the KV service.
func (s *service) Increment(ctx context.Context, r *kvv1.IncrementRequest) (*kvv1.IncrementResponse, error) {
	op, err := incrementOp(r)
	if err != nil {
		return nil, err
	}
	result, err := s.write(ctx, r.GetDatabase(), op, r.GetIdempotencyKey())
	if err != nil {
		return nil, err
	}
	response, err := incrementResponse(result)
	if err != nil {
		return nil, err
	}
	return response, nil
}

// write authorizes and executes one operation. With an idempotency key, it is applied at most once.
func (s *service) write(ctx context.Context, database uint32, op operations.Op, key string) (_ *operations.OpResult, err *connect.Error) {
	if op.Key, err = s.storageKey(database, op.Key); err != nil {
		return nil, err
	}
	ops := []operations.Op{op}
	if err := s.authorize(ctx, ops...); err != nil {
		return nil, err
	}
	name, err := s.idempotencyFor(ctx, key, ops, false)
	if err != nil {
		return nil, err
	}
	spec, args := operations.WriteArgs(ops, false, name)
	results, err := s.submit(ctx, spec, args, 0).results(1)
	if err != nil {
		return nil, err
	}
	if err := resultError(&results[0], 0); err != nil {
		return nil, err
	}
	return &results[0], nil
}

// Size implements the KV service.
func (s *service) Size(ctx context.Context, r *kvv1.SizeRequest) (*kvv1.SizeResponse, error) {
	if err := s.authorizeCommand(ctx, r.GetDatabase(), "dbsize"); err != nil {
		return nil, err
	}
	if _, err := s.storageKey(r.GetDatabase(), nil); err != nil {
		return nil, err
	}
	keys, err := s.databaseSize(ctx, r.GetDatabase())
	if err != nil {
		return nil, err
	}
	return &kvv1.SizeResponse{Keys: keys}, nil
}

// databaseSize returns the number of keys in a database, without checking permissions.
func (s *service) databaseSize(ctx context.Context, database uint32) (uint64, *connect.Error) {
	spec, args := catalog.Commands.Lookup([]byte("dbsize")), [][]byte{[]byte("dbsize")}
	if database > 0 {
		spec, args = command.InDatabase(int(database), spec, args)
	}
	reply, err := s.submit(ctx, spec, args, 0).wait()
	if err != nil {
		return 0, err
	}
	keys, derr := operations.DecodeInt(reply)
	if derr != nil {
		return 0, malformedResponse(derr)
	}
	return uint64(keys), nil
}

func checkKey(key []byte) *connect.Error {
	if len(key) > MaxKeyBytes {
		return invalid("the key has %d bytes: the limit is %d", len(key), MaxKeyBytes)
	}
	return checkNotReserved(key)
}

func checkNotReserved(key []byte) *connect.Error {
	if ring.HasDatabasePrefix(key) {
		return invalid("the key starts with bytes that ringkv reserves for single-partition databases")
	}
	return nil
}

func putOp(r *kvv1.PutRequest) (operations.Op, *connect.Error) {
	op := operations.Op{
		Kind: operations.OpPut, Key: r.GetKey(), Value: r.GetValue(), IfAbsent: r.GetIfAbsent(), KeepTTL: r.GetKeepTtl(),
		Previous: r.GetReturnPrevious(), IfVersion: r.GetIfVersion(), HasVersion: r.IfVersion != nil,
	}
	if len(op.Value) > MaxValueBytes {
		return op, invalid("the value has %d bytes: the limit is %d", len(op.Value), MaxValueBytes)
	}
	if op.IfAbsent && op.HasVersion {
		return op, invalid("if_absent and if_version are mutually exclusive")
	}
	if r.Ttl != nil && op.KeepTTL {
		return op, invalid("ttl and keep_ttl are mutually exclusive")
	}
	var err *connect.Error
	if op.TTL, err = ttlMillis(r.Ttl); err != nil {
		return op, err
	}
	return op, checkKey(op.Key)
}

// ttlMillis validates a TTL and converts it to milliseconds. It returns 0 for nil.
func ttlMillis(ttl *durationpb.Duration) (int64, *connect.Error) {
	if ttl == nil {
		return 0, nil
	}
	if err := ttl.CheckValid(); err != nil {
		return 0, invalid("ttl: %v", err)
	}
	if ttl.AsDuration() < time.Millisecond {
		return 0, invalid("ttl is %v: it must be at least one millisecond", ttl.AsDuration())
	}
	return ttl.Seconds*1000 + int64(ttl.Nanos)/1e6, nil // AsDuration saturates at 292 years
}

func deleteOp(r *kvv1.DeleteRequest) (operations.Op, *connect.Error) {
	op := operations.Op{
		Kind: operations.OpDelete, Key: r.GetKey(), Previous: r.GetReturnPrevious(), IfVersion: r.GetIfVersion(), HasVersion: r.IfVersion != nil,
	}
	return op, checkKey(op.Key)
}

func incrementOp(r *kvv1.IncrementRequest) (operations.Op, *connect.Error) {
	op := operations.Op{Kind: operations.OpIncrement, Key: r.GetKey(), Delta: 1}
	if r.Delta != nil {
		op.Delta = r.GetDelta()
	}
	return op, checkKey(op.Key)
}

// itemOf converts a result to an item. key may be a storage key.
func itemOf(key []byte, r *operations.OpResult) *kvv1.KeyValue {
	return &kvv1.KeyValue{Key: userKey(key), Value: r.Value, Version: r.ItemVersion, ExpireTime: timeOf(r.ExpireAt), Type: kvv1.Type(r.Type)}
}

// timeOf converts Unix milliseconds to a timestamp, or to nil for 0. Times beyond protobuf's range are clamped.
func timeOf(ms int64) *timestamppb.Timestamp {
	if ms == 0 {
		return nil
	}
	const lastMillis = 253402300799999 // 9999-12-31T23:59:59.999Z
	return timestamppb.New(time.UnixMilli(min(ms, lastMillis)))
}

func putResponse(op operations.Op, r *operations.OpResult) *kvv1.PutResponse {
	return &kvv1.PutResponse{Version: r.Version, Previous: previous(op, r)}
}

func deleteResponse(op operations.Op, r *operations.OpResult) *kvv1.DeleteResponse {
	return &kvv1.DeleteResponse{Deleted: r.Found, Previous: previous(op, r)}
}

func previous(op operations.Op, r *operations.OpResult) *kvv1.KeyValue {
	if !op.Previous || !r.Found {
		return nil
	}
	return itemOf(op.Key, r)
}

func incrementResponse(r *operations.OpResult) (*kvv1.IncrementResponse, *connect.Error) {
	n, err := strconv.ParseInt(string(r.Value), 10, 64)
	if err != nil {
		return nil, malformedResponse(err)
	}
	return &kvv1.IncrementResponse{Value: n, Version: r.Version}, nil
}
