package budget

import "sync/atomic"

// closed is the value of Account.reserved after Close.
const closed = -1

// Account tracks the part of a budget that one owner has reserved. It is safe for concurrent use and must not be copied
// after Init.
type Hold struct {
	budget *Budget
	kind   Kind
	held   atomic.Int64
}

// Init binds a zero Account to a budget.
func (h *Hold) Init(b *Budget, k Kind) { h.budget, h.kind = b, k }

// Budget returns the budget that the account belongs to.
func (h *Hold) Budget() *Budget { return h.budget }

// Reserved returns the number of reserved bytes.
func (h *Hold) Held() int64 { return max(0, h.held.Load()) }

// TryReserve reserves n more bytes if they are available now. A large reservation does not overtake waiting ones.
func (h *Hold) Try(n int64) bool {
	b := h.budget
	if h.Held()+n >= large && b.Waiting() > 0 || !b.reserveClean(h.kind, n) {
		return false
	}
	h.keep(n)
	return true
}

// TryOverdraw is like TryReserve, for work that cannot wait. It overtakes waiters and may overdraw the budget by an
// eighth.
func (h *Hold) Insist(n int64) bool {
	capacity := h.budget.Capacity()
	if !h.budget.reserve(h.kind, n, capacity+capacity/8) {
		return false
	}
	h.keep(n)
	return true
}

// Force reserves n more bytes even if that overdraws the budget. Others then wait until it has recovered.
func (h *Hold) Force(n int64) {
	h.budget.Add(h.kind, n)
	h.keep(n)
}

// record adds bytes taken from the budget to the account. A closed account returns them immediately.
func (h *Hold) keep(n int64) {
	for {
		held := h.held.Load()
		if held == closed {
			h.budget.Add(h.kind, -n)
			return
		}
		if h.held.CompareAndSwap(held, held+n) {
			return
		}
	}
}

// Release returns n bytes, or all that are reserved if that is less.
func (h *Hold) Release(n int64) {
	if n = h.Detach(n); n > 0 {
		h.budget.Add(h.kind, -n)
	}
}

// Detach removes up to n bytes from the account and returns how many. They stay reserved until the caller returns them
// with Budget.Add.
func (h *Hold) Detach(n int64) int64 {
	for {
		held := h.held.Load()
		if n = min(n, held); n <= 0 {
			return 0
		}
		if h.held.CompareAndSwap(held, held-n) {
			return n
		}
	}
}

// ReleaseAll returns everything that is reserved.
func (h *Hold) ReleaseAll() { h.Release(Unlimited) }

// Close releases all reserved bytes and fails a pending Wait with ErrClosed. Later reservations are not counted, so
// work that outlives its owner cannot leak.
func (h *Hold) Close() {
	if held := h.held.Swap(closed); held > 0 {
		h.budget.Add(h.kind, -held)
	}
	if h.budget.Waiting() > 0 {
		h.budget.serve()
	}
}
