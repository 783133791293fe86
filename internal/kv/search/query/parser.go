package query

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/text"
)

// The limits of a query.
const (
	MaxDepth   = 256
	MaxClauses = 100_000 // words, tags and other conditions
	// MaxVectors limits the KNN and VECTOR_RANGE clauses, each of which has its own copy of a vector.
	MaxVectors = 64
	// MaxParameterBytes limits the values of parameters, which count each time that they are used.
	MaxParameterBytes = 16 << 20

	maxEdits = 3
)

// Options holds what a command says about its query.
type Options struct {
	// Dialect is 1 or 2.
	Dialect int
	Params  map[string][]byte
	// Verbatim turns off stemming.
	Verbatim, NoStopWords bool
	// Fields, unless it is nil, restricts words to these text fields.
	Fields []*schema.Field
	// Proximity applies to every intersection that has none of its own.
	Proximity *Proximity
	// IsTyped is set for the HTTP and gRPC API. Vectors in Params are then JSON arrays instead of blobs.
	IsTyped bool
}

// parser is a recursive descent parser for this grammar. Its methods return nil for a clause that has only stop words.
//
//	query    =  clauses [ "=>" "[" KNN ... "]" [ attributes ] ]
//	clauses  =  unary+ { "|" unary+ }           in dialect 2
//	         =  ( unary { "|" unary } )+        in dialect 1, where consecutive words also count as one primary
//	unary    =  ( "-" | "~" ) unary  |  primary [ attributes ]
//	primary  =  "(" clauses ")"  |  "@" field ...  |  "*"  |  ismissing(@field)  |  quote word* quote  |  word
type parser struct {
	scanner
	Options
	definition *schema.Definition
	query      Query
	scope      []*schema.Field // of the next word
	isIncluded []bool          // for each field, whether Options.Fields allows it; nil if that is nil

	depth, clauses, vectors int
}

// Parse parses a query on an index. The result aliases neither the text nor the parameters.
func Parse(d *schema.Definition, src []byte, o Options) (*Query, error) {
	p := &parser{scanner: scanner{src: src, params: o.Params}, Options: o, definition: d}
	if o.Fields != nil {
		p.isIncluded = make([]bool, len(d.Fields))
		for _, f := range o.Fields {
			p.isIncluded[f.Number] = true
		}
	}
	p.scope = p.searchable(d.Fields)
	if p.query.Root = p.parseClauses(); p.query.Root == nil {
		p.query.Root = &Or{}
	}
	if p.accept("=>") {
		p.parseNearest()
	}
	if p.skipSpace(); !p.atEnd() {
		p.syntaxError("expected the end of the query")
	}
	if p.err != nil {
		return nil, p.err
	}
	return &p.query, nil
}

// searchable filters fields down to the ones in which words are looked up.
func (p *parser) searchable(fields []*schema.Field) []*schema.Field {
	return slices.DeleteFunc(slices.Clone(fields), func(f *schema.Field) bool {
		return f.Type != schema.Text || f.NoIndex || p.isIncluded != nil && !p.isIncluded[f.Number]
	})
}

func (p *parser) parseClauses() Node {
	if p.Dialect == 1 {
		return p.parseIntersection(func() Node { return p.parseUnion(p.parseUnary) })
	}
	return p.parseUnion(func() Node { return p.parseIntersection(p.parseUnary) })
}

func (p *parser) parseUnion(parseChild func() Node) Node {
	children := appendNode(nil, parseChild())
	for p.accept("|") {
		if !p.seesClause() {
			p.syntaxError("expected a clause after |")
		}
		children = appendNode(children, parseChild())
	}
	return combine(children, &Or{Children: children})
}

func (p *parser) parseIntersection(parseChild func() Node) Node {
	var children []Node
	for p.seesClause() {
		children = appendNode(children, parseChild())
	}
	return combine(children, &And{Children: children, Proximity: p.Proximity})
}

