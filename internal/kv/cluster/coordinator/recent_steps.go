package coordinator

import (
	"maps"
	"time"
)

// repeatInterval is the longest time between two equal steps for which the second counts as a repetition.
const repeatInterval = 5 * time.Second

// recentSteps has the time at which each recent step was last done. A node may accept a step that it cannot carry out yet, and every
// pass then repeats it.
type recentSteps struct {
	doneAt   map[string]time.Time
	prunedAt time.Time
}

// add records a step, and reports whether it is a repetition.
func (r *recentSteps) add(s Step, now time.Time) (isRepeated bool) {
	if r.doneAt == nil {
		r.doneAt = map[string]time.Time{}
	}
	if now.Sub(r.prunedAt) > repeatInterval {
		maps.DeleteFunc(r.doneAt, func(_ string, at time.Time) bool { return now.Sub(at) > repeatInterval })
		r.prunedAt = now
	}
	last, isKnown := r.doneAt[s.String()]
	r.doneAt[s.String()] = now
	return isKnown && now.Sub(last) <= repeatInterval
}
