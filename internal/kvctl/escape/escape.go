// Package escape makes stored keys and values safe to print. Control characters can reprogram a terminal, and format
// characters such as U+202E can make it show something other than what is there.
package escape

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	yamlnode "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"
)

func isUnsafe(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsGraphic(r) }

// Text returns s with Go escapes in place of unsafe characters and invalid UTF-8. Newlines and tabs are kept.
func Text(s string) string {
	return replace(s, func(r rune) string { return strings.Trim(strconv.QuoteRuneToASCII(r), "'") })
}

// Quoted returns text unchanged if it is printable, and quoted otherwise.
func Quoted(text string) string {
	for _, r := range text {
		if r == unicode.ReplacementChar || !unicode.IsPrint(r) {
			return strconv.Quote(text)
		}
	}
	return text
}

// ShellWords joins words into a command line, and quotes those that a shell would change.
func ShellWords(words ...string) string {
	isSpecial := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("%+,-./:=@_", r)
	}
	quoted := make([]string, len(words))
	for i, word := range words {
		if quoted[i] = word; word == "" || strings.ContainsFunc(word, isSpecial) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

// JSON returns encoded JSON with \u escapes in place of unsafe characters. It decodes to the same value, and may be encoded itself.
func JSON(encoded []byte) []byte {
	if isPlainASCII(encoded) {
		return encoded
	}
	return []byte(replace(string(encoded), func(r rune) string {
		if high, low := utf16.EncodeRune(r); high != unicode.ReplacementChar {
			return fmt.Sprintf(`\u%04x\u%04x`, high, low)
		}
		return fmt.Sprintf(`\u%04x`, r)
	}))
}

// isPlainASCII reports whether text has only printable ASCII and newlines.
func isPlainASCII(text []byte) bool {
	for _, b := range text {
		if (b < ' ' || b > '~') && b != '\n' {
			return false
		}
	}
	return true
}

// replace escapes the unsafe characters of s with a function, and invalid bytes as \xNN.
func replace(s string, escape func(rune) string) string {
	var b strings.Builder
	copied := 0
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `%s\x%02x`, s[copied:i], s[i])
			copied = i + size
		case isUnsafe(r):
			b.WriteString(s[copied:i])
			b.WriteString(escape(r))
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return s
	}
	return b.String() + s[copied:]
}

// JSONWriter returns a writer for json.NewEncoder that applies JSON to each value.
func JSONWriter(w io.Writer) io.Writer { return writer{w, JSON} }

// TextWriter returns a writer that applies Text to each write.
func TextWriter(w io.Writer) io.Writer {
	return writer{w, func(b []byte) []byte { return []byte(Text(string(b))) }}
}

type writer struct {
	to     io.Writer
	escape func([]byte) []byte
}

// Write implements io.Writer.
func (w writer) Write(b []byte) (int, error) {
	if _, err := w.to.Write(w.escape(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// YAML converts encoded JSON to YAML in which strings with unsafe characters are quoted and escaped.
func YAML(encoded []byte) ([]byte, error) {
	// YAML has no surrogate pairs, and its parsers refuse raw control characters.
	escape := func(r rune) string { return fmt.Sprintf(`\U%08x`, r) }
	plain, err := yaml.JSONToYAML([]byte(replace(string(encoded), escape)))
	if err != nil || !strings.ContainsFunc(string(plain), isUnsafe) {
		return plain, err
	}
	// The encoder leaves format characters raw, and escapes are valid only between double quotes.
	var document yamlnode.Node
	if err := yamlnode.Unmarshal(plain, &document); err != nil {
		return nil, err
	}
	quoteUnsafe(&document)
	var quoted strings.Builder
	encoder := yamlnode.NewEncoder(&quoted)
	encoder.SetIndent(2)
	if err := encoder.Encode(&document); err != nil {
		return nil, err
	}
	if err := encoder.Close(); err != nil {
		return nil, err
	}
	return []byte(replace(quoted.String(), escape)), nil
}

func quoteUnsafe(n *yamlnode.Node) {
	if n.Kind == yamlnode.ScalarNode && strings.ContainsFunc(n.Value, isUnsafe) {
		n.Style = yamlnode.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteUnsafe(child)
	}
}
