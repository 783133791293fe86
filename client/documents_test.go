package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	connectrpc "connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/client/clienttest"
)

func TestDocumentErrors(t *testing.T) {
	t.Parallel()
	c, ctx := clienttest.NewServer(t).Client(), testContext(t)
	version, err := c.PutDocument(ctx, "d", "$", json.RawMessage(`{"n": 1.50}`), client.TTL(time.Hour))
	require.NoError(t, err)
	item, err := c.GetDocument(ctx, "d", "$.n", nil)
	require.NoError(t, err)
	require.Equal(t, []any{"1.50", version}, []any{string(item.Value), item.Version})
	require.WithinDuration(t, time.Now().Add(time.Hour), item.Expires, time.Minute)

	of := func(_ any, err error) error { return err }
	require.ErrorIs(t, of(c.GetDocument(ctx, "other", "$", nil)), client.ErrNotFound)
	require.ErrorIs(t, of(c.GetDocument(ctx, "d", "$.x", nil)), client.ErrPathNotFound)
	require.ErrorContains(t, of(c.GetDocument(ctx, "d", "$", new(int))), `decode the value of "d"`)
	require.ErrorIs(t, of(c.PutDocument(ctx, "d", "$", 1, client.IfAbsent())), client.ErrConditionNotMet)
	require.ErrorIs(t, of(c.MergeDocument(ctx, "d", "$", 1, client.IfVersion(version+1))), client.ErrConditionNotMet)
	require.ErrorIs(t, of(c.DeleteDocument(ctx, "d", "$", client.IfVersion(version+1))), client.ErrConditionNotMet)
	require.ErrorIs(t, of(c.PutDocument(ctx, "d", "$", math.NaN())), client.ErrInvalid)
	require.ErrorIs(t, of(c.PutDocument(ctx, "d", "$.\xff", 1)), client.ErrInvalid)
	require.ErrorIs(t, of(c.GetIndex(ctx, "none")), client.ErrIndexNotFound)
	require.ErrorIs(t, of(c.GetIndex(ctx, strings.Repeat("n", 1<<20))), client.ErrInvalid)
	for _, s := range []client.Search{{Limit: -1}, {Offset: -1}} {
		_, _, err := c.Search(ctx, "i", s)
		require.ErrorIs(t, err, client.ErrInvalid)
		require.ErrorContains(t, err, "is -1")
	}
}

func TestIndexIsDescribedAsItWasDefined(t *testing.T) {
	t.Parallel()
	c, ctx := clienttest.NewServer(t).Client(), testContext(t)
	index := client.Index{OnHashes: true, Prefixes: []string{"a", "b"}, StopWords: []string{}, Fields: []client.Field{
		{Name: "tag", Path: "t", Type: client.TagField, Separator: ";", CaseSensitive: true, IndexEmpty: true, Sortable: true},
		{Name: "text", Path: "x", Type: client.TextField, Weight: 2.5, NoStem: true, IndexMissing: true},
		{Name: "place", Path: "p", Type: client.GeoField, NoIndex: true},
		{Name: "vector", Path: "v", Type: client.VectorField, Dimensions: 3, Metric: "ip", ElementType: "float16"},
	}}
	require.NoError(t, c.CreateIndex(ctx, "i", index))
	info, err := c.GetIndex(ctx, "i")
	require.NoError(t, err)
	require.Equal(t, index, info.Index)
	index.StopWords = nil
	require.ErrorIs(t, c.CreateIndex(ctx, "i", index), client.ErrIndexExists)
}

