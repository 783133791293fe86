package documents

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

var (
	errIndexOutOfBounds = errors.New("index out of bounds")
	errPopTooLarge      = errors.New("the reply would have more than " + strconv.Itoa(command.MaxReplyBytes>>20) +
		" MiB: pop from fewer arrays at once")
)

// indexes parses the arguments from i on into defaults, of which the call may have fewer. An index that is beyond any array is clamped.
func indexes(args [][]byte, i int, r *command.Reply, defaults ...*int) (ok bool) {
	for ; i < len(args) && len(defaults) > 0; i, defaults = i+1, defaults[1:] {
		n, ok := command.IntArg(args[i], r)
		if !ok {
			return false
		}
		*defaults[0] = int(min(max(n, -document.MaxBytes), document.MaxBytes))
	}
	return true
}

// fromStart converts a negative index, which counts from the end of n elements.
func fromStart(index, n int) int {
	if index < 0 {
		return index + n
	}
	return index
}

// nearest returns the index of the element that is nearest to the given one, or 0 for an empty array.
func nearest(index, n int) int { return max(min(fromStart(index, n), n-1), 0) }

func element(array document.Value, i int) document.Value {
	e, _ := array.Element(i)
	return e
}

// JSON.ARRAPPEND key path value [value ...]
func arrAppend(c *command.Context, args [][]byte, r *command.Reply) {
	insert(c, args, args[3:], func(n int) int { return n }, r)
}

// JSON.ARRINSERT key path index value [value ...]
func arrInsert(c *command.Context, args [][]byte, r *command.Reply) {
	var index int
	if indexes(args, 3, r, &index) {
		insert(c, args, args[4:], func(n int) int { return fromStart(index, n) }, r)
	}
}

// insert adds values to each matching array, before the index that follows from its length.
func insert(c *command.Context, args, values [][]byte, indexFor func(n int) int, r *command.Reply) {
	var elements document.Entries
	x := begin(c)
	for _, json := range values {
		l, err := x.work.Parse(json, nil)
		if !succeeded(err, r) {
			return
		}
		elements.AddElement(l)
	}
	t, ok := x.findExisting(args[1], args[2], r)
	if !ok {
		return
	}
	change[int]{
		want: anArray, reply: replyLength,
		edit: func(e *document.Edit, array document.Value) (int, error) {
			n := array.Len()
			switch i := indexFor(n); {
			case i < 0 || i > n:
				return 0, errIndexOutOfBounds
			case i == n:
				e.Append(array, elements)
			default:
				e.Insert(element(array, i), elements)
			}
			return n + len(values), nil
		},
	}.run(t, r)
}

// JSON.ARRPOP key [path [index]]
func arrPop(c *command.Context, args [][]byte, r *command.Reply) {
	index := -1
	if !hasAtMost(4, args, r) || !indexes(args, 3, r, &index) {
		return
	}
	t, ok := begin(c).findExisting(args[1], optionalPath(args, 2), r)
	if !ok {
		return
	}
	poppedFrom := func(array document.Value) document.Value { return element(array, nearest(index, array.Len())) }
	if t.matches.Size() > command.MaxReplyBytes { // the matches may be nested or repeated
		size := 0
		for v := range t.matches.All() {
			if v.Type() == document.Array && !v.IsEmpty() && size <= command.MaxReplyBytes {
				size += poppedFrom(v).Size()
			}
		}
		if size > command.MaxReplyBytes {
			fail(errPopTooLarge, r)
			return
		}
	}
	type pop struct {
		value  document.Value
		exists bool
	}
	change[pop]{
		want: anArray,
		edit: func(e *document.Edit, array document.Value) (pop, error) {
			if array.IsEmpty() {
				return pop{}, nil
			}
			popped := poppedFrom(array)
			e.Remove(popped, popped)
			return pop{popped, true}, nil
		},
		reply: func(r *command.Reply, p pop) {
			if p.exists {
				r.BulkFrom(p.value.Size(), p.value.AppendTo)
			} else {
				r.Null()
			}
		},
	}.run(t, r)
}

// JSON.ARRTRIM key path start stop
func arrTrim(c *command.Context, args [][]byte, r *command.Reply) {
	var start, stop int
	if !indexes(args, 3, r, &start, &stop) {
		return
	}
	t, ok := begin(c).findExisting(args[1], args[2], r)
	if !ok {
		return
	}
	change[int]{
		want: anArray, reply: replyLength,
		edit: func(e *document.Edit, array document.Value) (int, error) {
			n := array.Len()
			first, last := max(fromStart(start, n), 0), nearest(stop, n)
			switch {
			case n == 0:
				return 0, nil
			case first > last:
				e.Clear(array)
				return 0, nil
			case first > 0:
				e.Remove(element(array, 0), element(array, first-1))
			}
			if last < n-1 {
				e.Remove(element(array, last+1), element(array, n-1))
			}
			return last + 1 - first, nil
		},
	}.run(t, r)
}

// comparisonWork is the document.Work for comparing an element, besides reading it.
const comparisonWork = 64

// JSON.ARRINDEX key path value [start [stop]]
func arrIndex(c *command.Context, args [][]byte, r *command.Reply) {
	var start, stop int
	if !hasAtMost(6, args, r) || !indexes(args, 4, r, &start, &stop) {
		return
	}
	x := begin(c)
	if c.ShouldOffload(len(args[3]) / bytesPerElement) {
		return
	}
	value, err := x.work.Parse(args[3], nil)
	if !succeeded(err, r) {
		return
	}
	t, ok := x.findExisting(args[1], args[2], r)
	if !ok {
		return
	}
	wanted, kind := value.ValueWith(x.work).AppendFingerprint(nil), value.Value().Type()
	var have []byte
	t.read(anArray, r, func(array document.Value) {
		n := array.Len()
		i, end := nearest(start, n), fromStart(stop, n)
		for e := range array.ElementsFrom(i) {
			if (stop != 0 && i >= end) || t.work.Add(comparisonWork) != nil {
				break
			}
			if e.Type() == kind {
				if have = e.AppendFingerprint(have[:0]); bytes.Equal(have, wanted) {
					r.Int(int64(i))
					return
				}
			}
			i++
		}
		r.Int(-1)
	})
}
