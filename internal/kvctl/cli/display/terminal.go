package display

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/ringkv/ringkv/internal/units"
)

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := RawOutput(w).(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// CanDraw reports whether w is a terminal that supports redrawing lines.
func CanDraw(w io.Writer) bool { return IsTerminal(w) && os.Getenv("TERM") != "dumb" }

// ColumnsOf returns the width of the terminal w, or 0 if it is unknown or w is not a terminal.
func ColumnsOf(w io.Writer) int {
	if !IsTerminal(w) {
		return 0
	}
	columns, _, err := term.GetSize(int(RawOutput(w).(*os.File).Fd()))
	if err != nil {
		return 0
	}
	return columns
}

const (
	// ProgressDelay is how long an operation runs before its progress is shown.
	ProgressDelay = 2 * time.Second
	// RedrawInterval is the time between redraws of the progress line.
	RedrawInterval = 200 * time.Millisecond
)

// ShowProgress periodically draws the result of now on a single terminal line, starting after ProgressDelay. The
// returned function erases the line. Nothing else may be written to the terminal until it is called.
func ShowProgress(w io.Writer, now func() string) (done func()) {
	if !CanDraw(w) {
		return func() {}
	}
	start, stop := time.Now(), make(chan struct{})
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for wait := ProgressDelay; ; wait = RedrawInterval {
			select {
			case <-stop:
				if wait == RedrawInterval {
					fmt.Fprint(w, "\r\x1b[K")
				}
				return
			case <-time.After(wait):
			}
			line := fmt.Sprintf("%s (%s)", now(), units.Duration(time.Since(start).Truncate(time.Second)))
			limit := ColumnsOf(w) - 1
			if limit > 0 {
				line = Truncate(line, limit)
			}
			fmt.Fprintf(w, "\r%s\x1b[K", line)
		}
	})
	return sync.OnceFunc(func() {
		close(stop)
		drawing.Wait()
	})
}

// Truncate returns at most the first limit runes of text.
func Truncate(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit])
	}
	return text
}

// Percent formats done as a percentage of all.
func Percent[T int | int64 | uint64](done, all T) string {
	return fmt.Sprintf("%.0f%%", 100*float64(done)/float64(max(all, 1)))
}

// FormatMillis formats a duration that is given in milliseconds.
func FormatMillis(m float64) string {
	return units.Duration(time.Duration(m * float64(time.Millisecond)))
}

// QuoteAll returns the texts in quotes, separated by commas.
func QuoteAll(texts []string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = strconv.Quote(text)
	}
	return strings.Join(quoted, ", ")
}
