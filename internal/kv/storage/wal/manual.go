package wal

import (
	"errors"
	"time"
)

// A manual log (Options.Manual) has no goroutines. Its owner calls work, which performs the same steps in the same
// order as writer.run and fileManager.run.

// errNoSpace means that the volume is full. Only a manual log returns it; the writer goroutine waits instead.
var errNoSpace = errors.New("wal: no space for the next segment")

// work writes the queued writes or, if there are none, does any idle work that is due. It returns the delay until it
// must be called again if nothing is appended; 0 means never.
func (l *Log) work() time.Duration {
	if l.failed.Load() != nil {
		return 0
	}
	w := l.writer
	var err error
	if q := l.takeQueue(nil); len(q) > 0 {
		err = w.write(q)
		w.lastWork = w.opts.Clock()
	} else if d := w.idleDelay(); d > 0 && w.opts.Clock().Sub(w.lastWork) >= d {
		err = w.idle()
		w.lastWork = w.opts.Clock()
	}
	switch {
	case errors.Is(err, errNoSpace):
		return fullRetry
	case err != nil:
		w.terminate(err)
		return 0
	}
	if !l.fileManager.runOnce() {
		return fullRetry
	}
	if d := w.idleDelay(); d > 0 {
		return d
	}
	return spaceInterval
}

// drainManual does what the writer goroutine does when the log is closed.
func (l *Log) drainManual() {
	if l.failed.Load() != nil {
		return
	}
	w := l.writer
	err := w.write(l.takeQueue(nil))
	if err == nil {
		err = w.finish()
	}
	if errors.Is(err, errNoSpace) {
		err = ErrClosed
	}
	w.terminate(err)
	l.fileManager.syncSealed()
}

// nextManual is the non-blocking version of next, for a manual log.
func (m *fileManager) nextManual() (*preparedFile, error) {
	for hasSpace := m.runOnce(); hasSpace && m.fillDue(); {
		hasSpace = m.runOnce()
	}
	select {
	case p := <-m.prepared:
		return m.handOver(p)
	default:
		return nil, errNoSpace
	}
}

// requeue returns unwritten writes to the front of the queue.
func (l *Log) requeue(q []queuedWrite) {
	l.queueMu.Lock()
	defer l.queueMu.Unlock()
	l.queue = append(append([]queuedWrite(nil), q...), l.queue...)
}
