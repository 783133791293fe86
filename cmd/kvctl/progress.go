package main

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// etaEstimator estimates an operation's remaining time from its average rate since the first sample.
type etaEstimator struct {
	start   time.Time
	initial uint64
}

// text formats progress in bytes. A total of 0 means unknown.
func (p *etaEstimator) text(done, total uint64, now time.Time) string {
	if p.start.IsZero() || done < p.initial {
		p.start, p.initial = now, done
	}
	if total == 0 {
		return units.Bytes(done)
	}
	done = min(done, total)
	text := fmt.Sprintf("%s, %s of %s", percent(done, total), units.Bytes(done), units.Bytes(total))
	if took := now.Sub(p.start); took >= time.Second && done > p.initial {
		left := time.Duration(float64(took) * float64(total-done) / float64(done-p.initial))
		text += ", about " + units.Duration(left.Round(time.Second)) + " left"
	}
	return text
}

// progressReporter shows the progress of a long operation. On a terminal, it redraws a single line. Otherwise, it
// prints a line for every 10% completed.
type progressReporter struct {
	w           io.Writer
	line        atomic.Value // string
	clear       func()       // erases the progress line
	lastPrinted string
	tenth       int
	printedAt   time.Time
	eta         etaEstimator
}

func newProgressReporter(w io.Writer, line string) *progressReporter {
	t := &progressReporter{w: w, lastPrinted: line, printedAt: time.Now()}
	t.line.Store(line)
	t.clear = showProgress(w, func() string { return t.line.Load().(string) })
	return t
}

// update reports the current activity and its progress in bytes.
func (t *progressReporter) update(what string, done, total uint64) {
	now := time.Now()
	line := what + ": " + t.eta.text(done, total, now)
	t.line.Store(line)
	tenth := int(10 * min(done, total) / max(total, 1))
	if canDraw(t.w) || now.Sub(t.printedAt) < printInterval || what == t.lastPrinted && tenth == t.tenth {
		return
	}
	fmt.Fprintln(t.w, line)
	t.lastPrinted, t.tenth, t.printedAt = what, tenth, now
}

// setStatus reports a status that has no numeric progress.
func (t *progressReporter) setStatus(line string) {
	t.line.Store(line)
	if now := time.Now(); !canDraw(t.w) && line != t.lastPrinted && now.Sub(t.printedAt) >= printInterval {
		fmt.Fprintln(t.w, line)
		t.lastPrinted, t.printedAt = line, now
	}
}

// updateRestore reports the progress of a new cluster's restore. It does nothing if r is nil.
func (t *progressReporter) updateRestore(r *cluster.RestoreProgress) {
	switch {
	case r == nil:
	case r.Problem != nil:
		t.setStatus("restore is blocked: " + r.Problem.Message)
	default:
		t.update("restoring", r.Done, r.Total)
	}
}
