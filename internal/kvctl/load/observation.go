package load

import (
	"slices"
	"time"
)

// observe checks the result of a read. It returns nil if the value was expected.
func (w *worker) observe(op *operation, address string) *Violation {
	r := &w.registers[op.register]
	expected := append([]uint64{r.current}, r.indeterminate...)
	seq, fault := w.checkRead(r, &op.attempt)
	w.history.add(op.register, event{kind: Read, seq: seq, startedAt: op.sent, ended: time.Now(), address: address})
	if fault == "" {
		return nil
	}
	found := "(none)"
	if !op.missing {
		found = shorten(op.reply)
	}
	return &Violation{
		Fault:    fault,
		Key:      op.key,
		Address:  address,
		At:       time.Now(),
		Expected: expected,
		Found:    found,
		History:  slices.Clone(w.history.format(op.register)),
	}
}

// checkRead compares a read's reply with the register. It returns the value's sequence number (0 for no value) and the
// fault, if any.
func (w *worker) checkRead(r *register, a *attempt) (seq uint64, fault Fault) {
	if !a.missing {
		var ok bool
		if seq, ok, w.scratch = parseValue(a.reply, a.key, w.load.options.ValueBytes, w.scratch); !ok {
			return 0, FaultForeign
		}
	}
	switch r.observe(seq) {
	case lateArrival:
		return seq, FaultLate
	case older:
		return seq, FaultOlder
	case refusedSeen:
		return seq, FaultRefused
	case neverSent:
		return seq, FaultForeign
	default:
		return seq, ""
	}
}
