package scripts

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// errOffloaded ends an inline run, whose reply is then discarded. Unlike exceeding a limit, it leaves the machine reusable.
const errOffloaded = "ERR the script starts again"

// limitInline keeps the script of an inline call brief. It returns false if the call has to be offloaded at once.
func limitInline(c *command.Context, env *lua.Env) bool {
	env.Steps = min(env.Steps, c.BeginInlineScript(env.Name))
	call := env.Call
	env.Call = func(args [][]byte, r *command.Reply) (steps int64) {
		if mayBeSlow(c.Table.Lookup(args[0])) {
			c.ShouldOffload(math.MaxInt)
		}
		if !c.ShouldOffload(0) {
			steps = call(args, r)
		}
		if c.ShouldOffload(0) {
			r.Reset()
			r.Error(errOffloaded)
		}
		return steps
	}
	return !c.ShouldOffload(0)
}

// mayBeSlow reports whether a command relies on never running inline.
func mayBeSlow(spec *command.Spec) bool {
	return spec != nil && spec.Scope != command.Connection && !spec.OffloadsItself()
}
