package indexes

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// slowLedger counts the memory of indexes, but notices only at a tick that some has been freed.
type slowLedger struct {
	stores        []*state.Store
	limit, atTick int64
}

func (l *slowLedger) used() (bytes int64) {
	for _, st := range l.stores {
		bytes += st.Derived.Live.Load()
	}
	return bytes
}

func (l *slowLedger) Usage() capacity.Usage {
	return capacity.Usage{Limit: l.limit, Live: max(l.atTick, l.used())}
}

func (*slowLedger) WorkingBytes() int64 { return 1 << 40 }

func TestBuildAsksForItsOwnCPU(t *testing.T) {
	s, n, d := newSilentService(t)
	st := store.New(1)
	runCommand(st, "hset k n 1")
	s.config.Memory, s.config.NewPacer = new(slowLedger), func(int) func() { return func() {} }
	require.False(t, s.NeedsOwnCPU())
	s.local.want(0, state.NewStore(st), d)
	s.config.Runtime.Wait()
	require.True(t, s.NeedsOwnCPU())
	n.now.Add(longWorkLinger.Nanoseconds())
	require.False(t, s.NeedsOwnCPU())
}

func TestBuildsThatWereGivenUpDoNotTakeTheSameMemoryAgain(t *testing.T) {
	s, n, d := newSilentService(t)
	ledger := &slowLedger{limit: 100 << 10}
	for range 4 {
		st := store.New(1)
		for i := range 2000 {
			runCommand(st, fmt.Sprintf("hset a-document-with-a-long-name-%d n %[1]d", i))
		}
		ledger.stores = append(ledger.stores, state.NewStore(st))
	}
	var ticking sync.Mutex // makes the builds take turns from their start
	s.config.Memory, s.local.workers.limit = ledger, 1
	s.config.NewPacer = func(int) func() {
		ticking.Lock()
		defer ticking.Unlock()
		return func() {}
	}
	var all []*localIndex
	tick := func() {
		ticking.Lock()
		ledger.atTick, all = ledger.used(), nil
		now := n.now.Add(2 * maxMemoryWait.Nanoseconds())
		for _, st := range ledger.stores {
			all = append(all, s.local.want(0, st, d))
		}
		s.local.workers.supervise(all, now)
		ticking.Unlock()
		s.config.Runtime.Wait()
	}
	tick()
	require.Greater(t, ledger.used(), ledger.limit)
	for range 3 {
		tick()
		require.Zero(t, ledger.used())
		require.ErrorContains(t, all[0].failure("n1"), "OOM")
	}
	ledger.limit *= 20
	tick()
	for _, x := range all {
		require.InDelta(t, 1, x.Progress(), 0)
	}
}
