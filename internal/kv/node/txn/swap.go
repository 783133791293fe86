package txn

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

const (
	// swapMemory is what a streamed SWAPDB needs for the copies of a page.
	swapMemory = 16 * workspace.DefaultBlockBytes
	// A full node swaps databases of up to 1/swapShareWhenFull of its memory limit, which is half of its budget.
	swapShareWhenFull = 12
)

// swap streams the databases of a SWAPDB, as a group of its own. Like a plan, it has no age, and locks the partitions in order.
//
// A partition must not execute the SWAPDB itself. Whether that succeeds, and the versions that the keys get, depend on how a replica has
// arranged them in memory.
func (t *txn) swap(task *task) {
	s := t.svc
	request, _ := twophase.ParseSwap(t.call)
	g := newGroup(s, ownLane(t), task)
	g.memory.Force(swapMemory)
	g.run(func() {
		first, second := request.First, request.Second
		swap := workspace.Swap{
			SwapKeys: twophase.SwapKeys{First: first, Second: second},
			Router:   g.router, Partitions: g.router.AffectedPartitions(request.Spec, request.Args), BlockBytes: s.blockBytes,
			Commit: func(partition, steps uint32) [][]byte {
				return twophase.SwapUnstage(g.router.PartitionLockKey(partition), first, second, steps)
			},
		}
		if g.lockDatabases(&swap, request.Watched...) && g.checkWatched(request.Watched) {
			g.stageSwap(&swap)
		}
	})
}

// lockDatabases is like lockPartitions for the databases of a swap and of its watched keys.
func (g *commitGroup) lockDatabases(swap *workspace.Swap, watched ...command.Watched) bool {
	databases, partitions := command.DatabaseSet(0).With(swap.First).With(swap.Second), slices.Clone(swap.Partitions)
	for _, w := range watched {
		databases, partitions = databases.With(ring.Database(w.Key)), append(partitions, g.router.Partition(g.router.Slot(w.Key)))
	}
	slices.Sort(partitions)
	g.locks.RestrictTo(databases)
	g.locks.RestrictToMoved(swap.Regrouping)
	return g.lockPartitions(slices.Compact(partitions))
}

// checkWatched reports whether locked keys are unchanged since WATCH. If not, the group starts over or is answered.
func (g *commitGroup) checkWatched(watched []command.Watched) bool {
	for _, r := range g.step(twophase.CheckWatched(g.router, watched)...) {
		if r.Status == twophase.Changed {
			g.remove(0).txn.answerChanged()
			return false
		} else if r.HasFailed() {
			g.fail(r)
			return false
		}
	}
	return true
}

// stageSwap stages and commits a swap whose databases are locked.
func (g *commitGroup) stageSwap(swap *workspace.Swap) {
	reply := g.members[0].JoinReplies([][]byte{[]byte("+OK\r\n")})
	r := &workspace.Result{Outcomes: []workspace.Outcome{{Reply: reply.Buf}}}
	if g.stage(func(to *stager) (err error) {
		swap.Stager = &admittingStager{stager: to}
		r.Writes, err = swap.Stage()
		return err
	}) {
		g.commitResult(r)
	}
}

// admittingStager reserves capacity block by block, for data whose size is not known in advance or need not fit in memory.
type admittingStager struct {
	*stager
	staged   int64
	addsData bool // otherwise it is a swap
}

// fitsBudget reports whether a node is full, but has the memory for a second copy of the databases in its budget. A swap adds no data.
func (s *admittingStager) fitsBudget(d capacity.Demand) bool {
	svc := s.group.svc
	v := svc.ledger.Check(svc.rt.Clock.Monotonic(), d, capacity.Urgency{Overdue: true})
	share := min(v.Limit/swapShareWhenFull, svc.budget.CapacityWhenFull()/2) // a small pod has a smaller budget
	return v.Outcome == capacity.Refuse && v.Resource == capacity.Memory && s.staged <= max(share, growthWhenFull)
}

func (s *admittingStager) Stage(blocks ...workspace.Block) error {
	demands := make([]capacity.Demand, len(blocks))
	for i, b := range blocks {
		demands[i] = capacity.Demand{Partition: b.Partition, Growth: int64(len(b.Data))}
		s.staged += demands[i].Growth
	}
	if !s.addsData && slices.ContainsFunc(demands, s.fitsBudget) {
		return s.stager.Stage(blocks...)
	}
	g := s.group
	v := g.reserve(demands, new(capacity.Delay))
	if v.Outcome != capacity.Admit {
		v.MakingRoom = v.MakingRoom && s.addsData // locked databases evict nothing, and retries would empty them between the attempts
		return &workspace.Failure{Result: g.svc.resultOf(v)}
	}
	defer g.svc.ledger.ReleaseTxn(demands)
	return s.stager.Stage(blocks...)
}
