package display

import (
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"
)

// wrapWriter word-wraps terminal output with a hanging indent.
type wrapWriter struct {
	*os.File
	columns int
}

// WrapOutput returns a writer that word-wraps text if w is a terminal, and w itself otherwise.
func WrapOutput(w io.Writer) io.Writer {
	f, ok := w.(*os.File)
	columns := ColumnsOf(w)
	if ok && columns > 0 {
		return wrapWriter{f, columns}
	}
	return w
}

// RawOutput undoes WrapOutput, for data that must be written unchanged.
func RawOutput(w io.Writer) io.Writer {
	if p, ok := w.(wrapWriter); ok {
		return p.File
	}
	return w
}

// Write implements io.Writer.
func (w wrapWriter) Write(b []byte) (int, error) {
	if _, err := w.File.WriteString(WrapLines(string(b), w.columns)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteString implements io.StringWriter. It overrides the method of the embedded file, which would bypass wrapping.
func (w wrapWriter) WriteString(text string) (int, error) { return w.Write([]byte(text)) }

var (
	// linePrefix matches the part of a line that determines the hanging indent: a tag, a first column, or leading
	// spaces.
	linePrefix = regexp.MustCompile(`^(?:\[\w+\] |\S+ {2,}| *)`)
	// unbreakable matches text that must stay on one line: a word, or a command that the user may want to copy.
	unbreakable = regexp.MustCompile(`(?:kubectl|kvctl) [^;,()]+[;,)]*|\S+`)
)

// WrapLines wraps lines longer than columns. It leaves lines with escape sequences unchanged.
func WrapLines(text string, columns int) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) <= columns || strings.Contains(line, "\x1b") {
			out.WriteString(line)
			continue
		}
		prefix := linePrefix.FindString(line)
		indent := utf8.RuneCountInString(prefix)
		if indent > columns/2 {
			prefix, indent = "", 0
		}
		out.WriteString(prefix)
		rest, at, end := line[len(prefix):], indent, 0
		for _, found := range unbreakable.FindAllStringIndex(rest, -1) {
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
