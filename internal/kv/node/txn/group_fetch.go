package txn

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

var _ workspace.Cluster = (*commitGroup)(nil)

// Read implements workspace.Cluster.
func (g *commitGroup) Read(requests ...twophase.Request) (results []twophase.Result) {
	for i, r := range requests {
		requests[i] = g.locks.AfterPredecessors(r)
	}
	g.duringExecution(func() { results = g.step(requests...) })
	return results
}

// Keys implements workspace.Cluster.
func (g *commitGroup) Keys(pattern []byte) twophase.Result {
	if ring.IsSinglePartition(pattern) && !g.locks.IsEmpty() { // KEYS would wait for the group's own locks
		return g.Read(twophase.List(g.router, pattern))[0]
	}
	return g.submit(catalog.Commands.ListKeys(pattern))
}

// Scan implements workspace.Cluster.
func (g *commitGroup) Scan(args [][]byte) twophase.Result {
	return g.submit(command.NewCall(catalog.Commands.Lookup(args[0]), args, 2))
}

// submit runs a listing as a client would, and returns its result.
func (g *commitGroup) submit(list *command.Call) (r twophase.Result) {
	list.OnStandby = g.requester().onStandby
	g.duringExecution(func() {
		startedAt := g.svc.rt.Clock.Monotonic()
		g.task.await(func(done func()) {
			list.OnComplete = func(*command.Call) { done() }
			g.svc.router.Submit([]*command.Call{list})
		})
		r = twophase.ResultOf(list)
		g.creditRound(startedAt, r)
		g.reportProgress(twophase.Request{Spec: list.Spec}, r)
	})
	return r
}

// duringExecution waits for other nodes in the middle of an execution. That must not be reported as a stall of this node.
func (g *commitGroup) duringExecution(wait func()) {
	g.endComputation()
	wait()
	g.beginComputation()
}

func (g *commitGroup) beginComputation() {
	g.watchdog, g.computingSince = g.svc.stalls.Watch(nil), g.svc.rt.Clock.Monotonic()
}

// endComputation extends the deadlines by the time that the calls have computed. As in one partition, a slow command does not time out.
func (g *commitGroup) endComputation() {
	g.watchdog.Stop()
	g.lane.credit.Add(g.svc.since(g.computingSince))
}

// Await implements workspace.Cluster.
func (g *commitGroup) Await(f func()) {
	g.task.aside(func(done func()) {
		f()
		done()
	})
}

// CopyScripts implements workspace.Cluster. Every leader has all acknowledged scripts and libraries, but a follower may be behind or
// still empty. A node that leads no partition therefore asks one that does.
func (g *commitGroup) CopyScripts(to *store.Store) error {
	s := g.svc
	for _, r := range s.replicas.All() {
		if _, leading := r.Leadership(); leading && !r.IsFrozen() {
			r.State().View(func(from *store.Store) { to.CopyMetadata(from, store.Scripts, store.EvalScripts, store.Libraries) })
			s.fetchedScripts.Store(nil)
			return nil
		}
	}
	known := s.fetchedScripts.Load()
	partition, _ := s.firstAvailable()
	r := g.Read(known.Refresh(g.router, partition))[0]
	current := known.Updated(r.Reply)
	if current == nil {
		return &workspace.Failure{Result: r}
	}
	s.fetchedScripts.Store(current)
	current.CopyTo(to)
	s.viewStore(func(from *store.Store) { to.CopyMetadata(from, store.EvalScripts) }) // only a cache
	return nil
}

// CopySettings implements workspace.Cluster.
func (g *commitGroup) CopySettings(to *store.Store) {
	g.svc.viewStore(func(from *store.Store) { to.CopyMetadata(from, store.Settings) })
}
