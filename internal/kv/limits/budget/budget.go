// Package budget bounds the memory that a node spends on its clients: replies, request bodies, pub/sub backlog, scripts
// and the tracking table. The budget and the data together fit in the pod's memory.
//
// Each consumer has an Account. It reserves bytes before allocating them and releases them afterwards. Small
// allocations are not reserved, so ordinary commands never touch the budget.
//
// # Charges
//
// A reservation covers all buffers that hold an item at once, so it is a multiple of the item's size:
//
//   - A reply: 1, or 2 from another node, from several partitions or over HTTP, or 4 for a page that Connect encodes as JSON.
//   - A request: at least 2 for Redis, and 3 for HTTP or gRPC.
//   - DUMP and SORT, besides the reply: 2 for DUMP, and 88 bytes per element for SORT.
//   - A workspace: 2 for the data that it reads, 1 for what it adds, and 5 for the first 8 MiB of its write commands. A read-only call
//     needs three times the sum, for intermediate results.
//   - A string that moves to another partition: 3 for RENAME and MOVE, and 4 for COPY. Collections stream through about 2 MiB.
//   - A cross-partition commit: up to 8 on every replica. Writes of up to 32 KiB never wait.
package budget

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Kind is a category of memory use.
type Kind uint8

// The kinds.
const (
	Replies   Kind   = iota // to this node's clients, and the memory of the scripts that produce them
	Forwarded               // replies to other nodes
	Requests                // request bodies, commands queued by MULTI, and the keys of WATCH
	Backlog                 // pub/sub, MONITOR and invalidation messages that clients have not read
	Tracking                // the table of client-side caching
	Watches                 // subscriptions and the fixed cost of open watches; the changes that a watch reads are Replies
	Backups                 // a verification, and the partition that historical reads have loaded
	Kinds     = iota        // number of kinds
)

// String returns the name used in metrics and INFO.
func (k Kind) String() string {
	return [Kinds]string{"replies", "forwarded", "requests", "backlog", "tracking", "watches", "backups"}[k]
}

const (
	// Unlimited is the capacity of a node without a memory limit.
	Unlimited = math.MaxInt64 / 16
	// MaxWait is how long a reservation waits for memory before it is refused.
	MaxWait = 30 * time.Second

	minCapacity = 16 << 20
	// largeBytes is the size from which a reservation queues behind earlier ones and released memory counts as garbage.
	largeBytes = 2 << 20
)

// Budget is the memory budget of one node. It is safe for concurrent use.
type Budget struct {
	limit atomic.Int64
	data  func() uint64

	used    atomic.Int64
	byKind  [Kinds]atomic.Int64
	refused atomic.Uint64

	// garbage is the memory released in large blocks since the last forced GC. It is still resident, so it delays large
	// reservations.
	garbage    atomic.Int64
	collecting atomic.Bool
	collect    func()

	spare     atomic.Int64 // the memory of the pod that neither the data nor the process needs
	maxHeap   atomic.Int64 // 0: none; see heap.go
	heapInUse func() int64

	waiting atomic.Int32 // len(queue)
	maxWait time.Duration
	mu      sync.Mutex
	queue   []*waiter // oldest first; guarded by mu
}

// New returns the budget for a node whose data is limited to memoryLimit bytes (0 for no limit). data returns the
// current data size.
func New(memoryLimit uint64, data func() uint64) *Budget {
	b := &Budget{data: data, collect: runtime.GC, heapInUse: heapInUse, maxWait: MaxWait}
	b.spare.Store(Unlimited)
	b.SetMemoryLimit(memoryLimit)
	return b
}

// SetMemoryLimit changes the limit that was passed to New. Reservations that no longer fit stay until they are released.
func (b *Budget) SetMemoryLimit(bytes uint64) {
	b.limit.Store(int64(min(bytes, Unlimited)))
	if b.waiting.Load() > 0 {
		b.processQueue()
	}
}

// Capacity returns how many bytes may be reserved in total. The memory limit is three quarters of the pod's memory. The
// budget gets half of the remaining quarter, and borrows three quarters of the limit that the data does not use. A small pod
// has less than that half, because the process itself needs most of the quarter.
func (b *Budget) Capacity() int64 {
	limit := b.limit.Load()
	if limit == 0 {
		return Unlimited
	}
	return b.capacityWhenFull(limit) + max(0, limit-int64(b.data()))/4*3
}

