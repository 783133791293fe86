package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// proposeWithoutClients replaces the rest of proposeQueued in a partition that is not writable. No hook may propose anything, because
// the partition must stay equal to its counterpart in the other cluster. Only the steps of replication pass, and in a fenced
// partition those that end a transaction or a merge.
//
// An entry holds one step of replication, because a step can split or merge the partition.
func (r *Replica) proposeWithoutClients(access store.Access) {
	r.hooks.Waiters.Return(func(*Request) bool { return true }) // they come back through the queue
	var admitted, later []*Request
	for _, req := range r.hooks.Retries.Deduplicate(r.tier.takeBatch(&r.queue, r.State(), nil)) {
		spec := req.Call.Spec
		switch refusal := req.Call.StandbyRefusal(); {
		case refusal == "" && len(admitted) > 0:
			later = append(later, req)
		case refusal == "", access == store.Fenced && (spec.Step == command.StepFinish || spec.IsForCommitRecords() || req.Call.ContinuesMerge()):
			admitted = append(admitted, req)
		case req.Wait != nil && req.Wait.Lost:
			r.host.Finish(req, Unknown)
		default:
			(&Leader{r}).Fail(req, refusal)
		}
	}
	if len(later) > 0 {
		r.queue.putBack(later)
	}
	if len(admitted) > 0 {
		admitted = r.admitByCapacity(admitted)
	} else if r.queue.hasWrites() {
		r.host.Wake(r) // no log write will complete and wake the replica
	}
	if len(admitted) > 0 {
		r.proposeOrReturn(admitted)
	}
	r.releaseUnproposed()
}

// awaitsMap reports whether one of the entries may create a partition that the node's cluster map lacks. A standby splits as soon as
// a majority of its nodes has the map, so the others must wait for it here.
func (r *Replica) awaitsMap(entries []*raftpb.Entry) bool {
	return slices.ContainsFunc(entries, func(e *raftpb.Entry) bool {
		child, ok := command.StandbyChild(e.GetData())
		return ok && child >= r.partitionCount.Load()
	})
}

func (r *Replica) isWritable() bool { return r.State().Access() == store.Writable }

func (r *Replica) isFollowing() bool { return r.State().Access() >= store.Following }
