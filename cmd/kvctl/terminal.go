package main

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/ringkv/ringkv/internal/units"
)

// isTerminal reports whether w is a terminal.
func isTerminal(w io.Writer) bool {
	f, ok := rawOutput(w).(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// canDraw reports whether w is a terminal that supports redrawing lines.
func canDraw(w io.Writer) bool { return isTerminal(w) && os.Getenv("TERM") != "dumb" }

// columnsOf returns the width of the terminal w, or 0 if it is unknown or w is not a terminal.
func columnsOf(w io.Writer) int {
	if !isTerminal(w) {
		return 0
	}
	columns, _, err := term.GetSize(int(rawOutput(w).(*os.File).Fd()))
	if err != nil {
		return 0
	}
	return columns
}

// useColor reports whether to write color to w. --color takes precedence, followed by the environment
// (https://no-color.org, https://bixense.com/clicolors) and the terminal's capabilities.
func (s *session) useColor(w io.Writer) bool {
	switch s.color.value {
	case "always":
		return true
	case "never":
		return false
	}
	switch force := os.Getenv("CLICOLOR_FORCE"); {
	case os.Getenv("NO_COLOR") != "":
		return false
	case force != "" && force != "0":
		return true
	}
	return canDraw(w) && os.Getenv("CLICOLOR") != "0"
}

const (
	// progressDelay is how long an operation runs before its progress is shown.
	progressDelay = 2 * time.Second
	// redrawInterval is the time between redraws of the progress line.
	redrawInterval = 200 * time.Millisecond
)

// showProgress periodically draws the result of now on a single terminal line, starting after progressDelay. The
// returned function erases the line. Nothing else may be written to the terminal until it is called.
func showProgress(w io.Writer, now func() string) (done func()) {
	if !canDraw(w) {
		return func() {}
	}
	start, stop := time.Now(), make(chan struct{})
	var drawing sync.WaitGroup
	drawing.Go(func() {
		for wait := progressDelay; ; wait = redrawInterval {
			select {
			case <-stop:
				if wait == redrawInterval {
					fmt.Fprint(w, "\r\x1b[K")
				}
				return
			case <-time.After(wait):
			}
			line := fmt.Sprintf("%s (%s)", now(), units.Duration(time.Since(start).Truncate(time.Second)))
			if limit := columnsOf(w) - 1; limit > 0 {
				line = truncate(line, limit)
			}
			fmt.Fprintf(w, "\r%s\x1b[K", line)
		}
	})
	return sync.OnceFunc(func() {
		close(stop)
		drawing.Wait()
	})
}

// truncate returns at most the first limit runes of text.
func truncate(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit])
	}
	return text
}

// percent formats done as a percentage of all.
func percent[T int | int64 | uint64](done, all T) string {
	return fmt.Sprintf("%.0f%%", 100*float64(done)/float64(max(all, 1)))
}
