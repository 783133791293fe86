// Package strategy decides how a call runs. Choose is the only place that does.
//
// It is a pure function of Facts. The router asks it about every call, and the coordinator of a transaction (package txn) asks again
// before each attempt. An attempt that cannot finish never picks its own successor: it adds what it has learned to the facts.
// docs/inside/transactions.md describes the strategies and their costs.
package strategy

// Strategy is a way to run a call.
type Strategy uint8

// The strategies that the router carries out.
const (
	Direct        Strategy = iota // send the call, or a part of it, to each partition that it concerns
	Block                         // wait for data; see package blocking
	LedPartitions                 // run a cluster client's call in the partitions that this node leads
	Tentative                     // like Direct, but the partition rolls the call back if it needs another one
)

// The strategies that a coordinator carries out.
const (
	Listing     Strategy = iota + Tentative + 1 // list the keys of each partition, and confirm that none has come or gone
	Swap                                        // lock two databases, and stream them to their new partitions
	Analyze                                     // build a twophase.Plan, and choose again with its Shape
	Read                                        // read without locks, and check that no key has changed since the leaders' last replies
	Epoch                                       // share a transaction with the calls of all nodes
	Plan                                        // lock all participants at once, and commit; never wait for a lock
	WaitingPlan                                 // like Plan, but wait where that cannot deadlock
	OrderedPlan                                 // lock the participants in order, waiting for each, and commit
	Workspace                                   // execute on this node in a group, then lock, check and commit
	Exclusive                                   // like Workspace, but alone, and lock all partitions first
	Separately                                  // give up atomicity, and return the call to the router
	Stages                                      // return a pipeline to the router, which runs its calls in stages
	Refuse                                      // no strategy can run the call
)

// Choose returns the strategy for the next attempt. The first case that applies decides.
func Choose(f *Facts) Strategy {
	switch {
	case !f.Spans && f.Blocks:
		return Block
	case !f.Spans && f.Cluster && f.VisitsPartitions:
		return LedPartitions
	case f.Swaps:
		return Swap
	case !f.Spans && f.Discovers && (!f.Cluster || f.Scoped):
		return Tentative
	case !f.Spans:
		return Direct
	case f.Lists:
		return Listing
	case f.Atomic && f.lacksRoom():
		return Separately
	case f.Opaque && !f.Knows(Unsupported):
		return f.workspace()
	case f.Scoped:
		return Refuse
	case !f.Analyzed:
		return Analyze
	}

	// A plan is cheaper than a workspace, because it fetches nothing. Under contention, calls must share a commit: in an epoch if they
	// can, and otherwise in a workspace. Without either, a pipeline is better off in stages than waiting.
	mayJoin := !f.Pipeline && !f.LocksPartitions && !f.outgrewWorkspace()
	meetsOthers := f.Knows(Conflict) || f.LaneIsBusy
	switch {
	case f.Combines && f.Pipeline:
		return Stages
	case f.Combines && f.Knows(Unsupported):
		return Refuse
	case f.Shares() && (f.IsContended() || f.Writes && !(mayJoin && f.LaneIsBusy)):
		return Epoch
	case f.Combines, mayJoin && (f.IsContended() || f.Knows(LongReply)):
		return f.workspace()
	case mayJoin && (f.Writes || !f.Atomic) && (f.Correlates || meetsOthers): // an MGET need not wait behind writes
		return f.workspace()
	case !f.Writes && !f.LocksPartitions && !f.IsContended():
		return Read
	case f.Pipeline && (!f.Writes || f.LocksPartitions || f.Correlates || f.Knows(Conflict)):
		return Stages
	case f.Knows(Conflict) || f.outgrewWorkspace():
		return OrderedPlan
	case mayJoin || f.Pipeline:
		return Plan
	}
	return WaitingPlan
}

func (f *Facts) workspace() Strategy {
	if f.Knows(UsesAllKeys) {
		return Exclusive
	}
	return Workspace
}

// outgrewWorkspace reports whether a workspace has failed the call, and a plan, which copies nothing, is the better remedy. Otherwise
// the workspace waits for memory. A call that would succeed without being a transaction never does.
func (f *Facts) outgrewWorkspace() bool {
	needsNoCopies := f.Atomic || f.ChecksAllKeys || f.IsContended()
	return f.Knows(Unsupported) || f.Knows(NoPermit|NoWorkspace) && needsNoCopies || f.Knows(NoWorkspace) && !f.Correlates
}

// lacksRoom reports whether a transaction has failed where its parts could succeed. A delete must work on a full node.
func (f *Facts) lacksRoom() bool {
	deletes := f.Writes && !f.Grows
	return f.Knows(NoCommit) || f.Knows(NoMemory|NoDisk) && deletes || f.Knows(NoDisk) && f.LocksPartitions
}
