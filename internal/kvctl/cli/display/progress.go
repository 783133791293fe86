package display

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// PrintInterval is the minimum time between progress lines.
const PrintInterval = 2 * time.Second

// EtaEstimator estimates an operation's remaining time from its average rate since the first sample.
type EtaEstimator struct {
	Start   time.Time
	initial uint64
}

// Text formats progress in bytes. A total of 0 means unknown.
func (e *EtaEstimator) Text(done, total uint64, now time.Time) string {
	if e.Start.IsZero() || done < e.initial {
		e.Start, e.initial = now, done
	}
	if total == 0 {
		return units.Bytes(done)
	}
	done = min(done, total)
	text := fmt.Sprintf("%s, %s of %s", Percent(done, total), units.Bytes(done), units.Bytes(total))
	took := now.Sub(e.Start)
	if took >= time.Second && done > e.initial {
		left := time.Duration(float64(took) * float64(total-done) / float64(done-e.initial))
		text += ", about " + units.Duration(left.Round(time.Second)) + " left"
	}
	return text
}

// ProgressReporter shows the progress of a long operation. On a terminal, it redraws a single line. Otherwise, it
// prints a line for every 10% completed.
type ProgressReporter struct {
	w           io.Writer
	line        atomic.Value // string
	Clear       func()       // erases the progress line
	lastPrinted string
	tenth       int
	printedAt   time.Time
	eta         EtaEstimator
}

// NewProgressReporter returns a reporter that writes to w, and shows line until its first update.
func NewProgressReporter(w io.Writer, line string) *ProgressReporter {
	t := &ProgressReporter{w: w, printedAt: time.Now()}
	t.line.Store(line)
	t.Clear = ShowProgress(w, func() string { return t.line.Load().(string) })
	return t
}

// Update reports the current activity and its progress in bytes.
func (p *ProgressReporter) Update(what string, done, total uint64) {
	now := time.Now()
	line := what + ": " + p.eta.Text(done, total, now)
	p.line.Store(line)
	tenth := int(10 * min(done, total) / max(total, 1))
	if CanDraw(p.w) || now.Sub(p.printedAt) < PrintInterval || (what == p.lastPrinted && tenth == p.tenth) {
		return
	}
	fmt.Fprintln(p.w, line)
	p.lastPrinted, p.tenth, p.printedAt = what, tenth, now
}

// SetStatus reports a status that has no numeric progress.
func (p *ProgressReporter) SetStatus(line string) {
	p.line.Store(line)
	now := time.Now()
	if !CanDraw(p.w) && line != p.lastPrinted && now.Sub(p.printedAt) >= PrintInterval {
		fmt.Fprintln(p.w, line)
		p.lastPrinted, p.printedAt = line, now
	}
}

// UpdateRestore reports the progress of a new cluster's restore. It does nothing if r is nil.
func (p *ProgressReporter) UpdateRestore(r *cluster.RestoreProgress) {
	switch {
	case r == nil:
	case r.Problem != nil:
		p.SetStatus("restore is blocked: " + r.Problem.Message)
	default:
		p.Update("restoring", r.Done, r.Total)
	}
}
