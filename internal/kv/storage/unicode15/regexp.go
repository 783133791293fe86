package unicode15

import (
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"
)

// Compile is regexp.Compile with the properties of Unicode 15.0. Only \p, \P and the flag i consult Go's tables, so it compiles a
// pattern in which explicit classes replace them.
func Compile(pattern string) (*regexp.Regexp, error) {
	rewritten, err := rewrite(pattern)
	if err != nil {
		return nil, err
	}
	return regexp.Compile(rewritten)
}

// Check returns the error of Compile. It builds no program, whose size the counts in a pattern can multiply by a thousand.
func Check(pattern string) error {
	rewritten, err := rewrite(pattern)
	if err == nil {
		_, err = syntax.Parse(rewritten, syntax.Perl)
	}
	return err
}

func rewrite(pattern string) (string, error) {
	if !needsTables.MatchString(pattern) {
		return pattern, nil
	}
	if _, err := syntax.Parse(pattern, syntax.Perl); err != nil {
		return "", err
	}
	r := rewriter{rest: pattern}
	for r.rest != "" {
		r.rewriteToken()
	}
	if r.unknown != "" {
		return "", &syntax.Error{Code: syntax.ErrInvalidCharRange, Expr: r.unknown}
	}
	return string(r.out), nil
}

// needsTables finds a property, or the flag i before a character that may not be ASCII. The cases of ASCII letters do not change, and
// rewriting takes five times as long as compiling.
var needsTables = regexp.MustCompile(`(?s)\\[pP]|\(\?[msU]*i.*(?:[^[:ascii:]]|\\[x1-7])`)

// The tokens of https://github.com/google/re2/wiki/Syntax.
var (
	flagsToken     = regexp.MustCompile(`^\(\?([imsU]*)-?([imsU]*)([:)])`)
	groupToken     = regexp.MustCompile(`^\((?:\?P?<\w+>)?`)
	operatorToken  = regexp.MustCompile(`^(?:[|*+?.^$]|\\[AbBz]|\{(?:0|[1-9]\d*)(?:,(?:0|[1-9]\d*)?)?\})`)
	quotedToken    = regexp.MustCompile(`^\\Q(?s:(.*?))(?:\\E|$)`)
	propertyToken  = regexp.MustCompile(`^\\([pP])(?:\{(\^?)([^}]*)\}|(.))`)
	asciiToken     = regexp.MustCompile(`^(?:\\[dDsSwW]|\[:\^?[a-z]+:\])`)
	characterToken = regexp.MustCompile(`^(?s:\\(?:[0-7]{1,3}|x\{\w+\}|x..|.)|.)`)
)

// rewriter translates a pattern that is known to be valid, so it need not detect errors of syntax.
type rewriter struct {
	rest string
	out  []byte
	// folds is the flag i, and outer holds its value outside each open group.
	folds bool
	outer []bool
	// unknown is the name of a property that Go knows, and properties.txt does not.
	unknown string
}

// take consumes a token and returns its submatches, or returns nil if something else is next.
func (r *rewriter) take(token *regexp.Regexp) []string {
	match := token.FindStringSubmatch(r.rest)
	if match != nil {
		r.rest = r.rest[len(match[0]):]
	}
	return match
}

func (r *rewriter) takeText(text string) (ok bool) {
	r.rest, ok = strings.CutPrefix(r.rest, text)
	return ok
}

func (r *rewriter) rewriteToken() {
	switch {
	case flagsToken.MatchString(r.rest):
		r.rewriteFlags()
	case groupToken.MatchString(r.rest):
		r.outer = append(r.outer, r.folds)
		r.out = append(r.out, r.take(groupToken)[0]...)
	case r.takeText(")"):
		r.folds = r.outer[len(r.outer)-1]
		r.outer = r.outer[:len(r.outer)-1]
		r.out = append(r.out, ')')
	case operatorToken.MatchString(r.rest):
		r.out = append(r.out, r.take(operatorToken)[0]...)
	case quotedToken.MatchString(r.rest):
		r.out = append(r.out, `\Q\E`...) // separates the operators around an empty quotation
		for _, c := range r.take(quotedToken)[1] {
			r.out = r.cased(class{{c, c}}).appendPattern(r.out)
		}
	case r.takeText("["):
		r.out = r.takeBracketed().appendPattern(r.out)
	default:
		r.out = r.takeItem(false).appendPattern(r.out)
	}
}

// rewriteFlags tracks the flag i, and keeps it off in the output.
func (r *rewriter) rewriteFlags() {
	match := r.take(flagsToken)
	set, cleared := match[1], match[2]
	end := match[3]
	if end == ":" {
		r.outer = append(r.outer, r.folds)
	}
	r.folds = (r.folds || strings.Contains(set, "i")) && !strings.Contains(cleared, "i")
	r.out = append(r.out, "(?"+set+"-i"+cleared+end...)
}

// takeBracketed consumes the rest of a class such as [^a-z\d]. Its first character may be a closing bracket.
func (r *rewriter) takeBracketed() class {
	isNegated := r.takeText("^")
	c := append(class{}, r.takeItem(true)...)
	for !r.takeText("]") {
		c = append(c, r.takeItem(true)...)
	}
	if isNegated {
		return c.negated()
	}
	return c
}

// takeItem consumes a named class, a character or, between brackets, a range. Callers must not change the result.
func (r *rewriter) takeItem(isBracketed bool) class {
	switch {
	case propertyToken.MatchString(r.rest):
		return r.takeProperty()
	case asciiToken.MatchString(r.rest):
		return r.takeASCIIClass()
	}
	first := r.takeCharacter()
	last := first
	if isBracketed && !strings.HasPrefix(r.rest, "-]") && r.takeText("-") {
		last = r.takeCharacter()
	}
	return r.cased(class{{first, last}})
}

func (r *rewriter) takeProperty() class {
	match := r.take(propertyToken)
	name := looseName(match[3] + match[4])
	c, ok := tables().classes[name]
	if !ok {
		r.unknown = match[0]
	}
	if name != "lc" && name != "casedletter" { // Go does not fold this category, which would add U+0345
		c = r.cased(c)
	}
	if (match[1] == "P") != (match[2] == "^") {
		return c.negated()
	}
	return c
}

// takeASCIIClass consumes a class such as \w, which is the same in every version of Go.
func (r *rewriter) takeASCIIClass() class {
	flags := syntax.Perl
	if r.folds {
		flags |= syntax.FoldCase
	}
	parsed, _ := syntax.Parse("["+r.take(asciiToken)[0]+"]", flags)
	var c class
	for i := 0; i < len(parsed.Rune); i += 2 {
		c = append(c, span{parsed.Rune[i], parsed.Rune[i+1]})
	}
	return c
}

func (r *rewriter) takeCharacter() rune {
	text := r.take(characterToken)[0]
	if text[0] != '\\' {
		c, _ := utf8.DecodeRuneInString(text)
		return c
	}
	parsed, _ := syntax.Parse(text, syntax.Perl)
	return parsed.Rune[0]
}

// cased applies the flag i to a class.
func (r *rewriter) cased(c class) class {
	if r.folds {
		return c.folded()
	}
	return c
}