func TestSearchOptionsAndSteps(t *testing.T) {
	t.Parallel()
	c, ctx := clienttest.NewServer(t).Client(), testContext(t)
	const first = int64(1) << 60
	for n := range int64(5) {
		_, err := c.PutDocument(ctx, fmt.Sprint(n), "$", map[string]any{"n": n, "id": fmt.Sprint(first + n)})
		require.NoError(t, err)
	}
	fields := []client.Field{{Name: "n", Type: client.NumericField}, {Name: "id", Type: client.TagField}}
	require.NoError(t, c.CreateIndex(ctx, "i", client.Index{Fields: fields}))
	hits, total, err := c.Search(ctx, "i", client.Search{
		Query: "-@id:{$id} @n:[0 $most]", Parameters: client.Parameters{"id": first + 3, "most": math.Inf(1)},
		SortBy: "n", Descending: true, Offset: 1, Limit: 1, Fields: []string{"n"}, WithScores: true,
	})
	require.NoError(t, err)
	require.EqualValues(t, 4, total)
	require.Equal(t, []client.Hit{{Key: "2", Value: json.RawMessage(`{"n":2}`), Score: 1}}, hits)

	var rows []map[string]int
	require.NoError(t, c.Aggregate(ctx, "i", client.Aggregation{Steps: []client.Step{
		client.LoadStep("$.n", "m"), client.ApplyStep("@m * 1000000", "large"), client.FilterStep("@m > 1"), client.LimitStep(1, 1),
	}}, &rows))
	require.Equal(t, []map[string]int{{"m": 3, "large": 3_000_000}}, rows)
}

func TestAFacetCountsEveryTag(t *testing.T) {
	t.Parallel()
	c, ctx := clienttest.NewServer(t).Client(), testContext(t)
	for key, tags := range map[string][]string{"a": {"red", "blue"}, "b": {"blue"}} {
		_, err := c.PutDocument(ctx, key, "$", map[string]any{"tags": tags})
		require.NoError(t, err)
	}
	require.NoError(t, c.CreateIndex(ctx, "i", client.Index{Fields: []client.Field{{Name: "tag", Path: "$.tags[*]", Type: client.TagField}}}))
	type facet struct {
		Tag   string
		Count int
	}
	var rows []facet
	group := client.GroupStep([]string{"tag"}, client.Reducer{Function: "count"})
	require.NoError(t, c.Aggregate(ctx, "i", client.Aggregation{Steps: []client.Step{group}}, &rows))
	require.Equal(t, []facet{{"blue", 2}, {"red", 1}}, rows)
}

func TestLostResponsesOfDocumentsAndIndexes(t *testing.T) {
	t.Parallel()
	var called sync.Map
	loseFirst := connectrpc.UnaryInterceptorFunc(func(next connectrpc.UnaryFunc) connectrpc.UnaryFunc {
		return func(ctx context.Context, r connectrpc.AnyRequest) (connectrpc.AnyResponse, error) {
			response, err := next(ctx, r)
			if _, isRepeated := called.LoadOrStore(r.Spec().Procedure, true); !isRepeated {
				return nil, errors.New("connection reset")
			}
			return response, err
		}
	})
	c, err := client.NewWithOptions(client.Options{
		Addresses: []string{clienttest.NewServer(t).Address()}, Interceptors: []connectrpc.Interceptor{loseFirst},
	})
	require.NoError(t, err)
	defer c.Close()
	ctx := testContext(t)
	_, err = c.PutDocument(ctx, "d", "$", []int{1, 2, 3}, client.IfAbsent())
	require.NoError(t, err)
	_, err = c.DeleteDocument(ctx, "d", "$[0]")
	require.NoError(t, err)
	item, err := c.GetDocument(ctx, "d", "$", nil)
	require.NoError(t, err)
	require.Equal(t, "[2,3]", string(item.Value))

	require.NoError(t, c.CreateIndex(ctx, "i", client.Index{Fields: []client.Field{{Name: "n", Path: "$[*]", Type: client.NumericField}}}))
	_, err = c.DropIndexAndKeys(ctx, "i")
	require.ErrorIs(t, err, client.ErrOutcomeUnknown)
	_, err = c.Get(ctx, "d")
	require.ErrorIs(t, err, client.ErrNotFound)
}
