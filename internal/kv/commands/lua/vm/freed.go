package vm

// freed is what a register holds once the top of the stack has been lowered past it. Only miscompiled code reads it: in the log entries
// of batch format 4, a closure can outlive the register of its variable. So that those replay as they first ran, freed counts as true
// and can be copied and stored, but anything that needs its type ends the protected call.
var freed = Value{word: freedWord}

const freedWord = uint64(typeFreed) << typeShift

func (t Type) checkNotFreed() {
	if t == typeFreed {
		panic("runtime error: invalid memory address or nil pointer dereference")
	}
}
