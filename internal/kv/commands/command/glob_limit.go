package command

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// ErrPatternTooSlow is the error for a command whose Glob has exceeded its limit.
const ErrPatternTooSlow = "ERR the command would take too long: use a shorter pattern, or one with fewer '*'"

// A Glob may compare baseGlobSteps characters, and globPasses for each byte of the names.
const baseGlobSteps, globPasses = 100_000_000, 32

// These convert the work of a Glob for Context.CountWork.
const stepsPerName, comparisonsPerStep = 2, 16

// Glob matches the names that one command visits, with a limit on the work for all of them. A pattern can otherwise take its length times
// the length of each name.
type Glob struct {
	pattern []byte
	matcher globMatcher
	context *Context
}

// NewGlob returns a Glob with the syntax of GlobMatch. In old log entries, it has no limit.
func (c *Context) NewGlob(pattern []byte) Glob {
	steps := math.MaxInt / 2
	if c.Allows(formats.BoundedWork) {
		steps = baseGlobSteps
	}
	return Glob{pattern, globMatcher{steps: steps, countsStars: true}, c}
}

// Match reports whether a name matches. After the limit, none does.
func (g *Glob) Match(name []byte) bool {
	if g.IsExceeded() {
		return false
	}
	g.matcher.skip = false
	g.matcher.steps += globPasses * len(name)
	before := g.matcher.steps
	matches := g.matcher.match(g.pattern, name, 0)
	g.context.CountWork(stepsPerName + int64(before-g.matcher.steps)/comparisonsPerStep)
	return matches
}

// IsExceeded reports whether the command must fail with ErrPatternTooSlow.
func (g *Glob) IsExceeded() bool { return g.matcher.steps < 0 }
