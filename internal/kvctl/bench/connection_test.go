package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// fakeStore is an in-memory non-Redis store.
type fakeStore struct {
	mu     sync.Mutex
	values map[string]string
	dialed map[string]int // by address
	broken map[string]bool
}

func newFakeStore() *fakeStore {
	return &fakeStore{values: map[string]string{}, dialed: map[string]int{}, broken: map[string]bool{}}
}

func (s *fakeStore) dial(_ context.Context, address string) (loadgen.Connection, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dialed[address]++
	return &fakeStoreConn{fakeStore: s, address: address}, nil
}

type fakeStoreConn struct {
	*fakeStore
	address string
}

func (c *fakeStoreConn) Exchange(_ time.Time, commands []*loadgen.Command, answered func(int, bool)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.broken[c.address] {
		return errors.New("broken")
	}
	for i, command := range commands {
		found := true
		if command.Kind == loadgen.Write {
			c.values[string(command.Key)] = string(command.Value)
		} else {
			_, found = c.values[string(command.Key)]
		}
		answered(i, !found)
	}
	return nil
}

func (c *fakeStoreConn) Close() error { return nil }

func fakeStoreOptions(t *fakeStore) Options {
	return Options{
		Addresses: []string{"a:1", "b:1"}, Dial: t.dial, Connections: 4, Pipeline: 3, Count: 300, Keys: 100, Prefix: "k",
		Distribution:  Sequential,
		MinValueBytes: 5, MaxValueBytes: 5, Timeout: time.Minute,
	}
}

func TestRunWithCustomDialer(t *testing.T) {
	store := newFakeStore()
	o := fakeStoreOptions(store)
	require.NoError(t, Fill(t.Context(), o))
	require.Len(t, store.values, 100)
	require.Positive(t, store.dialed["a:1"])
	require.Positive(t, store.dialed["b:1"])

	o.ReadFraction = 1
	r, err := Run(t.Context(), o, nil)
	require.NoError(t, err)
	require.EqualValues(t, 300, r.Reads.Count)
	require.Zero(t, r.Missing)
	require.Zero(t, r.Failed)

	o.Prefix = "other"
	r, err = Run(t.Context(), o, nil)
	require.NoError(t, err)
	require.EqualValues(t, 300, r.Missing)
}

func TestReconnectsToNextAddress(t *testing.T) {
	store := newFakeStore()
	store.broken["a:1"] = true
	o := fakeStoreOptions(store)
	o.Connections = 1
	r, err := Run(t.Context(), o, nil)
	require.NoError(t, err)
	require.EqualValues(t, 297, r.Operations)
	require.Equal(t, map[string]uint64{"connection": 3}, r.Errors, "one pipeline to the broken server")
}

func TestGapMeasuresTimeBetweenReplies(t *testing.T) {
	g := gap{from: 10}
	g.observe(12)
	g.observe(19)
	g.observe(18) // from another server, recorded out of order
	g.observe(20)
	require.Equal(t, gap{from: 20, longest: 7}, g)
}

func TestServeWritesResult(t *testing.T) {
	store := newFakeStore()
	order, err := json.Marshal(Order{Options: fakeStoreOptions(store), Fill: true})
	require.NoError(t, err)
	var out bytes.Buffer
	require.NoError(t, Serve(t.Context(), bytes.NewReader(order), &out, store.dial))
	var r Result
	require.NoError(t, json.Unmarshal(out.Bytes(), &r))
	require.EqualValues(t, 300, r.Writes.Count)
	require.Len(t, store.values, 100)

	require.Error(t, Serve(t.Context(), bytes.NewReader([]byte("no order")), &out, store.dial))
}

func TestClusterModeRejectsCustomDialer(t *testing.T) {
	o := fakeStoreOptions(newFakeStore())
	o.ClusterMode = true
	_, err := Run(t.Context(), o, nil)
	require.ErrorContains(t, err, "cluster mode")
}

func TestCommandsDoNotAllocate(t *testing.T) {
	o := fakeStoreOptions(newFakeStore())
	o.Count, o.ReadFraction = 100_000, 1 // the fake store allocates for a write
	allocations := testing.AllocsPerRun(1, func() {
		_, err := Run(t.Context(), o, nil)
		require.NoError(t, err)
	})
	require.Less(t, allocations, float64(o.Count)/50, "only to start and to report")
}
