package certificate

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"
)

// maxFiles is how many files can be watched together.
const maxFiles = 3

// Watched is what files hold that somebody replaces while the process runs.
type Watched[T any] struct {
	names  []string
	parse  func(contents [][]byte) (T, error)
	logger *slog.Logger

	mu      sync.Mutex
	value   T           // of what was last read with success; guarded by mu
	read    fingerprint // of what value is made from; guarded by mu
	refused fingerprint // of what was reported as unusable; guarded by mu
}

// fingerprint tells two states of the files apart.
type fingerprint [maxFiles]struct {
	modified time.Time
	size     int64
}

// Watch reads up to three files, of which the first is the certificate. What cannot be used
// is an error now; later it is logged, and what was there before stays in use.
func Watch[T any](names []string, parse func(contents [][]byte) (T, error), logger *slog.Logger) (*Watched[T], error) {
	w := &Watched[T]{names: names, parse: parse, logger: logger}
	state, err := w.look()
	if err != nil {
		return nil, err
	}
	if w.value, err = w.load(); err != nil {
		return nil, err
	}
	w.read = state
	return w, nil
}

// Current returns what the newest files hold that can be used.
func (w *Watched[T]) Current() T {
	w.mu.Lock()
	defer w.mu.Unlock()
	state, err := w.look()
	if err == nil && state == w.read {
		return w.value
	}
	var value T
	if err == nil {
		value, err = w.load()
	}
	switch {
	case err == nil:
		w.logger.Info("loaded a new certificate", "file", w.names[0])
		w.value, w.read = value, state
	case state != w.refused:
		// Perhaps the files are being replaced one after the other: the next call looks
		// again.
		w.logger.Warn("cannot use the new certificate, keeping the old one", "error", err)
		w.refused = state
	}
	return w.value
}

// look returns the state of the files; of missing ones it is zero.
func (w *Watched[T]) look() (state fingerprint, err error) {
	for i, name := range w.names {
		info, e := os.Stat(name)
		if e != nil {
			err = errors.Join(err, e)
			continue
		}
		if info.Mode().Type() == fs.ModeDir {
			err = errors.Join(err, fmt.Errorf("%s is a directory, expected a PEM file", name))
		}
		state[i].modified, state[i].size = info.ModTime(), info.Size()
	}
	return state, err
}

func (w *Watched[T]) load() (value T, err error) {
	contents := make([][]byte, len(w.names))
	for i, name := range w.names {
		if contents[i], err = os.ReadFile(name); err != nil {
			return value, err
		}
	}
	if value, err = w.parse(contents); err != nil {
		return value, fmt.Errorf("load %s: %w", strings.Join(w.names, ", "), err)
	}
	return value, nil
}