func appendNode(nodes []Node, n Node) []Node {
	if n == nil {
		return nodes
	}
	return append(nodes, n)
}

// combine returns parent, unless it has fewer than two children.
func combine(children []Node, parent Node) Node {
	switch len(children) {
	case 0:
		return nil
	case 1:
		return children[0]
	}
	return parent
}

// seesClause skips the punctuation that has no meaning, and reports whether a clause is next.
func (p *parser) seesClause() bool {
	for ; !p.atEnd(); p.at++ {
		switch c := p.peek(0); {
		case c == '-' && isDigit(p.peek(1)): // as in covid-19, which is stored as two words
		case strings.IndexByte(")|", c) >= 0, c == '=' && p.peek(1) == '>':
			return false
		case !text.IsSeparator(c), strings.IndexByte(`(-~@*%"{}[]`, c) >= 0, p.seesParameter(), p.seesSingleQuotes():
			return true
		}
	}
	return false
}

// seesParameter reports whether a $name is next. In a query without parameters, a $ is punctuation in dialect 1, and before a digit.
func (p *parser) seesParameter() bool {
	return p.peek(0) == '$' && !text.IsSeparator(p.peek(1)) && (len(p.params) > 0 || p.Dialect != 1 && !isDigit(p.peek(1)))
}

// seesSingleQuotes tells a phrase in single quotes, which dialect 2 allows, from an apostrophe.
func (p *parser) seesSingleQuotes() bool {
	if p.Dialect == 1 || p.peek(0) != '\'' || p.at > 0 && !text.IsSeparator(p.src[p.at-1]) {
		return false
	}
	ahead := p.scanner
	ahead.at++
	ahead.until("'")
	return !ahead.atEnd() && text.IsSeparator(ahead.peek(1))
}

func (p *parser) parseUnary() Node {
	if p.depth++; p.depth > MaxDepth {
		p.failf("the query is nested more than %d levels deep: remove some parentheses", MaxDepth)
	}
	defer func() { p.depth-- }()
	switch {
	case !p.seesClause():
		p.syntaxError("expected a clause")
	case p.accept("-"):
		if child := p.parseUnary(); child != nil {
			return &Not{Child: child}
		}
	case p.accept("~"):
		if child := p.parseUnary(); child != nil {
			return &Optional{Child: child}
		}
	default:
		n := p.parsePrimary()
		if p.acceptAttributes() {
			return p.parseAttributes(n)
		}
		return n
	}
	return nil
}

// countClause enforces MaxClauses.
func (p *parser) countClause() {
	if p.clauses++; p.clauses > MaxClauses {
		p.failf("the query has more than %d words, tags and conditions: divide it into several", MaxClauses)
	}
}

func (p *parser) parsePrimary() Node {
	p.countClause()
	switch {
	case p.accept("("):
		n := p.parseClauses()
		p.expect(")")
		return n
	case p.sees("@"):
		return p.parseFieldClause()
	case p.accept("ismissing("):
		return p.parseMissing()
	case p.sees(`"`), p.seesSingleQuotes():
		return p.parsePhrase()
	case p.sees("w'"):
		p.failf("w'...' patterns are not supported: put * at the start or the end of a word")
		return nil
	case !p.seesWord() && p.accept("*"):
		return &And{}
	case !p.seesWord():
		p.syntaxError("tags and ranges must follow a field, as in @color:{red} and @price:[1 10]")
		return nil
	}
	words := appendNode(nil, p.parseWord())
	for p.Dialect == 1 && p.seesClause() && p.seesWord() && !p.sees("ismissing(") {
		p.countClause()
		words = appendNode(words, p.parseWord())
	}
	return combine(words, &And{Children: words, Proximity: p.Proximity})
}

func (p *parser) seesWord() bool {
	c := p.peek(0)
	return !text.IsSeparator(c) || c == '%' || p.seesParameter() || c == '*' && (!text.IsSeparator(p.peek(1)) || p.peek(1) == '$')
}

