package command

// SplitWords appends the words of a line to args. It is ported from sdssplitargs in Redis's sds.c. Words are separated
// by whitespace. Double quotes support \n \r \t \b \a \xHH and \ before any other character; single quotes support \'.
// It returns false if a quote is unterminated or not followed by whitespace. Unquoted words alias line.
func SplitWords(args [][]byte, line []byte) ([][]byte, bool) {
	for {
		for len(line) > 0 && isSpace(line[0]) {
			line = line[1:]
		}
		if len(line) == 0 || line[0] == 0 {
			return args, true
		}
		end := 0
		for end < len(line) && !endsWord(line[end]) && line[end] != '"' && line[end] != '\'' && line[end] != 0 {
			end++
		}
		if end == len(line) || endsWord(line[end]) {
			args = append(args, line[:end:end])
			line = line[end:]
			continue
		}
		word, rest, ok := quotedWord(line)
		if !ok {
			return args, false
		}
		args = append(args, word)
		line = rest
	}
}

// quotedWord parses a word that contains quotes.
func quotedWord(line []byte) (word, rest []byte, ok bool) {
	word = []byte{}
	for i := 0; ; i++ {
		switch {
		case i == len(line) || line[i] == 0:
			return word, nil, true
		case endsWord(line[i]):
			return word, line[i:], true
		case line[i] == '"':
			if word, i, ok = doubleQuoted(word, line, i+1); !ok {
				return nil, nil, false
			}
			return word, line[i:], true
		case line[i] == '\'':
			if word, i, ok = singleQuoted(word, line, i+1); !ok {
				return nil, nil, false
			}
			return word, line[i:], true
		default:
			word = append(word, line[i])
		}
	}
}

// doubleQuoted reads up to the closing quote, which must end the word, and returns
// the position after it.
func doubleQuoted(word, line []byte, i int) ([]byte, int, bool) {
	for ; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+3 < len(line) && line[i+1] == 'x' && isHexDigit(line[i+2]) && isHexDigit(line[i+3]):
			word = append(word, unhex(line[i+2])<<4|unhex(line[i+3]))
			i += 3
		case c == '\\' && i+1 < len(line):
			i++
			word = append(word, unescape(line[i]))
		case c == '"':
			return word, i + 1, i+1 == len(line) || isSpace(line[i+1])
		case c == 0:
			return word, i, false
		default:
			word = append(word, c)
		}
	}
	return word, i, false
}

func singleQuoted(word, line []byte, i int) ([]byte, int, bool) {
	for ; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && i+1 < len(line) && line[i+1] == '\'':
			i++
			word = append(word, '\'')
		case c == '\'':
			return word, i + 1, i+1 == len(line) || isSpace(line[i+1])
		case c == 0:
			return word, i, false
		default:
			word = append(word, c)
		}
	}
	return word, i, false
}

func unescape(c byte) byte {
	switch c {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return c
}

func isSpace(c byte) bool { return c == ' ' || '\t' <= c && c <= '\r' }

// endsWord is like isSpace, but Redis keeps vertical tabs and form feeds inside an unquoted word.
func endsWord(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

func isHexDigit(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' || 'A' <= c && c <= 'F'
}

func unhex(c byte) byte {
	switch {
	case c >= 'a':
		return c - 'a' + 10
	case c >= 'A':
		return c - 'A' + 10
	}
	return c - '0'
}
