package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// Tests that start a cluster are in package httpapi_test, because nodetest imports this package. They use these names.

const (
	DocumentsPath       = documentsPath
	ElementsPath        = elementsPath
	ExpireHeader        = expireHeader
	IndexesResource     = indexesResource
	FunctionsResource   = functionsResource
	HistoryPath         = historyPath
	KeysPath            = keysPath
	MaxMemoryUsageKeys  = maxMemoryUsageKeys
	MemoryUsageResource = memoryUsageResource
	NDJSONType          = ndjsonType
	Never               = never
	ScanValueBytes      = scanValueBytes
	SessionIdleTimeout  = sessionIdleTimeout
)

type (
	ChangedElements     = changedElements
	ChangedUser         = changedUser
	ErrorJSON           = errorJSON
	HitJSON             = hitJSON
	IndexInfoJSON       = indexInfoJSON
	ItemJSON            = itemJSON
	ListLine            = listLine
	MemoryUsageResponse = memoryUsageResponse
	UserChange          = userChange
	WatchLine           = watchLine
	WriteResult         = writeResult
)

var (
	DetailOf  = detailOf
	Resources = resources
)

func PageToken(prefix []byte, cursor uint64) []byte {
	return pageToken(prefix, scanPosition{cursor: cursor})
}

func (s *Sessions) SetClock(now func() time.Time) { s.now = now }

// SubmitPut submits a write and returns a function that waits for its outcome.
func SubmitPut(ctx context.Context, backend Backend, r *kvv1.PutRequest) (wait func() *connect.Error, err *connect.Error) {
	op, err := putOp(r)
	if err != nil {
		return nil, err
	}
	spec, args := operations.WriteArgs([]operations.Op{op}, false, nil)
	call := (&service{backend: backend}).submit(ctx, spec, args, 0)
	return func() *connect.Error {
		_, err := call.wait()
		return err
	}, nil
}

// NewAPIWithPageTimeout returns the handler of the API, with another timeout for clients that stop reading.
func NewAPIWithPageTimeout(backend Backend, timeout time.Duration) http.Handler {
	return newAPI(&service{backend: backend, audit: access.NewAudit(slog.New(slog.DiscardHandler)), pageTimeout: timeout})
}
