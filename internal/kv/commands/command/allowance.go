package command

import (
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// Replies are charged to the node's memory budget while they are built.
//
// Once a read's reply exceeds its allowance, the rest is only measured. If the budget has room for the measured size,
// the read runs again into a buffer of exactly that size. Otherwise it is deferred: its reply is an error, and its
// Allowance tells the caller how much to reserve before retrying the call.
//
// A write cannot be retried, so its reply may overdraw the budget, within the limits of write_reply.go. A read inside a write,
// as in a transaction, gets an error in place of a reply that does not fit. None of this changes the effects of a write.

const (
	// maxUnchargedReply is the size up to which a reply is not charged.
	maxUnchargedReply = 1 << 10
	// smallReply is the size up to which a reply does not queue behind other reservations. The reply to a read inside a
	// write is never dropped below this size, so that all replicas store the same commit record.
	smallReply = MaxStoredReply
	// maxForcedWork is the working memory up to which a read that cannot wait overdraws the budget without a limit.
	maxForcedWork = 4 << 20
	// MaxStoredReply is the size up to which a commit record holds the reply of its transaction.
	MaxStoredReply = 64 << 10
)

// Account tracks the memory of the replies to one client. Its owner may modify it only while none of its calls is in
// flight.
type Account struct {
	budget.Account
	// Window limits the total bytes held by repeatable calls. Calls that would exceed it are deferred.
	Window int64
	// ForwardLimit limits the reply that another node may send for one repeatable call. Zero means all available memory.
	ForwardLimit int64

	prepaid bool
	credit  atomic.Int64 // held, but not yet used by a reply
}

// Prepay makes all memory held by the account available to the following calls.
func (a *Account) Prepay() {
	a.prepaid = true
	a.credit.Store(a.Reserved())
}

// Reset releases all memory held by the account. The replies must have been dropped.
func (a *Account) Reset() {
	if a.prepaid {
		a.prepaid = false
		a.credit.Store(0)
	}
	a.ReleaseAll()
}

// useCredit takes up to n bytes of the credit and returns how many it got.
func (a *Account) useCredit(n int64) int64 {
	for {
		credit := a.credit.Load()
		if used := min(credit, n); used == 0 || a.credit.CompareAndSwap(credit, credit-used) {
			return used
		}
	}
}

// Allowance tracks the memory of one call. It is shared by the call's parts.
type Allowance struct {
	account    *Account
	repeatable bool
	copies     int8 // number of copies of the reply in memory at once
	touched    atomic.Bool
	reserved   atomic.Int64

	mu       sync.Mutex
	sizes    []partSize // guarded by mu
	working  int64      // non-reply memory, such as a script's; guarded by mu
	deferred bool       // guarded by mu
}

// partSize is the size of the reply of one partition.
type partSize struct {
	partition uint32
	bytes     int64
}

// Charge charges the call's reply to account. A repeatable call may be deferred; see Deferred.
func (c *Call) Charge(account *Account, repeatable bool) {
	a := &c.allowance
	a.account, a.repeatable, a.copies = account, repeatable, 1
	if a.touched.Load() {
		a.touched.Store(false)
		a.reserved.Store(0)
		a.sizes, a.working, a.deferred = nil, 0, false
	}
	c.Out.allowance, c.Out.charged = a, 0
}

// Allowance returns the allowance that the call's reply is charged to, or nil.
func (c *Call) Allowance() *Allowance { return c.Out.allowance }

// ChargeTo charges the call's reply to a, the allowance of its parent call. a may be nil.
func (c *Call) ChargeTo(a *Allowance) { c.Out.allowance = a }

// WillCopy records that the reply will be copied once, into a merged reply or a frame. It must be called before the
// call or its parts are executed. a may be nil.
func (a *Allowance) WillCopy() {
	if a != nil {
		a.copies = max(a.copies, 2)
	}
}

// WillExpand is WillCopy for a copy that takes up to three times the space, such as JSON.
func (a *Allowance) WillExpand() { a.copies = 4 }

// Reserved returns the memory that the call holds. a may be nil.
func (a *Allowance) Reserved() int64 {
	if a == nil {
		return 0
	}
	return a.reserved.Load()
}

// Restart releases the memory reserved by earlier attempts at the call. a may be nil.
func (a *Allowance) Restart() {
	if a == nil || !a.touched.Load() {
		return
	}
	a.release(a.reserved.Load())
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sizes, a.working, a.deferred = nil, 0, false
}

// Deferred reports whether a completed call failed only for lack of memory. If so, it also returns the size of the real
// reply and the bytes to reserve before retrying the call.
func (c *Call) Deferred() (size, need int64, deferred bool) {
	a := c.Out.allowance
	if a == nil || !a.touched.Load() || !a.repeatable {
		return 0, 0, false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.sizes {
		size += s.bytes
	}
	return size, max(size*int64(a.copies), a.working), a.deferred
}

// recordSize records the size of a partition's reply and whether it was omitted.
func (a *Allowance) recordSize(partition uint32, size int64, deferred bool) {
	a.touched.Store(true)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.deferred = a.deferred || deferred
	for i := range a.sizes {
		if a.sizes[i].partition == partition {
			a.sizes[i].bytes = size
			return
		}
	}
	a.sizes = append(a.sizes, partSize{partition, size})
}

// reserve reserves n bytes for a reply and reports whether it succeeded. With force set, it always succeeds.
func (a *Allowance) reserve(n int64, force bool) bool { return a.reserveFor(forReply, n, force) }

// purpose distinguishes reply memory from working memory.
type purpose bool

const (
	forReply purpose = true
	forWork  purpose = false // released once the call has run, so Account.Window does not apply
)

func (a *Allowance) reserveFor(how purpose, n int64, force bool) bool {
	account := a.account
	credit := account.useCredit(n)
	switch rest, held := n-credit, account.Reserved(); {
	case rest == 0:
	case force:
		account.Force(rest)
	case !a.repeatable || held+rest <= smallReply:
		if !account.TryOverdraw(rest) {
			account.credit.Add(credit)
			return false
		}
	case how == forReply && held+rest > account.Window || !account.TryReserve(rest):
		account.credit.Add(credit)
		return false
	}
	a.touched.Store(true)
	a.reserved.Add(n)
	return true
}

// release returns n reserved bytes.
func (a *Allowance) release(n int64) {
	a.reserved.Add(-n)
	if a.account.prepaid {
		a.account.credit.Add(n)
	} else {
		a.account.Release(n)
	}
}

// oomError returns the error that replaces a reply of need bytes.
func (a *Allowance) oomError(need int64) string {
	b := a.account.Budget()
	if a.repeatable { // the caller counts the refusal if it stops retrying
		return "OOM " + (&budget.Refusal{Need: need, Capacity: b.Capacity()}).Error()
	}
	return refuseReadInWrite(b)
}

// refuseReadInWrite counts a refusal, and returns the error for a read that cannot wait for memory.
func refuseReadInWrite(b *budget.Budget) string {
	b.CountRefusal()
	return "OOM not enough memory for this reply in the node's budget of " + strconv.FormatInt(b.Capacity()>>20, 10) +
		" MiB: read less data per command, or send reads separately from writes"
}

// ReserveWork reserves more bytes of working memory for a script or SORT that is building the reply and needs at most
// limit bytes in total. It returns false if the call must be deferred, which never happens to a write. ReleaseWork
// releases the memory.
func (r *Reply) ReserveWork(more, limit int64) bool {
	a := r.allowance
	if a == nil {
		return true
	}
	// A large read that cannot wait fails, as it does if its reply does not fit.
	mayFail := r.growth == growMeasured && r.working+more > maxForcedWork
	if a.reserveFor(forWork, more, (!a.repeatable && !mayFail) || r.growth == growGranted) {
		r.working += more
		r.hasWorked = true
		return true
	}
	a.touched.Store(true)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.working, a.deferred = limit, true
	return false
}

// ReleaseWork releases the memory reserved by ReserveWork.
func (r *Reply) ReleaseWork() {
	if r.working > 0 {
		r.allowance.release(r.working)
		r.working = 0
	}
}

// ForwardLimit returns the longest reply that another node should send for the call, or 0 if the call cannot be deferred.
func (c *Call) ForwardLimit() int64 {
	a := c.Out.allowance
	switch {
	case a == nil || !a.repeatable:
		return 0
	case a.account.ForwardLimit > 0:
		return a.account.ForwardLimit
	}
	return max(smallReply, min(a.account.credit.Load()+max(0, a.account.Budget().Available()), 2*MaxReplyBytes))
}

// Defer sets the error reply of a call for which partition measured a reply of the given size but did not send it.
func (c *Call) Defer(partition uint32, size int64) {
	c.Out.Reset()
	a := c.Out.allowance
	if a == nil {
		c.Out.Error(ErrReplyTooLong)
		return
	}
	a.recordSize(partition, size, true)
	c.Out.Error(a.oomError(size * int64(a.copies)))
}

// Receive sets the call's reply to one received from another node. It may retain the slice.
func (c *Call) Receive(partition uint32, reply []byte) {
	a, size := c.Out.allowance, int64(len(reply))
	switch {
	case a == nil || len(reply) <= max(maxUnchargedReply, cap(c.Out.Buf)):
	case a.reserve(size*int64(a.copies), !a.repeatable && (size <= smallReply || c.overdraws())):
		a.recordSize(partition, size, false)
	case a.repeatable:
		a.account.Budget().CountGarbage(size)
		c.Defer(partition, size)
		return
	default:
		reply = c.withoutLongReplies(reply)
		a.reserve(int64(len(reply))*int64(a.copies), true)
	}
	c.Out.Take(reply)
}

// overdraws reports whether the call is a lock with Lock.Overdraws.
func (c *Call) overdraws() bool { return c.Spec.Step == StepLock && hasLockFlag(c.Args, lockOverdraws) }

// Adopt completes the call with the reply to another call that was made on its behalf. The reply is charged even if that
// overdraws the budget. It may keep the slice.
func (c *Call) Adopt(reply []byte) {
	c.Out.allowance.Force(len(reply))
	c.Out.Take(reply)
	c.Finish()
}

// Force charges a reply that exists already, even if that overdraws the budget. a may be nil.
func (a *Allowance) Force(bytes int) {
	if a != nil && bytes > maxUnchargedReply {
		a.reserve(int64(bytes), true)
	}
}
