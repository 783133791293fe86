package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"
)

// wrapWriter word-wraps terminal output with a hanging indent.
type prose struct {
	*os.File
	columns int
}

// wrapOutput returns a writer that word-wraps text if w is a terminal, and w itself otherwise.
func forPeople(w io.Writer) io.Writer {
	f, ok := w.(*os.File)
	if columns := columnsOf(w); ok && columns > 0 {
		return prose{f, columns}
	}
	return w
}

// rawOutput undoes wrapOutput, for data that must be written unchanged.
func asIs(w io.Writer) io.Writer {
	if p, ok := w.(prose); ok {
		return p.File
	}
	return w
}

// Write implements io.Writer.
func (p prose) Write(b []byte) (int, error) {
	if _, err := p.File.WriteString(hang(string(b), p.columns)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteString implements io.StringWriter. It overrides the method of the embedded file, which would bypass wrapping.
func (p prose) WriteString(text string) (int, error) { return p.Write([]byte(text)) }

var (
	// linePrefix matches the part of a line that determines the hanging indent: a tag, a first column, or leading
	// spaces.
	beginning = regexp.MustCompile(`^(?:\[\w+\] |\S+ {2,}| *)`)
	// unbreakable matches text that must stay on one line: a word, or a command that the user may want to copy.
	piece = regexp.MustCompile(`(?:kubectl|kvctl) [^;,()]+[;,)]*|\S+`)
)

// wrapLines wraps lines longer than columns. It leaves lines with escape sequences unchanged.
func hang(text string, columns int) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) <= columns || strings.Contains(line, "\x1b") {
			out.WriteString(line)
			continue
		}
		begun := beginning.FindString(line)
		indent := utf8.RuneCountInString(begun)
		if indent > columns/2 {
			begun, indent = "", 0
		}
		out.WriteString(begun)
		rest, at, end := line[len(begun):], indent, 0
		for _, found := range piece.FindAllStringIndex(rest, -1) {
			word := strings.TrimRight(rest[found[0]:found[1]], " \n")
			between, length := rest[end:found[0]], utf8.RuneCountInString(word)
			if at > indent && at+len(between)+length > columns {
				out.WriteString("\n" + strings.Repeat(" ", indent))
				at, between = indent, ""
			}
			out.WriteString(between + word)
			at, end = at+len(between)+length, found[0]+len(word)
		}
		out.WriteString(rest[end:])
	}
	return out.String()
}
