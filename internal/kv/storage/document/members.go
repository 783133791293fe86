package document

import (
	"bytes"
	"hash/maphash"
)

// memberIndex finds the members of an object in a Literal by label. It is a hash table of offsets, which takes a tenth of the memory of a
// map. Of members with the same label, it has the last.
type memberIndex struct {
	object Value
	seed   maphash.Seed
	slots  []uint32 // the offset of a label, which is never 0, and takenBit
}

const takenBit = 1 << 31

func indexMembers(object Value) memberIndex {
	x := memberIndex{object: object, seed: maphash.MakeSeed(), slots: make([]uint32, object.Len()*3/2+1)}
	for m := range object.Entries() {
		*x.slotOf(m.label()) = uint32(m.head)
	}
	return x
}

// slotOf returns the slot that has a label, or else the empty one for it.
func (x *memberIndex) slotOf(label []byte) *uint32 {
	for i := maphash.Bytes(x.seed, label); ; i++ {
		slot := &x.slots[i%uint64(len(x.slots))]
		if *slot == 0 || bytes.HasPrefix(x.object.text.from(int(*slot&^takenBit)), label) {
			return slot
		}
	}
}

// take returns the member with a label, unless there is no such member or it has been taken before.
func (x *memberIndex) take(label []byte) (member Value, ok bool) {
	slot := x.slotOf(label)
	if *slot == 0 || *slot&takenBit != 0 {
		return member, false
	}
	head := int(*slot)
	*slot |= takenBit
	return Value{text: x.object.text, head: head, start: head + len(label), depth: x.object.depth + 1}, true
}
