package kvnode

import (
	"io"
	"sync"
	"time"
)

const (
	// logTimeout is how long a log line may delay the goroutine that writes it.
	logTimeout = 100 * time.Millisecond
	// maxLogBacklog bounds the lines that wait for a blocked output. Later ones are dropped.
	maxLogBacklog = 1 << 20
)

// logWriter keeps a blocked output from stopping the node. The output may be a file on a volume that hangs, or a pipe that nobody reads.
// Normally Write returns only when its line is written, so none is lost when the process exits.
type logWriter struct {
	out io.Writer

	mu        sync.Mutex
	backlog   []byte // guarded by mu
	isWriting bool   // guarded by mu
}

// Write implements io.Writer.
func (w *logWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	if len(w.backlog) < maxLogBacklog {
		w.backlog = append(w.backlog, line...)
	}
	wasWriting := w.isWriting
	w.isWriting = true
	w.mu.Unlock()
	if wasWriting {
		return len(line), nil
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for lines := w.take(); len(lines) > 0; lines = w.take() {
			_, _ = w.out.Write(lines) // there is nowhere to report it
		}
	}()
	select {
	case <-done:
	case <-time.After(logTimeout):
	}
	return len(line), nil
}

// take empties the backlog. If it was empty, the next line starts another goroutine.
func (w *logWriter) take() (lines []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines, w.backlog = w.backlog, nil
	w.isWriting = len(lines) > 0
	return lines
}
