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
func (h *Account) Init(b *Budget, k Kind) { h.budget, h.kind = b, k }

// Budget returns the budget that the account belongs to.
func (h *Account) Budget() *Budget { return h.budget }

// Reserved returns the number of reserved bytes.
func (h *Account) Reserved() int64 { return max(0, h.reserved.Load()) }

// TryReserve reserves n more bytes if they are available now. A large reservation does not overtake waiting ones.
func (h *Account) TryReserve(n int64) bool {
	b := h.budget
	if h.Reserved()+n >= largeBytes && b.Waiting() > 0 || !b.reserveOrCollect(h.kind, n) {
		return false
	}
	h.record(n)
	return true
}

// TryOverdraw is like TryReserve, for work that cannot wait. It overtakes waiters and may overdraw the budget by an
// eighth.
func (h *Account) TryOverdraw(n int64) bool {
	capacity := h.budget.Capacity()
	if !h.budget.reserve(h.kind, n, capacity+capacity/8) {
		return false
	}
	h.record(n)
	return true
}

// Force reserves n more bytes even if that overdraws the budget. Others then wait until it has recovered.
func (h *Account) Force(n int64) {
	h.budget.Add(h.kind, n)
	h.record(n)
}

// record adds bytes taken from the budget to the account. A closed account returns them immediately.
func (h *Account) record(n int64) {
	for {
		held := h.reserved.Load()
		if held == closed {
			h.budget.Add(h.kind, -n)
			return
		}
		if h.reserved.CompareAndSwap(held, held+n) {
			return
		}
	}
}

// Release returns n bytes, or all that are reserved if that is less.
func (h *Account) Release(n int64) {
	if n = h.Detach(n); n > 0 {
		h.budget.Add(h.kind, -n)
	}
}

// Detach removes up to n bytes from the account and returns how many. They stay reserved until the caller returns them
// with Budget.Add.
func (h *Account) Detach(n int64) int64 {
	for {
		held := h.reserved.Load()
		if n = min(n, held); n <= 0 {
			return 0
		}
		if h.reserved.CompareAndSwap(held, held-n) {
			return n
		}
	}
}

// ReleaseAll returns everything that is reserved.
func (h *Account) ReleaseAll() { h.Release(Unlimited) }

// Close releases all reserved bytes and fails a pending Wait with ErrClosed. Later reservations are not counted, so
// work that outlives its owner cannot leak.
func (h *Account) Close() {
	if held := h.reserved.Swap(closed); held > 0 {
		h.budget.Add(h.kind, -held)
	}
	if h.budget.Waiting() > 0 {
		h.budget.processQueue()
	}
}
