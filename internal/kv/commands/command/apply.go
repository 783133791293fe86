package command

import (
	"errors"
	"fmt"
)

// ErrNotApplicable is wrapped by the errors of Apply. It means that the log contains a command unknown to this version.
// The replica must stop, because skipping the command would make it diverge from the others.
var ErrNotApplicable = errors.New("this version cannot execute it")

// Apply runs one command of a batch and appends its reply to r. The caller must hold the store's write lock. If Apply
// returns an error, the command had no effect.
func (t *Table) Apply(c *Context, args [][]byte, r *Reply) error {
	spec := t.Executable(args)
	if spec == nil || !spec.IsWrite() {
		return fmt.Errorf("%.64q with %d arguments is not a write command in this version: %w", args[0], len(args)-1, ErrNotApplicable)
	}
	c.Table, c.hasRead, c.Published, c.growth.deferred = t, false, false, false
	from, stored := len(r.Buf), c.Store.Bytes()
	switch {
	case c.growth.limited && spec.isDeferrable(args, c.batchFormat()):
		c.executeDeferrable(spec, args, r)
	case spec.Name == "sort": // it is a read unless it has STORE, and then its reply is short
		c.ExecuteWithin(spec, args, r)
	default:
		c.Execute(spec, args, r)
	}
	c.limitWriteReply(spec, args, r, from, stored)
	return nil
}

// Execute runs a command. Nested commands must also go through Execute, so that the Executed hook sees each of them.
func (c *Context) Execute(spec *Spec, args [][]byte, r *Reply) {
	if c.growth.metered && !c.chargeGrowth(spec, args) {
		r.Error(ErrOOM) // executeDeferrable replaces the reply
		return
	}
	if spec.IsWrite() {
		c.Store.Tiering.SpillEditedValues()
	}
	from := len(r.Buf)
	c.recordRead(spec, args)
	c.recordUses(spec, args)
	revision, commands := c.Store.Revision(), c.Store.Commands()
	switch {
	case c.countsLookups(spec):
		c.runCounted(spec, args, r)
	case c.Workspace != nil:
		c.Workspace.Run(c, spec, args, r)
	default:
		spec.Run(c, args, r)
	}
	if c.Store.Revision() != revision && c.Store.Commands() == commands && !c.unchanged { // otherwise nested commands were counted
		c.Store.CountCommand()
	}
	if c.isBorrowing && c.Store.Revision() != revision && spec.Program == nil {
		c.noteBorrowed(spec, args)
	}
	c.unchanged = false
	if c.Executed != nil {
		c.Executed(spec, args, r.Buf[min(from, len(r.Buf)):])
	}
}

// Executable returns the command or subcommand named by args, which come from the log or from another node. It returns
// nil if this version cannot execute it.
func (t *Table) Executable(args [][]byte) *Spec {
	spec := t.Lookup(args[0])
	if spec != nil && len(spec.Subcommands) > 0 && len(args) > 1 {
		spec = spec.Subcommand(args[1])
	}
	if spec == nil || !spec.ArityOK(len(args)) || spec.Run == nil || spec.Program != nil && !t.canRun(spec, args) ||
		isDatabaseWrapper(spec) && t.Executable(args[2:]) == nil {
		return nil
	}
	return spec
}

// canRun reports whether this version can execute all commands of a program.
func (t *Table) canRun(program *Spec, args [][]byte) bool {
	commands, ok := program.Program(args)
	if !ok {
		return false
	}
	for args := range commands.All() {
		if len(args) < 2 || len(args[0]) != 1 {
			return false
		}
		spec := t.Executable(args[1:])
		if spec == nil || !program.mayContain(spec) {
			return false
		}
	}
	return true
}

// mayContain reports whether a command may be part of the program s.
func (s *Spec) mayContain(inner *Spec) bool {
	fromClient := inner.Flags&Internal == 0 || isDatabaseWrapper(inner) || inner.ClientArgs != nil
	isNested := inner.Flags&s.Flags&Nestable != 0 && inner.Program == nil
	fits := inner.FitsTransaction() || s.NodeCoordinated || s.Flags&Nestable != 0
	return (fromClient || isNested) && fits && (s.IsWrite() || !inner.IsWrite())
}

// forEachCommand calls f for each command of a program that this version can execute.
func (s *Spec) forEachCommand(args [][]byte, f func(spec *Spec, args [][]byte)) {
	commands, ok := s.Program(args)
	if !ok {
		return
	}
	for args := range commands.All() {
		if len(args) < 2 {
			continue
		}
		spec := s.table.Executable(args[1:])
		if spec != nil {
			f(spec, args[1:])
		}
	}
}

// Run runs the call's command and writes the reply to c.Out without completing the call. The caller must hold the
// store's lock.
func (c *Call) Run(ctx *Context) {
	ctx.Table, ctx.Lookups = c.Spec.table, Lookups{} // a read with a long reply runs twice
	if ctx.countsLookups(c.Spec) {
		ctx.runCounted(c.Spec, c.Args, &c.Out)
	} else {
		c.Spec.Run(ctx, c.Args, &c.Out)
	}
}
