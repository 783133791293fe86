package query

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// scanner reads the text of a query. After an error it is at the end, so the loops of its callers stop.
type scanner struct {
	src    []byte
	at     int
	params map[string][]byte
	err    error

	parameterBytes int
}

func (s *scanner) failf(format string, a ...any) {
	if s.err == nil {
		s.err = fmt.Errorf(format, a...)
	}
	s.at = len(s.src)
}

// syntaxError fails with the beginning of Redis's message, which clients look for.
func (s *scanner) syntaxError(problem string) {
	near := s.src[s.at:min(s.at+20, len(s.src))]
	s.failf("Syntax error at offset %d near '%s': %s", s.at, arguments.Shown(near), problem)
}

func (s *scanner) rest() []byte { return s.src[s.at:] }

// peek returns the byte that is n bytes ahead, or 0 after the end.
func (s *scanner) peek(n int) byte {
	if s.at+n < len(s.src) {
		return s.src[s.at+n]
	}
	return 0
}

func (s *scanner) atEnd() bool { return s.at == len(s.src) }

func isSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func (s *scanner) skipSpace() {
	for isSpace(s.peek(0)) {
		s.at++
	}
}

// sees skips spaces, and reports whether a token is next. Its letters may be in either case.
func (s *scanner) sees(token string) bool {
	s.skipSpace()
	return len(s.rest()) >= len(token) && bytes.EqualFold(s.rest()[:len(token)], []byte(token))
}

// accept is like sees, and consumes the token.
func (s *scanner) accept(token string) bool {
	found := s.sees(token)
	if found {
		s.at += len(token)
	}
	return found
}

// acceptAdjacent consumes c if it is the very next byte.
func (s *scanner) acceptAdjacent(c byte) bool {
	found := s.peek(0) == c
	if found {
		s.at++
	}
	return found
}

func (s *scanner) expect(token string) {
	if !s.accept(token) {
		s.syntaxError("expected " + token)
	}
}

// until consumes the text before the first of the delimiters that is not escaped.
func (s *scanner) until(delimiters string) []byte {
	from := s.at
	for ; !s.atEnd() && strings.IndexByte(delimiters, s.src[s.at]) < 0; s.at++ {
		if s.src[s.at] == '\\' && s.at+1 < len(s.src) {
			s.at++
		}
	}
	return s.src[from:s.at]
}

const spaces = " \t\n\v\f\r"

// word consumes a word, and returns it without its escapes.
func (s *scanner) word() []byte {
	n := text.WordEnd(s.rest())
	s.at += n
	return text.AppendUnescaped(nil, s.src[s.at-n:s.at])
}

// parameter consumes a $name, and returns its value.
func (s *scanner) parameter() []byte {
	s.expect("$")
	name := s.word()
	value, exists := s.params[string(name)]
	if !exists {
		s.failf("No such parameter `%s`: give its value with PARAMS", arguments.Shown(name))
	}
	if s.parameterBytes += len(value); s.parameterBytes > MaxParameterBytes {
		s.failf("the query uses more than %d MiB of parameters: divide it into several", MaxParameterBytes>>20)
		return nil
	}
	return value
}

// value consumes a parameter or a literal within brackets or braces.
func (s *scanner) value() []byte {
	if s.sees("$") {
		return s.parameter()
	}
	return text.AppendUnescaped(nil, s.until(spaces+",;|)]}"))
}

// number consumes a number, or a parameter that holds one.
func (s *scanner) number() float64 {
	sign := 1.0
	if s.sees("-$") {
		sign = -1
	}
	if s.sees("-$") || s.sees("+$") {
		s.at++
	}
	from := s.at
	value := s.value()
	n, ok := arguments.ParseNumber(value)
	if !ok && s.err == nil {
		s.at = from
		s.syntaxError("'" + arguments.Shown(value) + "' is not a number")
	}
	return sign * n
}
