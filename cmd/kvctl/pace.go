package main

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// pace tells how far long work is and how long it still takes, by how fast it went since it
// was first seen.
type pace struct {
	began time.Time
	first uint64
}

// text is about bytes; a total of 0 is not known.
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

// teller keeps whoever waits up to date: on a terminal with one line that is written over,
// elsewhere with a line for each tenth that is done.
type teller struct {
	w     io.Writer
	line  atomic.Value // string
	clear func()       // takes the line away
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

// say tells what is being done, and how far it is.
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

// note tells in words what is waited for.
func (t *teller) note(line string) {
	t.line.Store(line)
	if now := time.Now(); !canDraw(t.w) && line != t.said && now.Sub(t.at) >= sayEvery {
		fmt.Fprintln(t.w, line)
		t.said, t.at = line, now
	}
}

// restoring tells how far a new cluster is with the data that it begins with; nil: it has it,
// or begins with none.
func (t *teller) restoring(r *cluster.RestoreProgress) {
	switch {
	case r == nil:
	case r.Problem != nil:
		t.note("restore is blocked: " + r.Problem.Message)
	default:
		t.say("restoring", r.Done, r.Total)
	}
}
