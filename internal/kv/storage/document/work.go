package document

import (
	"errors"
	"fmt"
)

const (
	// maxWork is the limit of Work. A unit takes up to about three nanoseconds.
	maxWork = 384 << 20
	// maxFilterBytes limits the values and the regular expressions that the filters of a path hold at once.
	maxFilterBytes = 8 << 20
)

// The errors for the limits that Work enforces. They are replies to commands, so their texts must not change.
var (
	ErrCommandTooLong = errors.New("the command would take too long: use fewer keys or paths, or fewer '..', unions, filters and patterns")
	ErrFilterTooLarge = fmt.Errorf("a filter would need more than %d MiB of memory: compare fewer values at once, or use a shorter pattern",
		maxFilterBytes>>20)
)

// Work limits all that one command does with documents, however many paths and documents it has. Unlike the steps of a Search, it counts
// only the text that is scanned, so the limit need not grow with the document. It is the same on every replica, because they cut a
// document into the same pieces. The zero value has done nothing, and a nil Work has no limit.
type Work struct{ done int64 }

// Add accounts for work, and returns Err.
func (w *Work) Add(units int) error {
	w.add(units)
	return w.Err()
}

func (w *Work) add(units int) {
	if w != nil {
		w.done += int64(units)
	}
}

// Done returns the units of work so far, up to the limit.
func (w *Work) Done() int64 {
	if w == nil {
		return 0
	}
	return min(w.done, maxWork)
}

// Err returns ErrCommandTooLong once the limit has been exceeded.
func (w *Work) Err() error {
	if w != nil && w.done > maxWork {
		return ErrCommandTooLong
	}
	return nil
}

// pathByteWork is the work for parsing a byte of a path.
const pathByteWork = 64

// ParsePath is like the function ParsePath, and accounts for its work.
func (w *Work) ParsePath(src []byte) (Path, error) {
	if err := w.Add(pathByteWork * min(len(src), MaxPathBytes)); err != nil {
		return Path{}, err
	}
	return parsePath(src, w)
}

// PathClassifier tells whether the paths of one command can have several matches. A leader asks that several times for each command, so it
// spends only milliseconds on checking regular expressions. The zero value is ready to use.
type PathClassifier struct{ work Work }

// IsPlural reports whether a path is valid and not singular. Regular expressions that it has no time for count as valid.
func (c *PathClassifier) IsPlural(src []byte) bool {
	c.work.done = max(c.work.done, maxWork-maxWork/16)
	path, err := parsePath(src, &c.work)
	return errors.Is(err, ErrCommandTooLong) || (err == nil && !path.IsSingular())
}
