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
func (e *etaEstimator) text(done, total uint64, now time.Time) string {
	if e.start.IsZero() || done < e.initial {
		e.start, e.initial = now, done
	}
	if total == 0 {
		return units.Bytes(done)
	}
	done = min(done, total)
	text := fmt.Sprintf("%s, %s of %s", percent(done, total), units.Bytes(done), units.Bytes(total))
	if took := now.Sub(e.start); took >= time.Second && done > e.initial {
		left := time.Duration(float64(took) * float64(total-done) / float64(done-e.initial))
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
	t := &progressReporter{w: w, printedAt: time.Now()}
	t.line.Store(line)
	t.clear = showProgress(w, func() string { return t.line.Load().(string) })
	return t
}

// update reports the current activity and its progress in bytes.
func (p *progressReporter) update(what string, done, total uint64) {
	now := time.Now()
	line := what + ": " + p.eta.text(done, total, now)
	p.line.Store(line)
	tenth := int(10 * min(done, total) / max(total, 1))
	if canDraw(p.w) || now.Sub(p.printedAt) < printInterval || what == p.lastPrinted && tenth == p.tenth {
		return
	}
	fmt.Fprintln(p.w, line)
	p.lastPrinted, p.tenth, p.printedAt = what, tenth, now
}

// setStatus reports a status that has no numeric progress.
func (p *progressReporter) setStatus(line string) {
	p.line.Store(line)
	if now := time.Now(); !canDraw(p.w) && line != p.lastPrinted && now.Sub(p.printedAt) >= printInterval {
		fmt.Fprintln(p.w, line)
		p.lastPrinted, p.printedAt = line, now
	}
}

// updateRestore reports the progress of a new cluster's restore. It does nothing if r is nil.
func (p *progressReporter) updateRestore(r *cluster.RestoreProgress) {
	switch {
	case r == nil:
	case r.Problem != nil:
		p.setStatus("restore is blocked: " + r.Problem.Message)
	default:
		p.update("restoring", r.Done, r.Total)
	}
}
