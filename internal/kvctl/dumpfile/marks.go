package dumpfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
)

// A dump of several lines marks its first and last record with spaces before the closing brace:
//
//	{"key":"a","value":"1","version":1  }
//	{"key":"b","value":"2","version":2}
//	{"key":"c","value":"3","version":3 }
//
// A file with more first records than last ones is incomplete, even if it was sorted or joined with others. Unlike an extra line or
// field, the marks mean nothing to other JSON readers, and a program such as jq drops them when it selects records.
const firstMark, lastMark = "  ", " "

// ErrIncomplete is returned after the last record of a dump that lacks its end.
var ErrIncomplete = errors.New("the dump is incomplete: its last line is missing")

// Writer marks the first and last of the lines that are written to it, each of which must be a compact JSON object.
type Writer struct {
	to      io.Writer
	held    []byte // the latest line, which may be the last
	started bool   // the first line has been written
}

// NewWriter returns a Writer. The caller must call End.
func NewWriter(to io.Writer) *Writer { return &Writer{to: to} }

// Write implements io.Writer.
func (w *Writer) Write(p []byte) (n int, _ error) {
	for line := range bytes.Lines(p) {
		if bytes.HasSuffix(w.held, []byte("\n")) {
			if err := w.release(false); err != nil {
				return n, err
			}
		}
		w.held, n = append(w.held, line...), n+len(line)
	}
	return n, nil
}

// End writes the last line. Unless complete is set, readers find that the dump is incomplete.
func (w *Writer) End(complete bool) error { return w.release(complete) }

func (w *Writer) release(isLast bool) error {
	switch brace := bytes.LastIndexByte(w.held, '}'); {
	case brace < 0:
	case !w.started && !isLast:
		w.held = slices.Insert(w.held, brace, []byte(firstMark)...)
	case w.started && isLast:
		w.held = slices.Insert(w.held, brace, []byte(lastMark)...)
	}
	_, err := w.to.Write(w.held)
	w.held, w.started = w.held[:0], true
	return err
}

// markOf returns the mark of a record with the given text, or "". Spaces in a record that a person has written are no mark.
func markOf(r *Record, text []byte) string {
	body := text[:len(text)-1]
	mark := body[len(bytes.TrimRight(body, " ")):]
	if len(mark) == 0 || !r.versioned && !r.Continued && r.Type != Library && r.Type != Index {
		return ""
	}
	var compact bytes.Buffer
	if json.Compact(&compact, text) != nil || compact.Len()+len(mark) != len(text) {
		return ""
	}
	return string(mark)
}
