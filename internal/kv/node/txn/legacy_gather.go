package txn

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
	"github.com/ringkv/ringkv/internal/kv/node/txn/legacygather"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// gather carries out strategy.Gather.
func (t *txn) gather() (again bool) {
	s := t.svc
	if t.gathering == nil {
		now := s.rt.Time.WallMillis()
		t.gathering = &legacygather.Call{Call: t.call, Now: now, Micros: s.scriptTime(now), Seed: binary.LittleEndian.Uint64(t.plan.Locks.ID())}
	}
	t.facts.Combines = false // with copies of the values, it runs like any other plan
	t.strategy = strategy.Choose(&t.facts)
	return t.gathering.Attempt(gatherer{t}, t.plan)
}

// gatherer implements legacygather.Coordinator.
type gatherer struct{ *txn }

func (g gatherer) Run() bool                                     { return g.runPlan() }
func (g gatherer) WillLock() bool                                { return g.strategy != strategy.Read }
func (g gatherer) Round(r ...twophase.Request) []twophase.Result { return g.step(r...) }
func (g gatherer) Aside(start func(done func()))                 { g.task.aside(start) }
func (g gatherer) Offload()                                      { g.task.offload(g.svc.stalls) }
func (g gatherer) Submit(c *command.Call)                        { g.svc.router.Submit([]*command.Call{c}) }
func (g gatherer) IsExpired() bool                               { return g.isExpired() }
func (g gatherer) Reject(r twophase.Result)                      { g.reject(r) }

func (g gatherer) IsFull(partition uint32) bool {
	v := g.svc.ledger.Check(g.svc.rt.Clock.Monotonic(), capacity.Demand{Partition: partition}, capacity.Urgency{Overdue: true})
	return v.Outcome == capacity.Refuse
}

func (g gatherer) CopyScripts(to *store.Store) {
	g.svc.viewStore(func(from *store.Store) {
		to.CopyMetadata(from, store.Scripts, store.EvalScripts, store.Libraries, store.Settings)
	})
}
