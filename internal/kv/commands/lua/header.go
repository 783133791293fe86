package lua

import (
	"fmt"
	"strings"
)

// redisErrorf is fmt.Errorf for messages that match Redis's and are therefore capitalized.
func redisErrorf(format string, args ...any) error { return fmt.Errorf(format, args...) }

// scriptHeader parses a script's shebang line, such as "#!lua flags=no-writes,allow-oom". It returns the flags and the
// offset of the body, which includes the newline so that line numbers are preserved.
func scriptHeader(text string) (Flags, int, error) {
	if !strings.HasPrefix(text, "#!") {
		return 0, 0, nil
	}
	end := strings.IndexByte(text, '\n')
	if end < 0 {
		return 0, 0, redisErrorf("Invalid script shebang")
	}
	words, ok := splitWords(text[:end])
	if !ok || len(words) == 0 {
		return 0, 0, redisErrorf("Invalid engine in script shebang")
	}
	if words[0] != "#!lua" {
		return 0, 0, redisErrorf("Unexpected engine in script shebang: %s", words[0])
	}
	flags := Declared
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return 0, 0, redisErrorf("Unknown lua shebang option: %s", word)
		}
		if list == "" {
			continue
		}
		for name := range strings.SplitSeq(list, ",") {
			flag, ok := flagNamed(name)
			if !ok {
				return 0, 0, redisErrorf("Unexpected flag in script shebang: %s", name)
			}
			flags |= flag
		}
	}
	return flags, end, nil
}

func isValidName(name string) bool {
	return name != "" && !strings.ContainsFunc(name, func(c rune) bool {
		return c != '_' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z')
	})
}

var errInvalidName = redisErrorf("Library names can only contain letters, numbers, or underscores(_) and must be at least one " +
	"character long")

// libraryHeader parses a library's shebang line, such as "#!lua name=mylib".
func libraryHeader(text string) (name string, end int, err error) {
	if !strings.HasPrefix(text, "#!") {
		return "", 0, redisErrorf("Missing library metadata")
	}
	end = strings.IndexByte(text, '\n')
	if end < 0 {
		return "", 0, redisErrorf("Invalid library metadata")
	}
	words, ok := splitWords(text[:end])
	if !ok || len(words) == 0 {
		return "", 0, redisErrorf("Invalid library metadata")
	}
	named := false
	for _, word := range words[1:] {
		if len(word) < 5 || !strings.EqualFold(word[:5], "name=") {
			return "", 0, redisErrorf("Invalid metadata value given: %s", word)
		}
		if named {
			return "", 0, redisErrorf("Invalid metadata value, name argument was given multiple times")
		}
		name, named = word[5:], true
	}
	switch {
	case !named:
		return "", 0, redisErrorf("Library name was not given")
	case !isValidName(name):
		return "", 0, errInvalidName
	case !strings.EqualFold(words[0], "#!lua"):
		return "", 0, redisErrorf("Engine '%s' not found", words[0][2:])
	}
	return name, end, nil
}

// splitWords splits a line at unquoted white space and removes the quotes. It returns false if a quote is unterminated.
func splitWords(line string) ([]string, bool) {
	var words []string
	var word strings.Builder
	quote, inWord := byte(0), false
	for i := 0; i < len(line); i++ {
		c := line[i]
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteByte(c)
		case c == '"' || c == '\'':
			quote, inWord = c, true
		case isSpace(c):
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			word.WriteByte(c)
			inWord = true
		}
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, quote == 0
}
