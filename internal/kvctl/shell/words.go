package shell

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// errQuote is returned for an unterminated quote.
var errQuote = errors.New("unterminated quote")

// passwordHash matches the ACL rule that adds a password by its SHA-256.
var passwordHash = regexp.MustCompile(`^#[[:xdigit:]]{64}`)

// Split splits a line into words at unquoted white space. Double quotes support Go escapes (\n, \x00, \"), so any bytes
// can be written. Single quotes are literal. Outside quotes, a backslash escapes the next character. A word that starts
// with # begins a comment, unless it is a password hash.
func Split(line string) ([]string, error) {
	var words []string
	for {
		line = strings.TrimLeft(line, " \t\r\n")
		if line == "" || line[0] == '#' && !passwordHash.MatchString(line) {
			return words, nil
		}
		word, rest, err := cutWord(line)
		if err != nil {
			return nil, err
		}
		words, line = append(words, word), rest
	}
}

// cutWord returns the first word of a line that does not begin with a blank.
func cutWord(line string) (word, rest string, err error) {
	var b strings.Builder
	for line != "" {
		switch c := line[0]; c {
		case ' ', '\t', '\r', '\n':
			return b.String(), line, nil
		case '\'':
			end := strings.IndexByte(line[1:], '\'')
			if end < 0 {
				return "", "", errQuote
			}
			b.WriteString(line[1 : end+1])
			line = line[end+2:]
		case '"':
			quoted, err := strconv.QuotedPrefix(line)
			if err != nil {
				return "", "", errQuote
			}
			text, err := strconv.Unquote(quoted)
			if err != nil {
				return "", "", err
			}
			b.WriteString(text)
			line = line[len(quoted):]
		case '\\':
			if len(line) == 1 {
				return "", "", errors.New("trailing backslash")
			}
			b.WriteByte(line[1])
			line = line[2:]
		default:
			b.WriteByte(c)
			line = line[1:]
		}
	}
	return b.String(), "", nil
}
