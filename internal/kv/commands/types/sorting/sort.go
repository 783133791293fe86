package sorting

import (
	"bytes"
	"cmp"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// maxSorted limits the number of elements to sort, because writes to the partition are blocked during the sort.
const maxSorted = 1 << 20

const (
	// sliceBytes and entryBytes are the sizes of a slice header and of an entry.
	sliceBytes, entryBytes = 24, 64
	// unchargedWorkBytes is the working memory up to which a sort is not charged to the memory budget.
	unchargedWorkBytes = 64 << 10
)

// entry is an element and its sort key.
type entry struct {
	element  []byte
	number   float64
	text     []byte
	found    bool  // a missing sort key counts as 0, or sorts first with ALPHA
	position int32 // in the source, whose order breaks ties
}

// selectElements returns the sorted and limited elements, which alias the store's memory. On failure it writes an error
// reply.
func (o *options) selectElements(c *command.Context, s *source, r *command.Reply) (elements [][]byte, ok bool) {
	from, to := o.limitRange(s.length)
	seen := s.length
	if o.noSort {
		seen = to - from
	}
	if c.ShouldOffload(seen) {
		return nil, false
	}
	if !o.noSort && s.length > maxSorted {
		r.Error("ERR SORT takes up to " + strconv.Itoa(maxSorted) + " elements: with BY nosort and LIMIT you get some of them as they are")
		return nil, false
	}
	work := int64(seen) * sliceBytes
	if !o.noSort {
		work += int64(seen) * entryBytes
	}
	if work > unchargedWorkBytes {
		if !r.ReserveWork(work, work) {
			r.Error("OOM not enough memory to sort " + strconv.Itoa(seen) + " elements: try again later")
			return nil, false
		}
		defer r.ReleaseWork()
	}
	if o.noSort {
		return s.slice(from, to, o.desc), true
	}
	elements = s.slice(0, s.length, false)
	entries := make([]entry, 0, s.length)
	for i, element := range elements {
		e := entry{element: element, text: element, found: true, position: int32(i)}
		if o.by != nil {
			e.text, e.found = o.by.lookup(c, element)
		}
		if !o.alpha && e.found {
			if e.number, ok = parseSortKey(e.text); !ok {
				r.Error("ERR One or more scores can't be converted into double")
				return nil, false
			}
		}
		entries = append(entries, e)
	}
	elements = elements[:0]
	for _, e := range command.SortFirst(entries, to, o.compare)[from:] {
		elements = append(elements, e.element)
	}
	return elements, true
}

func (o *options) compare(a, b entry) int {
	c := 0
	switch {
	case !o.alpha:
		if c = cmp.Compare(a.number, b.number); c == 0 {
			c = bytes.Compare(a.element, b.element)
		}
	case a.found && b.found:
		c = bytes.Compare(a.text, b.text)
	case a.found:
		c = 1
	case b.found:
		c = -1
	}
	if o.desc {
		c = -c
	}
	return cmp.Or(c, int(a.position-b.position))
}

// parseSortKey parses a numeric sort key as strtod does: an empty string is 0, and leading white space is ignored.
func parseSortKey(text []byte) (float64, bool) {
	if text = command.CString(text); len(text) == 0 {
		return 0, true
	}
	n, fits, ok := command.ParseFloat(bytes.TrimLeft(text, " \t\n\v\f\r"))
	return n, fits && ok
}
