package load

import (
	"fmt"
	"time"
)

// failureLog summarizes when and why the attempts of an operation failed.
type failureLog struct {
	text  string
	last  string // the latest error, to skip repeats
	count int
}

// maxLoggedFailures keeps the text short when an operation is retried for minutes.
const maxLoggedFailures = 6

func (s *failureLog) add(after time.Duration, err error) {
	if err.Error() == s.last || s.count == maxLoggedFailures {
		return
	}
	if s.count > 0 {
		s.text += "; "
	}
	s.last = err.Error()
	s.text += fmt.Sprintf("after %s: %s", after.Round(time.Millisecond), s.last)
	s.count++
}
