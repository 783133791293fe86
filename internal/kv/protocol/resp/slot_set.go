package resp

import (
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// slotSet is an immutable set of slots, as ranges in any order. Their leaders are ignored.
type slotSet []topology.SlotRange

func (s slotSet) has(slot uint16) bool {
	return slices.ContainsFunc(s, func(r topology.SlotRange) bool { return r.First <= slot && slot <= r.Last })
}

func (s slotSet) without(other slotSet) slotSet {
	for _, cut := range other {
		var rest slotSet
		for _, r := range s {
			if r.First < cut.First {
				rest = append(rest, topology.SlotRange{First: r.First, Last: min(r.Last, cut.First-1)})
			}
			if r.Last > cut.Last {
				rest = append(rest, topology.SlotRange{First: max(r.First, cut.Last+1), Last: r.Last})
			}
		}
		s = rest
	}
	return s
}

// encode returns the first and last slot of each range, as little-endian uint16.
func (s slotSet) encode() (b []byte) {
	for _, r := range s {
		b = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(b, r.First), r.Last)
	}
	return b
}

func decodeSlotSet(b []byte) (s slotSet) {
	for ; len(b) >= 4; b = b[4:] {
		s = append(s, topology.SlotRange{First: binary.LittleEndian.Uint16(b), Last: binary.LittleEndian.Uint16(b[2:])})
	}
	return s
}
