package load

import "slices"

// register models the possible states of one key. It performs no I/O.
type register struct {
	// attempted is the highest sequence number given to a write; 0 if none.
	attempted uint64
	// current is the last acknowledged write, or a write that a read observed since. The key holds it unless an
	// indeterminate write has taken effect. 0 means no value.
	current uint64
	// highest is the highest sequence number known to have taken effect. It exceeds current after a late arrival.
	highest uint64
	// indeterminate lists, in ascending order, the writes with an unknown outcome that no read has observed. Each may
	// still take effect, at most once.
	indeterminate []uint64
}

// attempt returns the sequence number for a new write attempt. Retries get new numbers, so that a read shows which
// attempt took effect.
func (r *register) attempt() uint64 {
	r.attempted++
	return r.attempted
}

// happened records that a write took effect.
func (r *register) happened(seq uint64) {
	r.current = seq
	r.highest = max(r.highest, seq)
}

// unknown records a write that may take effect at any time. Rejected writes are not recorded, because they must never
// be observed.
func (r *register) unknown(seq uint64) { r.indeterminate = append(r.indeterminate, seq) }

// observe returns the fault of the sequence number that a read returned (0 for no value), or "" if it has none. It updates the register
// if the read is legal.
func (r *register) observe(seq uint64) Fault {
	if seq == r.current {
		return ""
	}
	if i, found := slices.BinarySearch(r.indeterminate, seq); found {
		late := seq < r.current
		r.indeterminate = slices.Delete(r.indeterminate, i, i+1)
		r.happened(seq)
		if late {
			return FaultLate
		}
		return ""
	}
	switch {
	case seq > r.attempted:
		return FaultForeign
	case seq > r.highest:
		return FaultRefused
	default:
		return FaultOlder
	}
}