// parseWord parses word, word*, *word, *word* and %word%.
func (p *parser) parseWord() Node {
	w := &Word{}
	for p.acceptAdjacent('%') {
		w.Edits++
	}
	var parameter []byte
	if w.AnyStart = w.Edits == 0 && p.acceptAdjacent('*'); p.seesParameter() {
		parameter = p.parameter()
		w.Text = text.AppendUnescaped(nil, parameter)
	} else if w.Text = p.word(); len(w.Text) == 0 {
		p.syntaxError("expected a word")
	}
	w.Text, w.AnyEnd = text.AppendLower(nil, w.Text), w.Edits == 0 && p.acceptAdjacent('*')
	for range w.Edits {
		if !p.acceptAdjacent('%') || w.Edits > maxEdits {
			p.syntaxError("a fuzzy word has one to three % on each side")
		}
	}
	if text.WordEnd(parameter) < len(parameter) { // as a whole, it matches only a text with escapes
		parts := p.wordsOf(parameter, w)
		alternatives := appendNode(appendNode(nil, p.completeWord(w)), parts)
		return combine(alternatives, &Or{Children: alternatives})
	}
	return p.completeWord(w)
}

// wordsOf returns the condition that all words of a parameter match, with the wildcards or the edits of whole.
func (p *parser) wordsOf(parameter []byte, whole *Word) Node {
	var words []*Word
	for word := range text.Words(parameter) {
		if p.countClause(); p.err != nil {
			return nil
		}
		words = append(words, &Word{Pattern: Pattern{Text: slices.Clone(word)}, Edits: whole.Edits})
	}
	var children []Node
	for i, w := range words {
		w.AnyStart, w.AnyEnd = whole.AnyStart && i == 0, whole.AnyEnd && i == len(words)-1
		children = appendNode(children, p.completeWord(w))
	}
	return combine(children, &And{Children: children, Proximity: p.Proximity})
}

// completeWord applies the stop words and stemming.
func (p *parser) completeWord(w *Word) Node {
	if w.Edits > 0 || w.AnyStart || w.AnyEnd {
		return p.addWord(w)
	}
	if len(w.Text) == 0 { // from a parameter
		return p.emptyText()
	}
	if p.isStopWord(w.Text) {
		return nil
	}
	if !p.Verbatim {
		w.Stem = text.Stem(string(w.Text))
	}
	return p.addWord(w)
}

func (p *parser) isStopWord(word []byte) bool {
	return !p.NoStopWords && p.definition.StopWords[string(word)]
}

func (p *parser) addWord(w *Word) Node {
	w.Fields, w.Number = p.scope, len(p.query.Words)
	p.query.Words = append(p.query.Words, w)
	return w
}

// parsePhrase parses words in quotes.
func (p *parser) parsePhrase() Node {
	quote := string(p.peek(0))
	p.at++
	phrase := p.until(quote)
	if p.expect(quote); len(phrase) == 0 {
		return p.emptyText()
	}
	var words []Node
	for word := range text.Words(phrase) {
		if p.countClause(); p.err != nil {
			break
		}
		if !p.isStopWord(word) {
			words = append(words, p.addWord(&Word{Pattern: Pattern{Text: slices.Clone(word)}}))
		}
	}
	return combine(words, &And{Children: words, Proximity: &Proximity{InOrder: true}})
}

// emptyText returns the condition that a field in the scope has the empty string.
func (p *parser) emptyText() Node {
	var fields []Node
	for _, f := range p.scope {
		if f.IndexEmpty || len(p.scope) == 1 {
			p.countClause()
			fields = append(fields, p.emptyValue(f))
		}
	}
	return &Or{Children: fields}
}

func (p *parser) emptyValue(f *schema.Field) Node {
	if !f.IndexEmpty {
		p.failf("Use `INDEXEMPTY` in field creation in order to index and query for empty strings")
	}
	return &Empty{Field: f}
}
