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
type pace struct {
	began time.Time
	first uint64
}

// text formats progress in bytes. A total of 0 means unknown.
func (p *pace) text(done, total uint64, now time.Time) string {
	if p.began.IsZero() || done < p.first {
		p.began, p.first = now, done
	}
	if total == 0 {
		return units.Bytes(done)
	}
	done = min(done, total)
	text := fmt.Sprintf("%s, %s of %s", percent(done, total), units.Bytes(done), units.Bytes(total))
	if took := now.Sub(p.began); took >= time.Second && done > p.first {
		left := time.Duration(float64(took) * float64(total-done) / float64(done-p.first))
		text += ", about " + units.Duration(left.Round(time.Second)) + " left"
	}
	return text
}

// progressReporter shows the progress of a long operation. On a terminal, it redraws a single line. Otherwise, it
// prints a line for every 10% completed.
type teller struct {
	w     io.Writer
	line  atomic.Value // string
	clear func()       // erases the progress line
	said  string
	tenth int
	at    time.Time
	pace  pace
}

func newTeller(w io.Writer, line string) *teller {
	t := &teller{w: w, said: line, at: time.Now()}
	t.line.Store(line)
	t.clear = showProgress(w, func() string { return t.line.Load().(string) })
	return t
}

// update reports the current activity and its progress in bytes.
func (t *teller) say(what string, done, total uint64) {
	now := time.Now()
	line := what + ": " + t.pace.text(done, total, now)
	t.line.Store(line)
	tenth := int(10 * min(done, total) / max(total, 1))
	if canDraw(t.w) || now.Sub(t.at) < sayEvery || what == t.said && tenth == t.tenth {
		return
	}
	fmt.Fprintln(t.w, line)
	t.said, t.tenth, t.at = what, tenth, now
}

// setStatus reports a status that has no numeric progress.
func (t *teller) note(line string) {
	t.line.Store(line)
	if now := time.Now(); !canDraw(t.w) && line != t.said && now.Sub(t.at) >= sayEvery {
		fmt.Fprintln(t.w, line)
		t.said, t.at = line, now
	}
}

// updateRestore reports the progress of a new cluster's restore. It does nothing if r is nil.
func (t *teller) restoring(r *cluster.RestoreProgress) {
	switch {
	case r == nil:
	case r.Problem != nil:
		t.note("restore is blocked: " + r.Problem.Message)
	default:
		t.say("restoring", r.Done, r.Total)
	}
}
