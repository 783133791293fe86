package txn

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// A cross-partition write may have to copy keys that do not fit into the memory budget. Refusing it would keep clients from
// deleting data on a full node, where the budget is smallest. So it releases its locks and starts again with permission to
// overdraw the budget. Each node gives that permission to one transaction at a time, and command.MaxGatheredBytes bounds the copies.

// overdraft is the queue for that permission. The zero value is ready for use.
type overdraft struct {
	mu      sync.Mutex
	taken   bool
	waiting []func() // oldest first
}

// acquire calls start once the caller holds the permission, either immediately or from a later release.
func (o *overdraft) acquire(start func()) {
	o.mu.Lock()
	wasTaken := o.taken
	if o.taken = true; wasTaken {
		o.waiting = append(o.waiting, start)
	}
	o.mu.Unlock()
	if !wasTaken {
		start()
	}
}

// release passes the permission on.
func (o *overdraft) release() {
	o.mu.Lock()
	var next func()
	if o.taken = len(o.waiting) > 0; o.taken {
		next, o.waiting[0], o.waiting = o.waiting[0], nil, o.waiting[1:]
	}
	o.mu.Unlock()
	if next != nil {
		next()
	}
}

// awaitOverdraft restarts the transaction when it may overdraw the budget. Until then it holds neither locks nor copies, and the
// time does not count towards its deadline.
func (t *txn) awaitOverdraft() {
	s := t.svc
	t.release(t.plan.Participants)
	t.plan = nil
	s.commits.release(&t.permit)
	t.allowance().Restart()
	since := s.rt.Clock.Monotonic()
	s.overdraft.acquire(func() {
		s.rt.AfterFunc(0, func() {
			waited := s.since(since)
			t.overdraws = true
			t.deadline.Extend(waited + peer.TransferTime(command.MaxGatheredBytes))
			if waited > budget.MaxWait || s.rt.IsStopping() || t.call.Client.IsDisconnected() {
				s.budget.CountRefusal()
				t.refuse("OOM timed out waiting for memory to copy keys from several partitions: the command was not executed; " +
					"try again, or give the keys a common {hash tag}")
				return
			}
			t.begin()
		})
	})
}

// endOverdraft releases the permission, if the transaction has it.
func (t *txn) endOverdraft() {
	if t.overdraws {
		t.overdraws = false
		t.svc.overdraft.release()
	}
}
