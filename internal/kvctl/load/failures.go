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

func (l *failureLog) add(after time.Duration, err error) {
	if err.Error() == l.last || l.count == maxLoggedFailures {
		return
	}
	if l.count > 0 {
		l.text += "; "
	}
	l.last = err.Error()
	l.text += fmt.Sprintf("after %s: %s", after.Round(time.Millisecond), l.last)
	l.count++
}
