package batch

import "encoding/binary"

// A batch carries the request IDs of writes forwarded by other nodes, so that any replica can report the outcome of
// such a write after its leader has failed. The IDs are the first command of the batch:
//
//	RINGKV.NAMES ids
//
//	+-----------------------+----+
//	| 2*index, +1 for RESP3 | id | ...   in ascending index order
//	+-----------------------+----+
//	  uvarint                 u64
//
// The index is the position of the write among the other commands of the batch.

// RequestIDsCommand is the name of the command that holds the request IDs.
const RequestIDsCommand = "ringkv.names"

// AppendRequestID appends the request ID of the write at index to ids.
func AppendRequestID(ids []byte, index int, id uint64, proto uint8) []byte {
	n := uint64(index) << 1
	if proto >= 3 {
		n |= 1
	}
	return binary.LittleEndian.AppendUint64(binary.AppendUvarint(ids, n), id)
}

// AppendRequestIDs appends the encoded request IDs to a batch that has no commands yet.
func AppendRequestIDs(batch, ids []byte) []byte {
	return AppendCommand(batch, [][]byte{[]byte(RequestIDsCommand), ids})
}

// RequestIDs iterates over the request IDs of a batch.
type RequestIDs struct{ rest []byte }

// RequestIDs consumes and returns the request IDs of the batch. It must be called before Next.
func (b *Batch) RequestIDs() RequestIDs {
	var args [2][]byte
	if !b.NextIf(RequestIDsCommand, args[:]) {
		return RequestIDs{}
	}
	return RequestIDs{args[1]}
}

// At returns the request ID of the write at index and the protocol version of its reply. It must be called for each
// index in order.
func (r *RequestIDs) At(index int) (id uint64, proto uint8, ok bool) {
	at, size := binary.Uvarint(r.rest)
	if size <= 0 || at>>1 != uint64(index) || len(r.rest) < size+8 {
		return 0, 0, false
	}
	id = binary.LittleEndian.Uint64(r.rest[size:])
	r.rest = r.rest[size+8:]
	return id, 2 + uint8(at&1), true
}
