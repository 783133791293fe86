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

// Watched is a value parsed from files and reloaded when they change.
type Watched[T any] struct {
	names  []string
	parse  func(contents [][]byte) (T, error)
	logger *slog.Logger

	mu       sync.Mutex
	value    T           // last value loaded successfully; guarded by mu
	loaded   fingerprint // of the files that value came from; guarded by mu
	rejected fingerprint // of the files last logged as invalid; guarded by mu
}

// fingerprint identifies a version of the files.
type fingerprint [maxFiles]struct {
	modified time.Time
	size     int64
}

// Watch loads up to three files, the first of which is the certificate, and fails if they are invalid. If they become
// invalid later, the error is logged and the previous value stays in use.
func Watch[T any](names []string, parse func(contents [][]byte) (T, error), logger *slog.Logger) (*Watched[T], error) {
	w := &Watched[T]{names: names, parse: parse, logger: logger}
	state, err := w.stat()
	if err != nil {
		return nil, err
	}
	if w.value, err = w.load(); err != nil {
		return nil, err
	}
	w.loaded = state
	return w, nil
}

// Current returns the value of the newest valid version of the files.
func (w *Watched[T]) Current() T {
	w.mu.Lock()
	defer w.mu.Unlock()
	state, err := w.stat()
	if err == nil && state == w.loaded {
		return w.value
	}
	var value T
	if err == nil {
		value, err = w.load()
	}
	switch {
	case err == nil:
		w.logger.Info("loaded a new certificate", "file", w.names[0])
		w.value, w.loaded = value, state
	case state != w.rejected:
		// The files may be being replaced one at a time. The next call tries again.
		w.logger.Warn("cannot use the new certificate, keeping the old one", "error", err)
		w.rejected = state
	}
	return w.value
}

// stat returns the fingerprint of the files. Entries for missing files are zero.
func (w *Watched[T]) stat() (state fingerprint, err error) {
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
