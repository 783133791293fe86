package document

import (
	"bytes"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// Literal is a JSON value in compact text.
type Literal struct {
	Text []byte
	// Depth is the nesting of its arrays and objects, which is 0 for any other value.
	Depth int
}

// Value returns the literal as the root of a document.
func (l Literal) Value() Value { return Small(l.Text).Root() }

// ValueWith is like Value, and adds all work on the value to w.
func (l Literal) ValueWith(w *Work) Value {
	v := l.Value()
	v.text.work = w
	return v
}

// Parse validates JSON (RFC 8259) and makes it compact. Of members with the same name, the first keeps its place and gets the value of
// the last. The result aliases src if that is already compact. Otherwise it uses buf, which must be empty, as far as that has room.
func Parse(src, buf []byte) (Literal, error) { return (*Work)(nil).Parse(src, buf) }

// Parse is like the function Parse, and accounts for the removal of repeated names, which reads nested values again at every level.
func (w *Work) Parse(src, buf []byte) (Literal, error) {
	p := parser{src: src, out: buf}
	if bytes.HasPrefix(src, []byte(byteOrderMark)) {
		p.copied = len(byteOrderMark)
	}
	if i := p.value(p.copied, 0); i != failed {
		if i = p.space(i); i < len(src) {
			p.fail(i, "unexpected text after the value")
		}
	}
	if p.err != nil {
		return Literal{}, p.err
	}
	l := Literal{Text: src[p.copied:], Depth: p.depth}
	if len(p.out) > 0 {
		l.Text = append(p.out, l.Text...)
	}
	if p.mayHaveDuplicates {
		l.Text, l.Depth = appendWithoutDuplicates(make([]byte, 0, len(l.Text)), l.ValueWith(w))
		if err := w.Err(); err != nil {
			return Literal{}, err
		}
	}
	if len(l.Text) > MaxBytes {
		return Literal{}, ErrTooLarge
	}
	return l, nil
}

const byteOrderMark = "\ufeff"

// parser validates src, and copies only as much as it has to: the compact text so far is out, followed by src from copied on. Its
// methods take the offset of a token, and return the offset after it or failed.
type parser struct {
	src, out          []byte
	copied            int
	depth             int
	mayHaveDuplicates bool
	err               error
}

const failed = -1

func (p *parser) fail(i int, problem string) int {
	p.err = &SyntaxError{Input: "JSON", Offset: i, Problem: problem}
	return failed
}

// at returns the byte at i, or 0 at the end.
func (p *parser) at(i int) byte {
	if i < len(p.src) {
		return p.src[i]
	}
	return 0
}

// omit leaves src[from:to] out of the compact text.
func (p *parser) omit(from, to int) {
	if cap(p.out) == 0 {
		p.out = make([]byte, 0, len(p.src))
	}
	p.out, p.copied = append(p.out, p.src[p.copied:from]...), to
}

// space skips whitespace. Callers use it only when they find something that they do not expect, which keeps calls out of compact text.
func (p *parser) space(from int) int {
	i := from
	for isSpace(p.at(i)) {
		i++
	}
	if i > from {
		p.omit(from, i)
	}
	return i
}

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }
func isDigit(c byte) bool { return c-'0' < 10 }

// value also skips the whitespace before the value.
func (p *parser) value(i, depth int) int {
	switch c := p.at(i); {
	case c == '"':
		if end := asciiStringEnd(p.src, i); end != 0 {
			return end
		}
		return p.string(i)
	case isDigit(c) || c == '-':
		return p.number(i)
	case isSpace(c):
		return p.value(p.space(i), depth)
	case !isOpener(c):
		return p.keyword(i, c)
	case depth == MaxDepth:
		p.err = ErrTooDeep
		return failed
	default:
		if p.depth, i = max(p.depth, depth+1), i+1; isSpace(p.at(i)) {
			i = p.space(i)
		}
		if p.at(i) == closerOf(c) {
			return i + 1
		}
		if c == '{' {
			return p.members(i, depth+1)
		}
		return p.elements(i, depth+1)
	}
}

func (p *parser) keyword(i int, first byte) int {
	word := "null"
	switch first {
	case 't':
		word = "true"
	case 'f':
		word = "false"
	}
	if end := i + len(word); end <= len(p.src) && string(p.src[i:end]) == word {
		return end
	}
	return p.fail(i, "expected a value; a string needs double quotes")
}

func (p *parser) elements(i, depth int) int {
	for ; ; i++ {
		if i = p.value(i, depth); i == failed {
			return failed
		}
		if p.at(i) == ',' {
			continue
		}
		switch i = p.space(i); p.at(i) {
		case ',':
		case ']':
			return i + 1
		default:
			return p.fail(i, "expected ',' or ']'")
		}
	}
}

func (p *parser) members(i, depth int) int {
	hashes := make([]uint64, 0, fewNames)
	for ; ; i++ {
		var hash uint64
		if i, hash = p.label(i); i == failed {
			return failed
		}
		if i = p.value(i, depth); i == failed {
			return failed
		}
		if len(hashes) == cap(hashes) {
			hashes = append(make([]uint64, 0, 2*len(hashes)), hashes...) // append would grow by only a quarter
		}
		hashes = append(hashes, hash)
		if p.at(i) == ',' {
			continue
		}
		switch i = p.space(i); p.at(i) {
		case ',':
		case '}':
			p.mayHaveDuplicates = p.mayHaveDuplicates || hasDuplicates(hashes)
			return i + 1
		default:
			return p.fail(i, "expected ',' or '}'")
		}
	}
}

