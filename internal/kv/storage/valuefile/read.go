package valuefile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"
)

// ErrReleased means that no Holder names the file of a value any longer. The value has moved since its Ref was looked up.
var ErrReleased = errors.New("the value file has been deleted")

// DamageError reports a value file that is missing, unreadable or corrupt.
type DamageError struct {
	File, Problem string
}

// Error implements error.
func (e *DamageError) Error() string { return "value file " + e.File + " " + e.Problem }

func (d *Dir) damage(r Ref, problem string) error {
	return &DamageError{File: d.name(r.File), Problem: fmt.Sprintf("%s the value of %d bytes at offset %d", problem, r.Length, r.Offset)}
}

// One read covers the values that are at most maxGap bytes apart, up to maxSpan bytes.
const maxGap, maxSpan = 4 << 10, 256 << 10

// Read returns a value. The error is ErrReleased or a *DamageError.
func (d *Dir) Read(r Ref) ([]byte, error) {
	var value [1][]byte
	err := d.readSpan([]Ref{r}, []int{0}, r.end(), value[:])
	if err == nil && value[0] == nil {
		err = fmt.Errorf("%s: %w", d.name(r.File), ErrReleased)
	}
	return value[0], err
}

// ReadAll returns several values, which may share memory. It reads neighbors together and the others in parallel. A value is nil if
// Read would return ErrReleased. The error is a *DamageError.
func (d *Dir) ReadAll(refs []Ref) ([][]byte, error) {
	order, found := make([]int, len(refs)), make([][]byte, len(refs))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(refs[a].File, refs[b].File), cmp.Compare(refs[a].Offset, refs[b].Offset))
	})
	var reads errgroup.Group
	reads.SetLimit(max(d.opts.Parallel-1, 0))
	for len(order) > 0 {
		first := refs[order[0]]
		n, end := 1, first.end()
		for ; n < len(order); n++ {
			next := refs[order[n]]
			if next.File != first.File || int64(next.Offset) > end+maxGap || next.end()-int64(first.Offset) > maxSpan {
				break
			}
			end = max(end, next.end())
		}
		span := order[:n]
		read := func() error { return d.readSpan(refs, span, end, found) }
		if order = order[n:]; len(order) > 0 && d.opts.Parallel > 1 && reads.TryGo(read) {
			continue
		}
		if err := read(); err != nil {
			_ = reads.Wait() // one error is enough
			return nil, err
		}
	}
	return found, reads.Wait()
}

// readSpan sets found[i] for each i in span. Those values are in one file, in order, and end at the given offset.
func (d *Dir) readSpan(refs []Ref, span []int, end int64, found [][]byte) error {
	first := refs[span[0]]
	f := d.lookup(first.File)
	if f == nil {
		return nil
	}
	buf := make([]byte, end-int64(first.Offset))
	n, err := f.ReadAt(buf, int64(first.Offset))
	if n < len(buf) && d.lookup(first.File) == nil {
		return nil
	}
	used := 0
	for _, i := range span {
		used += int(refs[i].Length)
	}
	for _, i := range span {
		r := refs[i]
		from := int(r.Offset - first.Offset)
		to := from + int(r.Length)
		switch {
		case to > n && errors.Is(err, io.EOF):
			return d.damage(r, "is truncated: it ends before")
		case to > n:
			return d.damage(r, fmt.Sprintf("is unreadable (%v) at", err))
		case Checksum(buf[from:to]) != r.CRC:
			return d.damage(r, "is corrupt: the checksum does not match for")
		}
		if found[i] = buf[from:to:to]; used < len(buf)/2 { // do not keep the gaps in memory
			found[i] = slices.Clone(found[i])
		}
	}
	return nil
}
