package aggregate

import (
	"encoding/binary"
	"slices"
)

// sorter collects the rows that can be in a window.
type sorter struct {
	order  ordering
	window window
	width  int // slots in a row

	// Once rows reach the end of the window, they are a heap with the worst row at the root.
	rows  []*record
	total int64
	bytes int64
}

func (s *sorter) add(r *record) error {
	s.total++
	s.offer(r)
	return nil
}

func (s *sorter) offer(r *record) {
	full := len(s.rows) == s.window.end()
	if s.window.count == 0 || full && s.order.compare(r, s.rows[0]) >= 0 {
		return
	}
	kept := r.clone()
	s.bytes += kept.size()
	if full {
		s.bytes -= s.rows[0].size()
		*s.rows[0] = kept
		s.siftDown(0)
		return
	}
	s.rows = append(s.rows, new(kept))
	if len(s.rows) == s.window.end() {
		for i := len(s.rows)/2 - 1; i >= 0; i-- {
			s.siftDown(i)
		}
	}
}

func (s *sorter) siftDown(parent int) {
	for child := 2*parent + 1; child < len(s.rows); parent, child = child, 2*child+1 {
		if child+1 < len(s.rows) && s.order.compare(s.rows[child+1], s.rows[child]) > 0 {
			child++
		}
		if s.order.compare(s.rows[child], s.rows[parent]) <= 0 {
			return
		}
		s.rows[parent], s.rows[child] = s.rows[child], s.rows[parent]
	}
}

func (s *sorter) size() int64 { return s.bytes }

func (s *sorter) appendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(s.total))
	dst = appendCount(dst, len(s.rows))
	for _, r := range s.rows {
		dst = appendRecord(dst, r)
	}
	return dst
}

func (s *sorter) merge(d *decoder) {
	s.total = d.addTo(s.total)
	r := record{values: make([]Value, s.width)}
	for range d.items {
		d.record(&r)
		s.offer(&r)
	}
}

func (s *sorter) finish() ([]record, int64) {
	slices.SortFunc(s.rows, s.order.compare)
	selected := s.rows[min(s.window.offset, len(s.rows)):]
	rows := make([]record, len(selected))
	for i, r := range selected {
		rows[i] = *r
	}
	s.rows = nil
	return rows, s.total
}
