package operations

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// runElements runs a collection command and returns its result.
func runElements(t *testing.T, c *command.Context, spec *command.Spec, args [][]byte) (*OpResult, *Elements) {
	t.Helper()
	var r command.Reply
	spec.Run(c, args, &r)
	results, err := DecodeResults(r.Buf)
	require.NoError(t, err, "%s", r.Buf)
	if results[0].Status != OpDone {
		return &results[0], nil
	}
	info, err := DecodeElements(&results[0])
	require.NoError(t, err)
	return &results[0], info
}

func change(t *testing.T, c *command.Context, o ElementsOp, elements ...Element) (*OpResult, *Elements) {
	t.Helper()
	spec, args := ElementsArgs([]byte("k"), o, elements, "")
	return runElements(t, c, spec, args)
}

// TestPagingReturnsAllElements pages through collections with many elements, some of them large.
func TestPagingReturnsAllElements(t *testing.T) {
	for _, kind := range []store.Kind{store.Hash, store.List, store.Set, store.SortedSet} {
		for _, loose := range []bool{false, true} {
			c := newContext()
			var elements []Element
			for i := range 2300 {
				name := fmt.Append(nil, i)
				if i%500 == 0 { // three of these fill a page
					name = append(name, bytes.Repeat([]byte("x"), 400_000)...)
				}
				e := Element{Name: name}
				switch kind {
				case store.List:
					e = Element{Value: name}
				case store.SortedSet:
					e.Score = float64(i)
				}
				elements = append(elements, e)
			}
			_, info := change(t, c, ElementsOp{Kind: OpPut, Type: kind}, elements...)
			require.EqualValues(t, len(elements), info.Changed)
			seen, pages := map[string]bool{}, 0
			for q := (ElementsQuery{Count: PageElements, Unordered: loose}); ; pages++ {
				spec, args := GetElementsArgs([]byte("k"), q)
				_, page := runElements(t, c, spec, args)
				size := 0
				for _, e := range page.Elements {
					size += len(e.Name) + len(e.Value)
					seen[string(e.Name)+string(e.Value)] = true
				}
				require.Less(t, size, PageBytes+500_000)
				if q.From = int64(page.Next); page.Next == 0 {
					break
				}
			}
			require.Len(t, seen, len(elements))
			require.Less(t, pages, 8)
		}
	}
}

// TestFailedElementWriteHasNoEffect also checks that successful writes leave no empty key behind.
func TestFailedElementWriteHasNoEffect(t *testing.T) {
	c := newContext()
	field := Element{Name: []byte("n"), Value: fmt.Append(nil, math.MaxInt64)}
	change(t, c, ElementsOp{Kind: OpPut, Type: store.Hash, TTL: 5}, field)
	before := c.Store.Hash()
	for _, test := range []struct {
		op     ElementsOp
		status OpStatus
	}{
		{ElementsOp{Kind: OpIncrement, Type: store.Hash, Delta: 1}, OpOverflow},
		{ElementsOp{Kind: OpIncrement, Type: store.SortedSet, Score: 1}, OpWrongType},
		{ElementsOp{Kind: OpPut, Type: store.List}, OpWrongType},
		{ElementsOp{Kind: OpDelete, Type: store.Set}, OpWrongType},
		{ElementsOp{Kind: OpPut, Type: store.List, Replace: true, IfAbsent: true}, OpConditionNotMet},
		{ElementsOp{Kind: OpDelete, HasVersion: true, IfVersion: 77}, OpConditionNotMet},
	} {
		result, _ := change(t, c, test.op, Element{Name: []byte("n")})
		require.Equal(t, test.status, result.Status, "%+v", test.op)
		require.Equal(t, before, c.Store.Hash(), "%+v", test.op)
	}
	field.ExpireAt = c.Now
	_, info := change(t, c, ElementsOp{Kind: OpPut, Type: store.Hash, Replace: true}, field)
	require.Zero(t, info.Length)
	require.Zero(t, c.Store.Len())

	change(t, c, ElementsOp{Kind: OpPut, Type: store.SortedSet}, Element{Name: []byte("m"), Score: math.Inf(1)})
	result, _ := change(t, c, ElementsOp{Kind: OpIncrement, Type: store.SortedSet, Score: math.Inf(-1)}, Element{Name: []byte("m")})
	require.Equal(t, OpOverflow, result.Status)
	_, info = change(t, c, ElementsOp{Kind: OpDelete, At: -5, Count: 9, Previous: true})
	require.Equal(t, []Element{{Name: []byte("m"), Value: []byte{}, Score: math.Inf(1)}}, info.Elements)
	require.Zero(t, c.Store.Len())
}

// The HTTP API restricts the delete of a user with limited permissions to the key's type.
func TestDeleteRestrictedToStreams(t *testing.T) {
	c := newContext()
	s := keyspace.OpenStream(c.Store, []byte("k"), store.Item{})
	s.Add(keyspace.ID{Ms: 1}, [][]byte{[]byte("f"), []byte("v")})
	s.Save()
	spec, args := ElementsArgs([]byte("k"), ElementsOp{Kind: OpDelete, Type: store.Stream}, []Element{{Name: []byte("1-0")}}, "")
	require.Equal(t, formats.Redis8, spec.NeededFormat(args))

	var r command.Reply
	c.Format = formats.Redis8 - 1
	spec.Run(c, args, &r)
	require.True(t, r.IsError(), "old log entries replay as they ran")

	c.Format = formats.Redis8
	_, info := runElements(t, c, spec, args)
	require.EqualValues(t, 1, info.Changed)
}
