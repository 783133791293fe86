package replica

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// queue passes requests from the submitting goroutines to the owner.
type queue struct {
	sync.Mutex
	closed bool // the owner has stopped
	writes []*Request
	reads  []*Request
	// withdrawn is valid while isWithdrawing is set, which may be read without the lock.
	withdrawn     withdrawals
	isWithdrawing atomic.Bool
}

// take removes a batch of writes from the queue, in order. If isLast is not nil, it may end the batch after any call.
func (q *queue) take(into []*Request, isLast func(*command.Call) bool) []*Request {
	q.Lock()
	defer q.Unlock()
	size, n := 0, 0
	for n < len(q.writes) && (n == 0 || size < maxBatchBytes && (isLast == nil || !isLast(q.writes[n-1].Call))) {
		for _, a := range q.writes[n].Call.Args {
			size += len(a) + 4
		}
		n++
	}
	into = append(into[:0], q.writes[:n]...)
	rest := copy(q.writes, q.writes[n:])
	clear(q.writes[rest:])
	q.writes = q.writes[:rest]
	return into
}

// putBack undoes take.
func (q *queue) putBack(calls []*Request) {
	q.Lock()
	q.writes = append(calls, q.writes...)
	q.Unlock()
}

// close makes Submit reject further requests.
func (q *queue) close() {
	q.Lock()
	defer q.Unlock()
	q.closed = true
}

func (q *queue) hasWrites() bool {
	q.Lock()
	defer q.Unlock()
	return len(q.writes) > 0
}
