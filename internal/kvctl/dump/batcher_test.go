package dump

import (
	"context"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
)

// batchLengths returns the number of records in each batch that they form.
func batchLengths(t *testing.T, records ...dumpfile.Record) (lengths []int) {
	b := newBatcher()
	b.full = make(chan []httpapi.RestoredKey, len(records))
	for i := range records {
		require.NoError(t, b.add(t.Context(), &records[i]))
	}
	require.NoError(t, b.flush(t.Context()))
	close(b.full)
	for batch := range b.full {
		lengths = append(lengths, len(batch))
	}
	return lengths
}

func record(key string, size, elements int) dumpfile.Record {
	return dumpfile.Record{Name: dumpfile.Name{Key: key}, Size: size, Elements: make([]httpapi.ElementJSON, elements)}
}

func TestBatchesEndAtTheirLimitsAndAtARepeatedKey(t *testing.T) {
	var many []dumpfile.Record
	for i := range httpapi.MaxRestoredKeys + 1 {
		many = append(many, record(strconv.Itoa(i), 1, 0))
	}
	require.Equal(t, []int{httpapi.MaxRestoredKeys, 1}, batchLengths(t, many...))
	require.Equal(t, []int{2, 2}, batchLengths(t, record("a", 1, 0), record("b", 1, 0), record("a", 1, 0), record("b", 1, 0)))
	require.Equal(t, []int{1, 2}, batchLengths(t, record("a", batchBytes+1, 0), record("b", 1, 0), record("c", batchBytes-1, 0)))
	require.Equal(t, []int{2, 1}, batchLengths(t, record("a", 1, 1), record("b", 1, batchElements-1), record("c", 1, 1)))
}

func TestBatcherStopsWaitingForAWorkerThatHasFailed(t *testing.T) {
	b := newBatcher()
	ctx, cancel := context.WithCancel(t.Context())
	require.NoError(t, b.add(ctx, new(record("a", 1, 0))))
	cancel()
	require.ErrorIs(t, b.flush(ctx), context.Canceled)
}
