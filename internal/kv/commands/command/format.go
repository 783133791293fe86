package command

import (
	"cmp"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// NeededFormat returns the lowest batch format, at least 1, that may contain the command with these arguments. For a
// read, it determines which versions can serve it. The arity must have been checked.
func (s *Spec) NeededFormat(args [][]byte) int { return s.LoggedFormat(args, formats.Latest) }

// LoggedFormat is NeededFormat for a leader whose cluster map allows the given format. An older node forwards options that it does not
// know. They must not raise the format of their batch, which that node could then not read. In the allowed format, every replica treats
// them as the older version does; see Context.Allows.
func (s *Spec) LoggedFormat(args [][]byte, allowed int) int {
	needed := max(s.Format, formats.Base)
	if s.OptionFormat != nil {
		option := s.OptionFormat(args)
		if option >= formats.CheckedOptions && !s.NodeChoosesOptions {
			option = min(option, allowed)
		}
		needed = max(needed, option)
	}
	if s.Program != nil && needed < formats.Latest {
		s.forEachCommand(args, func(s *Spec, args [][]byte) { needed = max(needed, s.LoggedFormat(args, allowed)) })
	}
	return needed
}

// Allows reports whether the running command may use an option that a batch format introduced. The log also contains calls that
// an older version rejected for that option, and they must fail in the same way when they are replayed. A nil context allows
// everything.
func (c *Context) Allows(format int) bool { return c == nil || c.Format == 0 || c.Format >= format }

// batchFormat returns the format whose rules apply to the context's commands.
func (c *Context) batchFormat() int { return cmp.Or(c.Format, formats.Latest) }
