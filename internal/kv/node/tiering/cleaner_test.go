package tiering

import (
	"runtime"
	"slices"
	"testing"
	"weak"

	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

type noReplicas struct{ service.Replicas }

func (noReplicas) Get(uint32) *replica.Replica { return nil }

func TestCleanerDoesNotKeepRemovedReplicasInMemory(t *testing.T) {
	c := &cleaner{Service: &Service{config: Config{Replicas: noReplicas{}}}}
	var stores []weak.Pointer[state.Store]
	for range 3 {
		st := state.NewStore(store.New(0))
		c.queue, stores = append(c.queue, target{new(replica.Replica), st}), append(stores, weak.Make(st))
	}
	for len(c.queue) > 0 {
		c.step()
	}
	fixture.WaitFor(t, "the stores to be collected", func() bool {
		runtime.GC()
		return !slices.ContainsFunc(stores, func(p weak.Pointer[state.Store]) bool { return p.Value() != nil })
	})
	runtime.KeepAlive(c)
}
