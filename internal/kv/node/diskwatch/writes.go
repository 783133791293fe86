package diskwatch

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// maxMarks bounds the memory during a stall. Later writes then seem younger than they are, but not the oldest one.
const maxMarks = 64

// writes finds the age of the oldest write in the log's queue.
type writes struct {
	marks []mark // oldest first
}

// mark records how many writes the log had accepted at some time.
type mark struct {
	accepted uint64
	at       time.Duration
}

// age returns for how long a write has been seen waiting.
func (w *writes) age(p wal.Progress, now time.Duration) time.Duration {
	w.marks = slices.DeleteFunc(w.marks, func(m mark) bool { return m.accepted <= p.Completed })
	if p.Accepted == p.Completed {
		return 0
	}
	if len(w.marks) < maxMarks {
		w.marks = append(w.marks, mark{p.Accepted, now})
	}
	return now - w.marks[0].at
}
