package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
)

// GrowthLimit bounds the data that the scripts of one log entry may add, because a leader cannot know their growth in advance.
// A script that exceeds the limit is rolled back and deferred: it has no effect and no reply, and the leader proposes it again
// with a higher limit. A transaction that contains the script is deferred as a whole.
//
// The same holds for other writes whose growth is unknown (Spec.IsMetered). If one cannot get enough, its whole transaction fails.
//
// The limit follows the request IDs of a batch:
//
//	RINGKV.GROWTH bytes refusal dependents
type GrowthLimit struct {
	// Bytes is what the scripts may add together.
	Bytes int64
	// Refusal is set if Bytes is all that the first script can get. It then fails with this error instead of being deferred.
	Refusal string

	dependents []byte // a bit for each command
}

var growthLimitSpec = &Spec{
	Name: "ringkv.growth", Arity: 4, Format: formats.GrowthLimits, Flags: Write | Internal, Scope: OnePartition,
	Run: func(_ *Context, _ [][]byte, r *Reply) { r.OK() },
}

// AddDependent marks a command that must not overtake an earlier script. It is deferred if any earlier command is.
func (l *GrowthLimit) AddDependent(index int) {
	for len(l.dependents) <= index/8 {
		l.dependents = append(l.dependents, 0)
	}
	l.dependents[index/8] |= 1 << (index % 8)
}

// IsDependent reports whether AddDependent was called for a command.
func (l *GrowthLimit) IsDependent(index int) bool {
	return index/8 < len(l.dependents) && l.dependents[index/8]&(1<<(index%8)) != 0
}

// AppendTo appends the limit to a batch that has no commands yet, apart from its request IDs.
func (l *GrowthLimit) AppendTo(payload []byte) []byte {
	var digits [20]byte
	args := [][]byte{[]byte(growthLimitSpec.Name), strconv.AppendInt(digits[:0], l.Bytes, 10), []byte(l.Refusal), l.dependents}
	return batch.AppendCommand(payload, args)
}

// TakeGrowthLimit consumes and returns the growth limit of a batch, if it has one. It must be called after RequestIDs and
// before Next.
func TakeGrowthLimit(b *batch.Batch) (l GrowthLimit, ok bool) {
	var args [4][]byte
	if !b.NextIf(growthLimitSpec.Name, args[:]) {
		return l, false
	}
	bytes, _ := ParseInt(args[1])
	return GrowthLimit{Bytes: bytes, Refusal: string(args[2]), dependents: args[3]}, true
}

// growthAccount is what remains of a GrowthLimit while its entry is applied.
type growthAccount struct {
	limited bool // the entry has a limit
	left    int64
	refusal string // cleared after the first command with a script
	// enforced is set while a command runs that the limit applies to, and deferred once it has exceeded the limit.
	enforced, deferred bool
	// metered is set while a call runs that IsMetered, and stopped once one of its commands has not fitted.
	metered, stopped bool
	undo             undoEstimate // of that command
}

// LimitGrowth applies a limit to the remaining commands of the batch that Begin started.
func (c *Context) LimitGrowth(l GrowthLimit) {
	c.growth = growthAccount{limited: true, left: l.Bytes, refusal: l.Refusal}
}

// GrowthLeft returns the number of bytes that the running script may add. It returns false if no GrowthLimit applies to it.
func (c *Context) GrowthLeft() (bytes int64, ok bool) { return c.growth.left, c.growth.enforced }

// UseGrowth records what a script has added.
func (c *Context) UseGrowth(bytes int64) {
	if c.growth.enforced {
		c.growth.left = max(0, c.growth.left-bytes)
	}
}

// ExceedGrowth records that the running script needs more than GrowthLeft. The script must be rolled back, and reply with the
// returned error.
func (c *Context) ExceedGrowth() (refusal string) {
	if c.growth.refusal != "" {
		return c.growth.refusal
	}
	c.growth.deferred = true
	return ErrOOM // never sent
}

// StopTransaction makes ExceedGrowth apply to the whole transaction of the running script.
func (c *Context) StopTransaction() { c.growth.stopped = true }

