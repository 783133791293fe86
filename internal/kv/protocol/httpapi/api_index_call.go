package httpapi

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/ft"
	"github.com/ringkv/ringkv/internal/kv/protocol/searchapi"
	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/query"
)

// SearchBackend is a Backend that has search indexes.
type SearchBackend interface {
	// IndexService returns the indexes of the cluster.
	IndexService() indexapi.Service
	// DataHeadroom returns how many more bytes of data the fullest node can hold.
	DataHeadroom() int64
	// IsStandby reports whether the cluster is not the primary.
	IsStandby() bool
}

// indexCall is one call of the Indexes service.
type indexCall struct {
	*ft.Session
	kv    *service
	ctx   context.Context
	index string
}

// newIndexCall returns a call with the permissions of an FT command. Its work stops when ctx ends.
func newIndexCall(ctx context.Context, kv *service, name, index string, database uint32, c kvv1.Consistency) (*indexCall, error) {
	backend, ok := kv.backend.(SearchBackend)
	if !ok {
		return nil, invalid("this node does not support search")
	}
	_, noDatabase := kv.storageKey(database, nil)
	user, err := kv.currentUser(ctx)
	if err = cmp.Or(err, noDatabase); err == nil {
		err = kv.permissionError(ctx, checkCommand(user, database, name, index))
	}
	if err != nil {
		return nil, err
	}
	spec, args := redisCommand(name, index)
	if !kv.awaitUnpaused(ctx, spec) {
		return nil, notExecuted(pausedMessage)
	}
	if spec.IsWrite() && backend.IsStandby() { // otherwise the read with which a change begins would be refused
		return nil, notExecuted(strings.TrimPrefix(command.ErrStandbyWrite, command.NotPrimary+" "))
	}
	session := ft.NewSession(backend.IndexService(), user, int(database), spec, args)
	session.OnStandby, session.Client = c == kvv1.Consistency_CONSISTENCY_ANY_REPLICA, &command.Client{}
	session.IsFull = spec.Flags&command.DenyOOM != 0 && backend.DataHeadroom() <= 0
	context.AfterFunc(ctx, session.Client.Disconnect)
	return &indexCall{Session: session, kv: kv, ctx: ctx, index: index}, nil
}

// resultCopies is the number of copies in which a result exists until it is sent: the message, and the buffers that encode it.
const resultCopies = 3

// runQuery runs a search or an aggregation, and converts its answer within the memory budget.
func runQuery[R any](
	c *indexCall, kind execute.Kind, args [][]byte, convert func(*indexapi.Answer, searchapi.Reserve) (*R, error),
) (response *R, err error) {
	if deadline, ok := callDeadline(c.ctx); ok {
		timeout := min(max(time.Until(deadline), time.Millisecond), query.MaxTimeout)
		args = append(args, []byte("TIMEOUT"), strconv.AppendInt(nil, timeout.Milliseconds(), 10))
	}
	memory := memoryOf(c.ctx)
	defer memory.limitResponse()
	c.ReplyCopies, c.ReservesReply = resultCopies, true
	reserve := func(bytes int) error {
		if err := memory.reserveReply(resultCopies * bytes); err != nil {
			return outOfMemory(errors.New(err.Message() + "; lower the limit, or return fewer fields"))
		}
		return nil
	}
	if err := c.Service.Run(&c.Caller, kind, c.index, args, func(a *indexapi.Answer) { response, err = convert(a, reserve) }); err != nil {
		return nil, c.failure(err)
	}
	return response, err
}

// failure converts an error of the indexes, and records a denial in the audit log.
func (c *indexCall) failure(err error) *connect.Error {
	denied, isDenied := errors.AsType[*access.Denied](err)
	switch text := strings.ToValidUTF8(err.Error(), "?"); {
	case isDenied:
		return c.kv.permissionError(c.ctx, denied)
	case errors.Is(err, indexapi.ErrNoIndex):
		return apiError(connect.CodeNotFound, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INDEX_NOT_FOUND},
			"there is no such index: %.128q in database %d", c.index, c.Database)
	case errors.Is(err, aggregate.ErrTooLarge):
		return outOfMemory(err)
	case errors.Is(err, budget.ErrClosed):
		return abandonedRead(c.ctx)
	case strings.HasPrefix(text, indexapi.TimeoutMessage):
		return apiError(connect.CodeDeadlineExceeded, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOT_EXECUTED}, "%s", text)
	default:
		kind, message, _ := strings.Cut(text, " ")
		return cmp.Or(knownError(kind, message), invalid("%s", strings.TrimPrefix(text, "ERR ")))
	}
}