// label parses the name of a member and the colon, and returns a hash of the name's compact text.
func (p *parser) label(i int) (end int, hash uint64) {
	if p.at(i) != '"' {
		if i = p.space(i); p.at(i) != '"' {
			return p.fail(i, "expected a name in double quotes"), 0
		}
	}
	if i+wordBytes < len(p.src) { // most names end within a word
		w := wordAt(p.src, i+1)
		if n := firstMark(markSpecialOrHigh(w)); n < wordBytes && p.src[i+1+n] == '"' && p.at(i+2+n) == ':' {
			return i + 3 + n, hashShortName(w & (1<<(8*uint(n)) - 1))
		}
	}
	if end = asciiStringEnd(p.src, i); end != 0 {
		hash = hashName(p.src[i:end])
	} else {
		end, hash = p.name(i)
	}
	if end == failed {
		return failed, 0
	}
	if p.at(end) != ':' {
		if end = p.space(end); p.at(end) != ':' {
			return p.fail(end, "expected ':'"), 0
		}
	}
	return end + 1, hash
}

func (p *parser) name(i int) (end int, hash uint64) {
	start := len(p.out) + i - p.copied
	switch end = p.string(i); {
	case end == failed:
		return failed, 0
	case p.copied <= i:
		return end, hashName(p.src[i:end])
	}
	p.omit(end, end) // an escape was rewritten, so a part of the name is in out already
	return end, hashName(p.out[start:])
}

func hashName(quoted []byte) uint64 {
	name := quoted[1 : len(quoted)-1]
	if len(name) >= wordBytes {
		return wyhash.Sum64(name, 0)
	}
	var padded [wordBytes]byte
	copy(padded[:], name)
	return hashShortName(wordAt(padded[:], 0))
}

// hashShortName is hashName for a name in a word that is padded with zeros.
func hashShortName(w uint64) uint64 { return w * wyhash.K1 }

func (p *parser) string(start int) int {
	for i := start + 1; i != failed; i = p.escape(i) {
		end := skipPlain(p.src, i)
		if !utf8.Valid(p.src[i:end]) {
			return p.fail(start, "the string is not UTF-8")
		}
		switch i = end; {
		case i == len(p.src):
			return p.fail(start, "the string has no closing quote")
		case p.src[i] == '"':
			return i + 1
		case p.src[i] < ' ':
			return p.fail(i, `a control character in a string must be escaped, as in \n`)
		}
	}
	return failed
}

func (p *parser) escape(i int) int {
	r, size := decodeEscape(p.src[i:])
	switch {
	case size == 0:
		return p.fail(i, "malformed escape sequence, or half of a surrogate pair")
	case size == 2 && r != '/':
		return i + size
	}
	if p.omit(i, i+size); r < utf8.RuneSelf {
		p.out = appendEscaped(p.out, byte(r))
	} else {
		p.out = utf8.AppendRune(p.out, r)
	}
	return i + size
}

func (p *parser) number(start int) int {
	i := start
	if p.at(i) == '-' {
		i++
	}
	if p.at(i) == '0' {
		i++
	} else {
		i = p.digits(i)
	}
	if i != failed && p.at(i) == '.' {
		i = p.digits(i + 1)
	}
	if i == failed {
		return failed
	}
	// The largest float64 has 309 digits, so only a long number or a long exponent can be out of range.
	mayOverflow := i-start > 200
	if p.at(i)|0x20 == 'e' {
		if i++; p.at(i) == '+' || p.at(i) == '-' {
			i++
		}
		exponent := i
		if i = p.digits(i); i == failed {
			return failed
		}
		mayOverflow = mayOverflow || i-exponent > 2
	}
	if mayOverflow {
		if _, err := strconv.ParseFloat(string(p.src[start:i]), 64); err != nil {
			return p.fail(start, "the number is out of range for a 64-bit float")
		}
	}
	return i
}

func (p *parser) digits(start int) int {
	i, src := start, p.src
	for i < len(src) && isDigit(src[i]) {
		i++
	}
	if i == start {
		return p.fail(i, "expected a digit")
	}
	return i
}

// fewNames is the number of names up to which comparing all pairs is faster than sorting.
const fewNames = 32

// hasDuplicates may reorder hashes.
func hasDuplicates(hashes []uint64) bool {
	if len(hashes) > fewNames {
		slices.Sort(hashes)
		return len(slices.Compact(hashes)) < len(hashes)
	}
	var seen uint64 // spares most of the comparisons
	for i, hash := range hashes {
		bit := uint64(1) << (hash >> 58)
		if seen&bit != 0 && slices.Contains(hashes[:i], hash) {
			return true
		}
		seen |= bit
	}
	return false
}

// appendWithoutDuplicates appends a value whose objects may repeat names, and returns the depth of the result.
func appendWithoutDuplicates(dst []byte, v Value) (_ []byte, depth int) {
	if !v.isContainer() {
		return v.AppendTo(dst), 0
	}
	var members memberIndex
	if v.Type() == Object {
		members = indexMembers(v)
	}
	dst = append(dst, v.firstByte())
	for e := range v.Entries() {
		if v.text.work.Err() != nil {
			break
		}
		if members.slots != nil {
			last, isFirst := members.take(e.label())
			if !isFirst {
				continue
			}
			e = last
		}
		var below int
		dst, below = appendWithoutDuplicates(append(appendSeparator(dst), e.label()...), e)
		depth = max(depth, below)
	}
	return append(dst, closerOf(v.firstByte())), depth + 1
}
