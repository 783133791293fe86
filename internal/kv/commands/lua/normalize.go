package lua

import "strings"

// gotoAlias is the name under which the parser sees an identifier goto, which is a keyword to it but not in Lua 5.1.
// It is empty if the text has no such identifier.
type gotoAlias string

func (a gotoAlias) restore(text string) string {
	if a == "" {
		return text
	}
	return strings.ReplaceAll(text, string(a), "goto")
}

// normalize rewrites what Lua 5.1 accepts and gopher-lua's parser does not: goto as a name, form feeds and vertical tabs
// as white space, and line comments that begin with "--[=". Line numbers stay the same.
func normalize(text string) (string, gotoAlias) {
	var out strings.Builder
	var alias gotoAlias
	previous := "" // the last token
	for rest := text; rest != ""; {
		n := tokenLength(rest)
		token := rest[:n]
		rest = rest[n:]
		switch {
		case token == "\f" || token == "\v":
			token = " "
		case strings.HasPrefix(token, "--[=") && longBracket(token[2:]) == 0:
			token = "--"
		case token == "goto" && !isGotoStatement(previous, rest):
			if alias == "" {
				alias = gotoAlias("goto_" + digest(text)) // no text contains its own digest
			}
			token = string(alias)
		}
		out.WriteString(token)
		if !isBlank(token) {
			previous = token
		}
	}
	return out.String(), alias
}

// isGotoStatement reports whether goto is followed by a label's name where a statement can begin.
func isGotoStatement(previous, rest string) bool {
	switch previous {
	case "local", "function", "for", "in", "return", "until", "if", "elseif", "while", "and", "or", "not":
		return false
	}
	if len(previous) == 1 && strings.Contains("=,.+-*/%^#<>([{", previous) {
		return false
	}
	for rest != "" {
		n := tokenLength(rest)
		if token := rest[:n]; !isBlank(token) {
			return isNameByte(token[0]) && !isDigit(token[0])
		}
		rest = rest[n:]
	}
	return false
}

func isBlank(token string) bool { return isSpace(token[0]) || strings.HasPrefix(token, "--") }

func isNameByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' }

// tokenLength returns the length of the word, number, string or comment at the start of a text, and 1 for anything else.
func tokenLength(s string) int {
	n := 1
	switch c := s[0]; {
	case strings.HasPrefix(s, "..."):
		return 3
	case isNameByte(c):
		for n < len(s) && (isNameByte(s[n]) || isDigit(c) && s[n] == '.') {
			n++
		}
	case c == '"' || c == '\'':
		for ; n < len(s) && s[n] != c; n++ {
			if s[n] == '\\' {
				n++
			}
		}
		return min(n+1, len(s))
	case strings.HasPrefix(s, "--"):
		if long := longBracket(s[2:]); long > 0 {
			return 2 + long
		}
		if n = strings.IndexAny(s, "\r\n"); n < 0 {
			return len(s)
		}
	case c == '[':
		return max(longBracket(s), 1)
	}
	return n
}

// longBracket returns the length of the [[...]] or [=[...]=] at the start of a text, or 0.
func longBracket(s string) int {
	if !strings.HasPrefix(s, "[") {
		return 0
	}
	body := strings.TrimLeft(s[1:], "=")
	if !strings.HasPrefix(body, "[") {
		return 0
	}
	closing := "]" + s[1:len(s)-len(body)] + "]"
	_, after, _ := strings.Cut(body, closing)
	return len(s) - len(after)
}