// CapacityWhenFull returns the Capacity once the data has reached its limit.
func (b *Budget) CapacityWhenFull() int64 {
	limit := b.limit.Load()
	if limit == 0 {
		return Unlimited
	}
	return b.capacityWhenFull(limit)
}

func (b *Budget) capacityWhenFull(limit int64) int64 {
	return max(minCapacity, min(limit/6, b.spare.Load()))
}

// OverdraftLimit returns the most that one consumer may reserve by force if it can be refused instead. On a full node, that is
// most of the memory that the pod has left.
func (b *Budget) OverdraftLimit() int64 { return max(b.Capacity(), b.limit.Load()/4, 3*minCapacity) }

// BackupShare returns how much one reader of a backup should reserve at most. Such a reader can work with any amount, and does not wait.
func (b *Budget) BackupShare() int64 { return b.Capacity() / 4 }

// Limit is Capacity for display: 0 means no limit.
func (b *Budget) Limit() int64 {
	if b.limit.Load() == 0 {
		return 0
	}
	return b.Capacity()
}

// Used returns the bytes that are reserved.
func (b *Budget) Used() int64 { return b.used.Load() }

// UsedFor returns the bytes that are reserved for one kind.
func (b *Budget) UsedFor(k Kind) int64 { return b.byKind[k].Load() }

// Available returns the bytes that are not reserved; it is negative while the budget is overdrawn.
func (b *Budget) Available() int64 { return b.Capacity() - b.Used() }

// MayKeep reports whether a consumer that could not wait may keep the n bytes that it has reserved by force. A small reservation may
// overdraw the budget, as with TryOverdraw. A large one leaves garbage that cannot be collected in time, so other reservations
// must not exceed half of the budget. Its own size does not count, because then a retry could never succeed.
func (b *Budget) MayKeep(n int64) bool {
	capacity := b.Capacity()
	if n >= largeBytes {
		return b.Used()-n <= capacity/2
	}
	return b.Used() <= capacity+capacity/8
}

// Waiting returns the number of reservations that wait for memory.
func (b *Budget) Waiting() int { return int(b.waiting.Load()) }

// Refusals returns how many requests were refused, and clients disconnected, for lack of memory.
func (b *Budget) Refusals() uint64 { return b.refused.Load() }

// CountRefusal adds one to Refusals.
func (b *Budget) CountRefusal() { b.refused.Add(1) }

// Add accounts for n bytes whether or not they fit, or releases them if n is negative. It is for memory that has no
// single owner; everything else uses a Hold.
func (b *Budget) Add(k Kind, n int64) {
	b.byKind[k].Add(n)
	b.CountGarbage(-n)
	b.used.Add(n)
	if n < 0 && b.waiting.Load() > 0 {
		b.processQueue()
	}
}

// CountGarbage records that a block of n bytes was dropped. Releasing a reservation does so too.
func (b *Budget) CountGarbage(n int64) {
	if n >= largeBytes && b.limit.Load() > 0 {
		b.garbage.Add(n)
	}
}

// reserve reserves n bytes if the total stays within limit.
func (b *Budget) reserve(k Kind, n, limit int64) bool {
	for {
		used := b.used.Load()
		if used+n > limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+n) {
			b.byKind[k].Add(n)
			return true
		}
	}
}

// reserveOrCollect reserves n bytes within the capacity. If only garbage blocks a large reservation, it starts a GC and
// retries the waiters afterwards.
func (b *Budget) reserveOrCollect(k Kind, n int64) bool {
	capacity := b.Capacity()
	if n < largeBytes {
		return b.reserve(k, n, capacity)
	}
	garbage := b.garbage.Load()
	if b.reserve(k, n, capacity-garbage) {
		return true
	}
	if garbage > 0 && b.Used()+n <= capacity && b.collecting.CompareAndSwap(false, true) {
		go func() {
			b.collect()
			b.garbage.Add(-garbage)
			b.collecting.Store(false)
			b.processQueue()
		}()
	}
	return false
}
