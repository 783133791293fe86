package load

import (
	"fmt"
	"time"
)

// setbacks tell why an operation is not done yet: when its attempts failed, and with what.
type setbacks struct {
	text  string
	last  string // the error of the newest attempt: one that repeats it adds nothing
	count int
}

// mostSetbacks keeps the text short when an operation is tried for minutes.
const mostSetbacks = 6

func (s *setbacks) add(after time.Duration, err error) {
	if err.Error() == s.last || s.count == mostSetbacks {
		return
	}
	if s.count > 0 {
		s.text += "; "
	}
	s.last = err.Error()
	s.text += fmt.Sprintf("after %s: %s", after.Round(time.Millisecond), s.last)
	s.count++
}
