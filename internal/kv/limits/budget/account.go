package budget

import "sync/atomic"

// closed is the value of Account.reserved after Close.
const closed = -1

// Account tracks the part of a budget that one owner has reserved. It is safe for concurrent use and must not be copied
// after Init.
type Account struct {
	budget   *Budget
	kind     Kind
	reserved atomic.Int64
}

// Init binds a zero Account to a budget.
func (a *Account) Init(b *Budget, k Kind) { a.budget, a.kind = b, k }

// Budget returns the budget that the account belongs to.
func (a *Account) Budget() *Budget { return a.budget }

// Reserved returns the number of reserved bytes.
func (a *Account) Reserved() int64 { return max(0, a.reserved.Load()) }

// TryReserve reserves n more bytes if they are available now. A large reservation does not overtake waiting ones, and blocks for a
// garbage collection if the pod is about to run out of memory.
func (a *Account) TryReserve(n int64) bool {
	b := a.budget
	if a.Reserved()+n >= largeBytes && b.Waiting() > 0 || !b.reserveOrCollect(a.kind, n) {
		return false
	}
	a.record(n)
	if b.mustCollectBefore(n) {
		b.collect()
	}
	return true
}

// TryOverdraw is like TryReserve, for work that cannot wait. It overtakes waiters and may overdraw the budget by an
// eighth.
func (a *Account) TryOverdraw(n int64) bool {
	capacity := a.budget.Capacity()
	if !a.budget.reserve(a.kind, n, capacity+capacity/8) {
		return false
	}
	a.record(n)
	return true
}

// Force reserves n more bytes even if that overdraws the budget. Others then wait until it has recovered.
func (a *Account) Force(n int64) {
	a.budget.Add(a.kind, n)
	a.record(n)
}

// record adds bytes taken from the budget to the account. A closed account returns them immediately.
func (a *Account) record(n int64) {
	for {
		held := a.reserved.Load()
		if held == closed {
			a.budget.Add(a.kind, -n)
			return
		}
		if a.reserved.CompareAndSwap(held, held+n) {
			return
		}
	}
}

// Release returns n bytes, or all that are reserved if that is less.
func (a *Account) Release(n int64) {
	if n = a.Detach(n); n > 0 {
		a.budget.Add(a.kind, -n)
	}
}

// Detach removes up to n bytes from the account and returns how many. They stay reserved until the caller returns them
// with Budget.Add.
func (a *Account) Detach(n int64) int64 {
	for {
		held := a.reserved.Load()
		if n = min(n, held); n <= 0 {
			return 0
		}
		if a.reserved.CompareAndSwap(held, held-n) {
			return n
		}
	}
}

// HandOver returns everything that is reserved, for memory that another account is about to reserve. So it does not count as garbage, and
// is not offered to waiters.
func (a *Account) HandOver() { a.HandOverPart(Unlimited) }

// HandOverPart is HandOver for up to n bytes.
func (a *Account) HandOverPart(n int64) {
	n = a.Detach(n)
	a.budget.byKind[a.kind].Add(-n)
	a.budget.used.Add(-n)
}

// ReleaseAll returns everything that is reserved.
func (a *Account) ReleaseAll() { a.Release(Unlimited) }

// Close releases all reserved bytes and fails a pending Wait with ErrClosed. Later reservations are not counted, so
// work that outlives its owner cannot leak.
func (a *Account) Close() {
	if held := a.reserved.Swap(closed); held > 0 {
		a.budget.Add(a.kind, -held)
	}
	if a.budget.Waiting() > 0 {
		a.budget.processQueue()
	}
}
