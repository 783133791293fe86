package httpapi

import (
	"cmp"
	"context"
	"strconv"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
)

// documentService implements the Documents service on a node.
type documentService struct{ kv *service }

var _ kvv1connect.DocumentsHandler = documentService{}

// documentCommands has the Redis command whose permissions each action needs.
var documentCommands = [...]string{
	documents.Set: "json.set", documents.Merge: "json.merge", documents.Delete: "json.del",
}

// GetDocument implements the Documents service.
func (s documentService) GetDocument(ctx context.Context, r *kvv1.GetDocumentRequest) (*kvv1.GetDocumentResponse, error) {
	item, err := s.get(ctx, r)
	if err == nil {
		err = memoryOf(ctx).reserveReply(len(item.Value))
	}
	if err != nil {
		return nil, err
	}
	return &kvv1.GetDocumentResponse{Json: string(item.Value), Version: item.Version, ExpireTime: item.ExpireTime}, nil
}

func (s documentService) get(ctx context.Context, r *kvv1.GetDocumentRequest) (*kvv1.KeyValue, *connect.Error) {
	key, err := s.authorizedKey(ctx, r.GetDatabase(), r.GetKey(), "json.get")
	if err != nil {
		return nil, err
	}
	defer memoryOf(ctx).limitResponse()
	spec, args := documents.ReadArgs(key, pathOrRoot(r.GetPath()))
	return s.kv.read(ctx, spec, args, r.GetConsistency()).item(key)
}

// PutDocument implements the Documents service.
func (s documentService) PutDocument(ctx context.Context, r *kvv1.PutDocumentRequest) (*kvv1.PutDocumentResponse, error) {
	op := documents.Op{Action: documents.Set, Key: r.GetKey(), Path: pathOrRoot(r.GetPath()), JSON: []byte(r.GetJson())}
	op.IfVersion, op.HasVersion, op.IfAbsent = r.GetIfVersion(), r.IfVersion != nil, r.GetIfAbsent()
	if r.GetMerge() {
		op.Action = documents.Merge
	}
	var err *connect.Error
	if op.TTL, err = ttlMillis(r.Ttl); err != nil {
		return nil, err
	}
	result, err := s.write(ctx, r.GetDatabase(), op, r.GetIdempotencyKey())
	if err != nil {
		return nil, err
	}
	return &kvv1.PutDocumentResponse{Version: result.Version}, nil
}

// DeleteDocument implements the Documents service.
func (s documentService) DeleteDocument(ctx context.Context, r *kvv1.DeleteDocumentRequest) (*kvv1.DeleteDocumentResponse, error) {
	op := documents.Op{Action: documents.Delete, Key: r.GetKey(), Path: pathOrRoot(r.GetPath())}
	op.IfVersion, op.HasVersion = r.GetIfVersion(), r.IfVersion != nil
	return s.delete(ctx, r.GetDatabase(), op, r.GetIdempotencyKey())
}

func (s documentService) delete(
	ctx context.Context, database uint32, op documents.Op, once string,
) (*kvv1.DeleteDocumentResponse, error) {
	result, err := s.write(ctx, database, op, once)
	if err != nil {
		return nil, err
	}
	deleted, malformed := strconv.ParseUint(string(result.Value), 10, 32)
	if malformed != nil {
		return nil, malformedResponse(malformed)
	}
	return &kvv1.DeleteDocumentResponse{Deleted: uint32(deleted), Version: result.Version}, nil
}

// write authorizes and executes op, which has the client's name for its key. once is the idempotency key, if any.
func (s documentService) write(
	ctx context.Context, database uint32, op documents.Op, once string,
) (*operations.OpResult, *connect.Error) {
	switch {
	case len(op.JSON) > MaxValueBytes:
		return nil, invalid("the value has %d bytes: the limit is %d", len(op.JSON), MaxValueBytes)
	case op.IfAbsent && op.HasVersion:
		return nil, invalid("if_absent and if_version are mutually exclusive")
	}
	once, err := requestIdempotencyKey(ctx, once)
	if err == nil && op.TTL > 0 {
		err = s.kv.authorizeCommand(ctx, database, "expire", string(op.Key), "1")
	}
	if err == nil {
		op.Key, err = s.authorizedKey(ctx, database, op.Key, documentCommands[op.Action])
	}
	if err != nil {
		return nil, err
	}
	spec, args := documents.WriteArgs(op, once)
	results, err := s.kv.submit(ctx, spec, args, 0).results(1)
	if err != nil {
		return nil, err
	}
	return &results[0], resultError(&results[0], 0)
}

// authorizedKey returns the storage key of a document, if the caller can run a JSON command on it.
func (s documentService) authorizedKey(ctx context.Context, database uint32, key []byte, command string) ([]byte, *connect.Error) {
	stored, err := s.kv.storageKey(database, key)
	if err = cmp.Or(checkKey(key), err); err != nil {
		return nil, err
	}
	return stored, s.kv.authorizeCommand(ctx, database, command, string(key), "$", "null")
}

func pathOrRoot(path string) []byte { return []byte(cmp.Or(path, "$")) }
