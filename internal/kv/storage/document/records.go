package document

import (
	"encoding/binary"
	"slices"
)

// record describes a place in a document. The meaning of tag and data is up to the owner of the list.
type record struct {
	offset, length, tag int
	data                []byte // at most maxRecordData bytes
}

// recordList stores records in about five bytes each, so that a million matches or splices take little more memory than their text.
// A record is three varints, of which the first is the distance from the previous offset, followed by the length of its data and the data.
// The zero value is empty.
type recordList struct {
	full       [][]byte // chunks, which are never copied to grow
	last       []byte   // the chunk after those
	count      int
	lastOffset int
	isUnsorted bool
}

const (
	chunkBits      = 16
	maxRecordData  = 32
	maxRecordBytes = 3*binary.MaxVarintLen64 + 1 + maxRecordData
)

func (l *recordList) add(r record) {
	switch {
	case l.last == nil:
		l.last = make([]byte, 0, maxRecordData)
	case len(l.last)+maxRecordBytes > 1<<chunkBits:
		l.full = append(l.full, l.last)
		l.last = make([]byte, 0, 1<<chunkBits)
	}
	b := binary.AppendVarint(l.last, int64(r.offset-l.lastOffset))
	b = binary.AppendUvarint(b, uint64(r.length))
	b = binary.AppendUvarint(b, uint64(r.tag))
	b = append(b, byte(len(r.data)))
	l.last = append(b, r.data...)
	l.isUnsorted = l.isUnsorted || r.offset < l.lastOffset
	l.lastOffset = r.offset
	l.count++
}

// bytes returns the memory of the list.
func (l *recordList) bytes() int { return len(l.full)<<chunkBits + cap(l.last) }

// decode returns the record at a position, with the distance in place of its offset, and the position of the next one. A position is the
// number of a chunk, followed by chunkBits for the offset in it.
func (l *recordList) decode(position int) (r record, next int) {
	index, chunk := position>>chunkBits, l.last
	if index < len(l.full) {
		chunk = l.full[index]
	}
	b := chunk[position-index<<chunkBits:]
	distance, n := binary.Varint(b)
	b = b[n:]
	length, n := binary.Uvarint(b)
	b = b[n:]
	tag, n := binary.Uvarint(b)
	size := int(b[n])
	b = b[n+1:]
	r = record{offset: int(distance), length: int(length), tag: int(tag), data: b[:size]}
	if len(b) == size {
		return r, (index + 1) << chunkBits
	}
	return r, index<<chunkBits + len(chunk) - len(b) + size
}

// recordReader reads a list. A copy continues from the same place, and does not affect the original.
type recordReader struct {
	list *recordList
	// order has an offset in the upper half of each element and a position in the lower half. Without it, records come as they were added.
	order            []uint64
	done             int
	position, offset int
}

// reader returns the records in the order in which they were added.
func (l *recordList) reader() recordReader { return recordReader{list: l} }

// sortedReader returns the records by offset. Those with the same offset keep their order.
func (l *recordList) sortedReader() recordReader {
	if !l.isUnsorted {
		return l.reader()
	}
	order, all := make([]uint64, l.count), l.reader()
	for i := range order {
		position := all.position
		r, _ := all.next()
		order[i] = uint64(r.offset)<<32 | uint64(position)
	}
	slices.Sort(order)
	return recordReader{list: l, order: order}
}

func (rr *recordReader) next() (r record, ok bool) {
	switch {
	case rr.done == rr.list.count:
		return r, false
	case rr.order != nil:
		r, _ = rr.list.decode(int(uint32(rr.order[rr.done])))
		rr.offset = int(rr.order[rr.done] >> 32)
	default:
		r, rr.position = rr.list.decode(rr.position)
		rr.offset += r.offset
	}
	r.offset = rr.offset
	rr.done++
	return r, true
}