// IsDeferred reports whether the last command passed to Table.Apply was deferred.
func (c *Context) IsDeferred() bool { return c.growth.deferred }

// IsDeferrable reports whether a GrowthLimit applies to a call: it is a script or a write that MayMultiply, or a transaction with one that
// can be rolled back as a whole. Commands without keys may change metadata, which a rollback does not restore.
func (s *Spec) IsDeferrable(args [][]byte) bool { return s.isDeferrable(args, formats.Latest) }

func (s *Spec) isDeferrable(args [][]byte, format int) bool {
	if s.Program == nil {
		return s.WhenFull != nil || s.mayMultiply(args, format)
	}
	if s != execGrowing && s != tentativeSpecs[execGrowing] {
		return false
	}
	limited, reversible := false, true
	s.forEachCommand(args, func(s *Spec, args [][]byte) {
		limited, reversible = limited || s.isDeferrable(args, format), reversible && (s.HasKeys() || !s.IsWrite())
	})
	return limited && reversible
}

// MayMultiply reports whether Spec.Multiplies holds for a call, or for a command of its program.
func (s *Spec) MayMultiply(args [][]byte) bool { return s.mayMultiply(args, formats.Latest) }

func (s *Spec) mayMultiply(args [][]byte, format int) bool {
	if s.Program == nil {
		return s.Multiplies != nil && s.Multiplies(args, format)
	}
	found := false
	s.forEachCommand(args, func(s *Spec, args [][]byte) { found = found || s.mayMultiply(args, format) })
	return found
}

// IsMetered reports whether all commands of a deferrable call count toward the GrowthLimit, and not only its scripts. That is so if the
// leader cannot estimate them: the call MayMultiply, or it may copy what one of its scripts has written.
func (s *Spec) IsMetered(args [][]byte) bool { return s.isMetered(args, formats.Latest) }

func (s *Spec) isMetered(args [][]byte, format int) bool {
	if s.Program == nil {
		return s.mayMultiply(args, format)
	}
	metered, afterScript := false, false
	s.forEachCommand(args, func(s *Spec, args [][]byte) {
		metered = metered || s.mayMultiply(args, format) || (afterScript && s.CopiesData())
		afterScript = afterScript || s.WhenFull != nil && s.NeededFormat(args) >= formats.MeteredCopies
	})
	return metered
}

// chargeGrowth charges a command of a metered call for what it is about to add, and reports whether it may run. That includes commands such
// as COPY, whose estimate depends on the writes before them. A script accounts for its own commands.
func (c *Context) chargeGrowth(spec *Spec, args [][]byte) bool {
	g := &c.growth
	if !g.stopped && !c.InScript {
		bytes := spec.LogicalGrowth(c, args)
		if g.stopped = bytes > g.left; !g.stopped {
			c.UseGrowth(bytes)
		}
	}
	return !g.stopped
}

// executeDeferrable is Execute under the growth limit.
func (c *Context) executeDeferrable(spec *Spec, args [][]byte, r *Reply) {
	g, messages := &c.growth, len(c.Messages)
	left, isTransaction := g.left, spec.Program != nil // a script rolls itself back
	if isTransaction {
		c.Store.Begin()
	}
	lookups, mark := c.Lookups, r.Mark()
	g.enforced, g.stopped = true, false
	g.undo = undoEstimate{revision: c.Store.Revision()}
	g.metered = spec.isMetered(args, c.batchFormat())
	if c.Execute(spec, args, r); g.stopped {
		r.Rewind(mark)
		r.Error(c.ExceedGrowth())
	}
	undone := g.deferred || g.stopped
	if undone {
		c.Lookups = lookups
	}
	g.enforced, g.metered, g.refusal = false, false, ""
	switch {
	case !isTransaction:
	case undone:
		c.Store.Rollback()
		c.Messages, g.left = c.Messages[:messages], left
		if c.Executed != nil {
			c.Executed(spec, args, nil) // the hook sees the restored revision, and drops what it recorded
		}
	default:
		c.Store.Commit()
	}
}
