package httpapi

import (
	"context"
	"errors"
	"fmt"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/searchapi"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// maxIndexRequestBytes limits the requests of the Indexes service, which take many times their size once they are parsed.
const maxIndexRequestBytes = 1 << 20

// indexService implements the Indexes service on a node.
type indexService struct{ kv *service }

var _ kvv1connect.IndexesHandler = indexService{}

// CreateIndex implements the Indexes service.
func (s indexService) CreateIndex(ctx context.Context, r *kvv1.CreateIndexRequest) (*kvv1.CreateIndexResponse, error) {
	c, err := newIndexCall(ctx, s.kv, "ft.create", r.GetIndex(), r.GetDatabase(), 0)
	if err != nil {
		return nil, err
	}
	d, err := searchapi.ParseDefinition(r)
	if err != nil {
		return nil, invalid("%v", err)
	}
	if err = c.CreateIndex(d); err == nil {
		return &kvv1.CreateIndexResponse{Created: true}, nil
	}
	if !errors.Is(err, schema.ErrIndexExists) {
		return nil, c.failure(err)
	}
	catalog, err := c.Service.Catalog(&c.Caller)
	switch existing := catalog.Lookup(d.Name); {
	case err != nil:
		return nil, c.failure(err)
	case existing == nil:
		return nil, notExecuted("another client has just dropped an index of this name: try again")
	case existing.Encoded() != d.Encoded():
		return nil, apiError(connect.CodeFailedPrecondition, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INDEX_EXISTS},
			"the index exists with another definition: drop %.128q first, or use another name", d.Name)
	}
	return &kvv1.CreateIndexResponse{}, nil
}

// ListIndexes implements the Indexes service.
func (s indexService) ListIndexes(ctx context.Context, r *kvv1.ListIndexesRequest) (*kvv1.ListIndexesResponse, error) {
	c, err := newIndexCall(ctx, s.kv, "ft._list", "", r.GetDatabase(), r.GetConsistency())
	if err != nil {
		return nil, err
	}
	visible, err := c.Indexes()
	if err != nil {
		return nil, c.failure(err)
	}
	return searchapi.ListResponse(visible), nil
}

// GetIndex implements the Indexes service.
func (s indexService) GetIndex(ctx context.Context, r *kvv1.GetIndexRequest) (response *kvv1.GetIndexResponse, _ error) {
	c, err := newIndexCall(ctx, s.kv, "ft.info", r.GetIndex(), r.GetDatabase(), r.GetConsistency())
	if err != nil {
		return nil, err
	}
	err = c.Service.Run(&c.Caller, execute.Summarize, c.index, nil, func(a *indexapi.Answer) { response = searchapi.IndexResponse(a) })
	if err != nil {
		return nil, c.failure(err)
	}
	return response, nil
}

// DropIndex implements the Indexes service.
func (s indexService) DropIndex(ctx context.Context, r *kvv1.DropIndexRequest) (*kvv1.DropIndexResponse, error) {
	c, err := newIndexCall(ctx, s.kv, "ft.dropindex", r.GetIndex(), r.GetDatabase(), 0)
	if err != nil {
		return nil, err
	}
	mayHaveDeleted, authorize := false, c.AuthorizeDeletion
	c.AuthorizeDeletion = func(d *schema.Definition) error {
		err := authorize(d)
		mayHaveDeleted = mayHaveDeleted || err == nil
		return err
	}
	switch err := c.DropIndex(c.index, r.GetDeleteKeys()); {
	case err == nil || errors.Is(err, indexapi.ErrNoIndex):
		return &kvv1.DropIndexResponse{Dropped: err == nil}, nil
	case mayHaveDeleted:
		return nil, unknownOutcome(fmt.Sprint("some keys may have been deleted, and the index may remain: ", c.failure(err).Message()))
	default:
		return nil, c.failure(err)
	}
}

// Search implements the Indexes service.
func (s indexService) Search(ctx context.Context, r *kvv1.SearchRequest) (*kvv1.SearchResponse, error) {
	c, err := newIndexCall(ctx, s.kv, "ft.search", r.GetIndex(), r.GetDatabase(), r.GetConsistency())
	if err != nil {
		return nil, err
	}
	args, err := searchapi.SearchArguments(r.GetSearch())
	if err != nil {
		return nil, invalid("%v", err)
	}
	return runQuery(c, execute.TypedSearch, args, searchapi.SearchResponse)
}

// Aggregate implements the Indexes service.
func (s indexService) Aggregate(ctx context.Context, r *kvv1.AggregateRequest) (*kvv1.AggregateResponse, error) {
	c, err := newIndexCall(ctx, s.kv, "ft.aggregate", r.GetIndex(), r.GetDatabase(), r.GetConsistency())
	if err != nil {
		return nil, err
	}
	args, err := searchapi.AggregateArguments(r.GetAggregation())
	if err != nil {
		return nil, invalid("%v", err)
	}
	return runQuery(c, execute.TypedAggregate, args, searchapi.AggregateResponse)
}
