package aggregate

import (
	"errors"
	"fmt"
	"strings"
)

// Config tells a Parser about the index and the request. Every field is optional.
type Config struct {
	// IsField reports whether the schema has an attribute. Steps can use attributes without LOAD.
	IsField func(name string) bool
	// UsesSortValue reports whether steps see the sort value of an attribute that no LOAD has named, and that may follow a LOAD *.
	UsesSortValue func(name string, afterLoadAll bool) bool
	// HasSeveralValues reports whether GROUPBY and its reducers take each value of an input, instead of the one that other steps see.
	HasSeveralValues func(name string) bool
	// Computed lists the properties that the query yields for each document, such as __score. Parser.Finish takes more.
	Computed []string
	// Parameter returns the value of a $name in an expression. Only Parser.Finish calls it, so PARAMS may follow the steps.
	Parameter func(name string) (value []byte, ok bool)
}

// Parser collects the steps of a pipeline.
type Parser struct {
	config     Config
	clauses    []clause
	properties int // how many the clauses name
}

// clause is a step whose names are not resolved yet. It adds itself to a plan.
type clause func(*planner) error

// NewParser returns a parser without steps.
func NewParser(c Config) *Parser { return &Parser{config: c} }

// Step parses the step at the start of args, and returns the number of its arguments, including the keyword.
// It returns 0 if args do not start with a step. It does not keep args.
func (p *Parser) Step(args [][]byte) (consumed int, err error) {
	a := arguments{rest: args}
	var c clause
	switch {
	case a.accept("LOAD"):
		c = p.load(&a)
	case a.accept("APPLY"):
		c = parseApply(&a)
	case a.accept("FILTER"):
		source := a.next("an expression")
		c = func(b *planner) error { return b.filter(source) }
	case a.accept("GROUPBY"):
		c = p.groupBy(&a)
	case a.accept("SORTBY"):
		c = p.sortBy(&a)
	case a.accept("LIMIT"):
		w := window{offset: a.count("the offset"), count: a.count("the number of rows")}
		c = func(b *planner) error { b.limit(w); return nil }
	case a.accept("REDUCE"):
		return 0, errors.New("REDUCE must follow GROUPBY or another REDUCE")
	default:
		return 0, nil
	}
	if a.err != nil {
		return 0, fmt.Errorf("bad arguments for %s: %w", strings.ToUpper(string(args[0])), a.err)
	}
	if len(p.clauses) == MaxSteps {
		return 0, fmt.Errorf("an aggregation may have at most %d steps", MaxSteps)
	}
	p.clauses = append(p.clauses, c)
	return len(args) - len(a.rest), nil
}

// Finish parses the expressions, resolves all names and returns the plan. computed adds to Config.Computed.
func (p *Parser) Finish(computed []string) (*Plan, error) {
	b := newPlanner(p.config, computed)
	for _, c := range p.clauses {
		if err := c(b); err != nil {
			return nil, err
		}
	}
	return b.finish()
}

// countProperty enforces MaxProperties while the arguments are read.
func (p *Parser) countProperty(a *arguments) {
	if p.properties++; p.properties > MaxProperties {
		a.fail(errProperties)
	}
}

// LOAD * | LOAD count name [AS alias] ...
func (p *Parser) load(a *arguments) clause {
	if a.accept("*") {
		return func(b *planner) error { return b.load(nil, true) }
	}
	var fields []loadedField
	a.list(func() {
		p.countProperty(a)
		name := a.property()
		fields = append(fields, loadedField{source: name, alias: a.alias(name)})
	})
	return func(b *planner) error { return b.load(fields, false) }
}

// APPLY expression [AS alias]
func parseApply(a *arguments) clause {
	source := a.next("an expression")
	alias := a.alias(source)
	return func(b *planner) error { return b.apply(source, alias) }
}

// GROUPBY count property ... [REDUCE ...] ...
func (p *Parser) groupBy(a *arguments) clause {
	var keys []string
	a.list(func() {
		p.countProperty(a)
		keys = append(keys, a.property())
	})
	var reducers []reduceClause
	for a.accept("REDUCE") {
		p.countProperty(a)
		reducers = append(reducers, parseReduce(a))
	}
	return func(b *planner) error { return b.groupBy(keys, reducers) }
}

// REDUCE function count [property [BY property [ASC | DESC]]] [AS alias]
func parseReduce(a *arguments) reduceClause {
	function, err := findReducer(a.next("a reducer"))
	if err != nil {
		a.fail(err)
		return reduceClause{}
	}
	r := reduceClause{function: function}
	words := a.list(func() {
		switch {
		case function.takesProperty && len(r.property) == 0:
			r.property = []string{a.property()}
		case function.takesOrder && len(r.by) == 0 && a.accept("BY"):
			r.by = []sortClause{a.sortClause()}
		default:
			a.fail(function.usage())
		}
	})
	if function.takesProperty && len(r.property) == 0 {
		a.fail(function.usage())
	}
	if a.err == nil {
		r.alias = a.alias(generatedAlias(function.name, words))
	}
	return r
}

// generatedAlias returns the name that Redis gives to a reducer without AS.
func generatedAlias(function string, args [][]byte) string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = strings.TrimPrefix(string(arg), "@")
	}
	return "__generated_alias" + strings.ToLower(function+strings.Join(words, ","))
}

// SORTBY count property [ASC | DESC] ... [MAX rows]
func (p *Parser) sortBy(a *arguments) clause {
	var keys []sortClause
	a.list(func() {
		p.countProperty(a)
		keys = append(keys, a.sortClause())
	})
	most := 0
	if a.accept("MAX") {
		most = a.count("the number of rows after MAX")
	}
	return func(b *planner) error { return b.sortBy(keys, most) }
}
