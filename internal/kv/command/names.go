package command

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/formats"
)

// A batch names the writes that other nodes have forwarded, so that all replicas can tell what became of
// one when the leader that had it is gone. The names are its first command:
//
//	RINGKV.NAMES names
//
//	+-----------------------+----+
//	| 2*place, +1 for RESP3 | id | ...   by rising place
//	+-----------------------+----+
//	  uvarint                 u64
//
// The place is that of the write among the other commands of the batch.

var namesSpec = &Spec{
	Name: "ringkv.names", Arity: 2, Format: formats.RequestIDs, Flags: Write | Internal, Scope: OnePartition,
	Run: func(_ *Context, _ [][]byte, r *Reply) { r.OK() },
}

// AppendName adds the name of a write to those of a batch.
func AppendName(names []byte, place int, id uint64, proto uint8) []byte {
	n := uint64(place) << 1
	if proto >= 3 {
		n |= 1
	}
	return binary.LittleEndian.AppendUint64(binary.AppendUvarint(names, n), id)
}

// AppendNames adds the names to a batch that has no commands yet, which then needs their format.
func AppendNames(batch, names []byte) (_ []byte, format int) {
	return AppendCommand(batch, [][]byte{[]byte(namesSpec.Name), names}), namesSpec.Format
}

// Names walks through the names of a batch.
type Names struct{ rest []byte }

// Names takes the names out of a batch of which no command has been taken.
func (b *Batch) Names() Names {
	var room [2][]byte
	before := b.rest
	if len(b.rest) == 0 || b.rest[0] != 2 { // their number of arguments
		return Names{}
	}
	if args, _ := b.Next(room[:0]); string(args[0]) == namesSpec.Name {
		return Names{args[1]}
	}
	b.rest = before
	return Names{}
}

// At returns the name of the write at a place, and the protocol version of its reply. It is asked for each
// place in turn.
func (n *Names) At(place int) (id uint64, proto uint8, ok bool) {
	at, size := binary.Uvarint(n.rest)
	if size <= 0 || at>>1 != uint64(place) || len(n.rest) < size+8 {
		return 0, 0, false
	}
	id = binary.LittleEndian.Uint64(n.rest[size:])
	n.rest = n.rest[size+8:]
	return id, 2 + uint8(at&1), true
}
