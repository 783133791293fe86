package command

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A script in a single-partition database rarely leaves it, so its transaction goes to that partition unless the script's text shows
// that it does. If the text is inconclusive, or there is no other partition, the transaction is tentative: the partition rolls it back as a
// whole if a script needs another one, and the client's node then runs it in a workspace, as it does for a script by itself.

// tentativeSpecs holds the tentative variant of each command that executes a Transaction in one partition.
var tentativeSpecs = map[*Spec]*Spec{
	execGrowing: tentativeSpec(execGrowing), execWriting: tentativeSpec(execWriting), execReading: tentativeSpec(execReading),
}

func tentativeSpec(of *Spec) *Spec {
	s := execSpec(of.Name+".try", of.Flags)
	s.Format, s.MayAccessUndeclared = formats.TentativeTransactions, true
	s.Run = func(c *Context, args [][]byte, r *Reply) { runTentatively(c, s.IsWrite(), args, r) }
	s.Shorten = s.shortenCommands
	return s
}

// shortenCommands implements Spec.Shorten for a transaction. If one command may remove data, it shortens none.
func (s *Spec) shortenCommands(st *store.Store, args [][]byte) (short [][]byte, invalidates bool) {
	short = s.rewriteCommands(args, func(nested *Spec, args [][]byte) [][]byte {
		if nested.Shorten == nil {
			return args
		}
		args, removes := nested.Shorten(st, args)
		invalidates = invalidates || removes
		return args
	})
	if invalidates || len(short[1]) == len(args[1]) {
		return args, invalidates
	}
	return short, false
}

// IsInconclusive reports whether a call may need other partitions although its arguments do not show that.
func (s *Spec) IsInconclusive(args [][]byte) bool {
	return s.Inconclusive != nil && s.Inconclusive(args)
}

// MarkNonLocal records that a script was rolled back because it needs another partition or the client's server.
func (c *Context) MarkNonLocal() { c.nonLocal = true }

func runTentatively(c *Context, writes bool, args [][]byte, r *Reply) {
	c.nonLocal = false
	before := c.savepoint(writes, r)
	runTransaction(c, args, r)
	if c.nonLocal {
		before.fail(c, r, ErrNonLocalKey)
	} else {
		before.release(c)
	}
}
