package blocking

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// longPolls holds requests for changes or stream entries that have nothing to return yet. They are parked, by
// partition, on the leader, and executed again after a relevant change, a leader change or their timeout.
type longPolls struct {
	count atomic.Int64 // parked calls; lets writes skip the lock when there are none

	mu         sync.Mutex
	partitions map[uint32]*pollSet // only partitions with parked calls
}

// ParkLongPoll implements router.Blocking. It parks a call whose result is empty and whose wait has not expired.
func (svc *Service) ParkLongPoll(req *replica.Request) bool {
	now := svc.rt.Clock.Monotonic()
	if req.PollUntil == 0 {
		req.PollUntil = now + req.Call.Spec.Wait(req.Call.Args).Nanoseconds()
	}
	p := req.Partition
	r := svc.replicas.Get(p)
	if now >= req.PollUntil || r == nil {
		return false
	}
	seen, ok := req.Call.Spec.LongPoll.Continue(req.Call)
	if !ok {
		return false
	}
	svc.longPolls.mu.Lock()
	h := svc.longPolls.partitions[p]
	if h == nil {
		h = newPollSet()
		svc.longPolls.partitions[p] = h
	}
	h.add(req, seen)
	svc.longPolls.count.Add(1)
	svc.longPolls.mu.Unlock()
	// Changes applied since the call was executed did not wake it, so check for them.
	missed := r.State().Revision() != seen
	switch _, leading := r.Leadership(); {
	case !leading:
		svc.replicas.Post(r, func() { svc.wakeAllPolls(p) })
	case missed:
		svc.replicas.Post(r, func() { svc.OnChange(r) })
	}
	return true
}

// OnChange reruns the parked calls that are affected by a replica's latest changes.
func (svc *Service) OnChange(r *replica.Replica) {
	if svc.longPolls.count.Load() == 0 {
		return
	}
	svc.wakePolls(r.Partition(), func(h *pollSet) (affected []*replica.Request) {
		r.State().View(func(st *store.Store) { affected = h.takeAffected(st) })
		return affected
	})
}

// wakeAllPolls reruns all parked calls of a partition.
func (svc *Service) wakeAllPolls(partition uint32) {
	if svc.longPolls.count.Load() == 0 {
		return
	}
	svc.wakePolls(partition, func(h *pollSet) []*replica.Request {
		return h.take(func(*replica.Request) bool { return true })
	})
}

// wakePolls reruns the parked calls of a partition that take removes.
func (svc *Service) wakePolls(partition uint32, take func(*pollSet) []*replica.Request) {
	svc.longPolls.mu.Lock()
	var calls []*replica.Request
	if h := svc.longPolls.partitions[partition]; h != nil {
		calls = svc.longPolls.remove(partition, h, take)
	}
	svc.longPolls.mu.Unlock()
	for _, req := range calls {
		svc.resume(req)
	}
}

// remove removes and returns the calls that take selects. p.mu must be held.
func (p *longPolls) remove(partition uint32, h *pollSet, take func(*pollSet) []*replica.Request) []*replica.Request {
	calls := take(h)
	if len(h.calls) == 0 {
		delete(p.partitions, partition)
	}
	p.count.Add(-int64(len(calls)))
	return calls
}

// wakeExpiredPolls reruns the parked calls whose wait has expired.
func (svc *Service) wakeExpiredPolls() {
	if svc.longPolls.count.Load() == 0 {
		return
	}
	now := svc.rt.Clock.Monotonic()
	var overdue []*replica.Request
	svc.longPolls.mu.Lock()
	for _, p := range slices.Sorted(maps.Keys(svc.longPolls.partitions)) {
		if now < svc.longPolls.partitions[p].earliestDeadline {
			continue
		}
		overdue = append(overdue, svc.longPolls.remove(p, svc.longPolls.partitions[p], func(h *pollSet) []*replica.Request {
			return h.take(func(req *replica.Request) bool { return req.PollUntil <= now })
		})...)
	}
	svc.longPolls.mu.Unlock()
	for _, req := range overdue {
		svc.resume(req)
	}
}

// takeLongPolls removes and returns all parked calls, sorted by partition. It is used on shutdown.
func (svc *Service) takeLongPolls() (all []*replica.Request) {
	svc.longPolls.mu.Lock()
	defer svc.longPolls.mu.Unlock()
	for _, p := range slices.Sorted(maps.Keys(svc.longPolls.partitions)) {
		all = append(all, svc.longPolls.partitions[p].take(func(*replica.Request) bool { return true })...)
	}
	clear(svc.longPolls.partitions)
	svc.longPolls.count.Store(0)
	return all
}
