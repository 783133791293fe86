package command

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// A leader reserves a key while it serves clients that are blocked on it and on keys of other partitions; see package waiters. The
// write that has woken them is acknowledged afterwards. A transaction's step cannot wait that long, because those clients may need
// the transaction's other keys. Its reply ends with a mark instead, and the coordinator waits with RINGKV.SERVED:
//
//	+-------+-----------------------------+---+
//	| reply | index of the key's argument | 0 |   little endian; a reply without a mark ends with a line feed
//	+-------+-----------------------------+---+
//	                       4                1

const reservedMarkSize = 5

// MarkReservedKey adds to a step's reply that StepKeys()[index] is reserved. A long reply gets no mark, because its receiver may
// have to shorten it.
func (c *Call) MarkReservedKey(index int) {
	if len(c.Out.Buf)+reservedMarkSize <= smallReply {
		c.Out.Buf = append(binary.LittleEndian.AppendUint32(c.Out.Buf, uint32(firstStepKey+index)), 0)
	}
}

// TakeReservedKey removes the mark from a step's reply and returns its key, or nil if there is no mark.
func (c *Call) TakeReservedKey() []byte {
	reply := c.Out.Buf
	end := len(reply) - reservedMarkSize
	if end < 0 || reply[len(reply)-1] != 0 {
		return nil
	}
	c.Out.Buf = reply[:end]
	if index := int(binary.LittleEndian.Uint32(reply[end:])); index < len(c.Args) {
		return c.Args[index]
	}
	return nil
}

// AwaitServedArgs returns a read that does nothing but wait until key is no longer reserved. It ignores locks.
func AwaitServedArgs(key []byte) (*Spec, [][]byte) {
	return awaitServedSpec, [][]byte{[]byte(awaitServedSpec.Name), key}
}

var awaitServedSpec = &Spec{
	Name: "ringkv.served", Arity: 2, Format: formats.Workspaces, Flags: ReadOnly | Internal | Nestable, Scope: Key, KeySpecs: OneKey(KeyRO),
	Run:                 func(_ *Context, _ [][]byte, r *Reply) { r.OK() },
	CrossPartitionHooks: CrossPartitionHooks{Step: StepFetch, AwaitsReservations: true},
}

// RespectsReservations reports whether a read waits for reserved keys. The reads of a transaction that may write do not, because it
// may be the one for which the key is reserved.
func (c *Call) RespectsReservations() bool {
	return !c.ReadAny && (c.Spec.Flags&Nestable == 0 || c.Spec.AwaitsReservations)
}

// The replies to a watch (see AwaitKeyArgs) whose key has data.
const (
	// Called leaves open whether the client's other keys have received data in the same write.
	Called = ":1\r\n"
	// CalledByPush means that a write to only this key has woken the client.
	CalledByPush = ":2\r\n"
)
