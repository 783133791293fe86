package router

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// Calls that take effect at the same instant are also in order. A transaction takes three rounds for writes and one for reads,
// however many partitions it spans, so it replaces the stages of a pipeline that would take more. If it meets another
// transaction, the calls run in stages after all: they do not need to be atomic, and must not fail because of contention.
const (
	minMergedWriteStages = 4
	minMergedReadStages  = 2 // that need another node
	maxMergedBytes       = 1 << 20
	// maxAvoidingWaiters is the length up to which a pipeline runs in stages for the sake of blocked clients.
	maxAvoidingWaiters = 32
)

// merge starts the first calls as one transaction, and reports whether that was worthwhile.
func (p *pipeline) merge(v *View) bool {
	n, size := p.mergeLength(v)
	if n == 0 {
		return false
	}
	merged, ok := p.newMerged(v, command.Transaction{}, n, size)
	if r := p.router; ok {
		avoidsWaiters := n <= maxAvoidingWaiters && mayPrecedeWaiters(p.calls[:n])
		r.services.Transactions.StartPipeline(merged, r.deadlineOf(merged, r.rt.Clock.Monotonic()), avoidsWaiters)
	}
	return ok
}

// newMerged adds the first n calls, which have the given size, to t, and returns the call that runs it in their place. It returns false if
// the cluster's format does not allow that.
func (p *pipeline) newMerged(v *View, t command.Transaction, n, size int) (merged *command.Call, ok bool) {
	t.Grow(size)
	for _, c := range p.calls[:n] {
		spec, args := c.Spec, c.Args
		if spec.IsLoggedRead() {
			spec, args = spec.Table().Executable(args[1:]), args[1:]
		}
		t.Add(spec, args, c.Out.Proto)
	}
	spec, args := t.Command(nil)
	if spec.NeededFormat(args) > v.Map.Format() { // each call gets its own verdict
		p.unmerged = n
		return nil, false
	}
	first, merged := p.calls[0], command.NewCall(spec, args, 2)
	merged.Client, merged.NoTouch = first.Client, first.NoTouch
	merged.OnStandby = !slices.ContainsFunc(p.calls[:n], func(c *command.Call) bool { return !c.OnStandby })
	merged.ChargeTo(first.Allowance())
	merged.OnComplete = func(merged *command.Call) { p.onMerged(n, merged) }
	return merged, true
}

// mayPrecedeWaiters reports whether a call could notice that the clients which an earlier call wakes are served after the transaction,
// instead of between the two.
func mayPrecedeWaiters(calls []*command.Call) bool {
	push := slices.IndexFunc(calls, func(c *command.Call) bool { return isAwaitable(c.Spec) && c.Spec.Flags&command.DenyOOM != 0 })
	return push >= 0 && slices.ContainsFunc(calls[push+1:], func(c *command.Call) bool {
		return isAwaitable(c.Spec) || c.Spec.Group == "generic" || c.Spec.IsLoggedRead()
	})
}

// isAwaitable reports whether a command is for a type on which clients can block.
func isAwaitable(s *command.Spec) bool {
	return s.Group == "list" || s.Group == "sorted-set" || s.Group == "stream"
}

// mergeLength returns the number of calls to merge, or 0, and their size.
func (p *pipeline) mergeLength(v *View) (n, size int) {
	r, writes := p.router, p.calls[0].Spec.IsWrite()
	if !r.isSequential(p.calls[0]) || (!writes && v.Map.Settings.Reads == cluster.ReadsAny) {
		return 0, 0
	}
	stages, last := 0, uint32(routing.MultiPartition)
	for ; n < len(p.calls) && canMerge(p.calls[n]); n++ {
		c := p.calls[n]
		more := batch.CommandSize(c.Args)
		if size+more > maxMergedBytes {
			break
		}
		size += more
		partition, one := v.Keys.OnePartition(c.Spec, c.Args)
		if !one || partition != last && (writes || v.Leaders.Leader(partition) != r.rt.ID) {
			stages++
		}
		last = partition
	}
	if writes && stages < minMergedWriteStages || stages < minMergedReadStages {
		p.unmerged = n
		return 0, 0
	}
	return n, size
}

// canMerge reports whether a call behaves the same in a transaction. One with an observer needs the revisions of its own execution, and one
// that multiplies its arguments needs a growth limit.
func canMerge(c *command.Call) bool {
	s := c.Spec
	if !s.IsWrite() && s.Scope == command.Key && (s.FirstKey != s.LastKey || len(s.KeySpecs) > 1 || s.FirstKey == 0) {
		return false // it may combine values from several partitions, which needs a workspace
	}
	return s.FitsTransaction() && s.HasKeys() && (s.Flags&command.Internal == 0 || s.IsLoggedRead()) && !s.MayAccessUndeclared &&
		!s.MayBlock(c.Args) && !s.MayMultiply(c.Args) && c.Observer == nil
}

// onMerged distributes the reply to the transaction of the first n calls.
func (p *pipeline) onMerged(n int, merged *command.Call) {
	calls := p.calls[:n]
	replies, ok := command.Elements(merged.Out.Buf)
	switch {
	case command.IsTimeout(merged.Out.Buf):
		p.failed.Store(true)
		replies = slices.Repeat([][]byte{merged.Out.Buf}, n)
	case !ok || len(replies) != n || !merged.Spec.IsWrite() && slices.ContainsFunc(replies, lacksMemory):
		// The transaction had no effect. Its error may concern only some calls, as OOM does, so each gets its own verdict.
		calls[0].Allowance().Restart()
		p.unmerged = n
		p.advance()
		return
	}
	p.calls, calls[0].Out.Denials = p.calls[n:], merged.Out.Denials
	for i, c := range calls {
		c.Out.Take(replies[i])
		c.Finish()
	}
	p.advance()
}

func lacksMemory(reply []byte) bool { return bytes.HasPrefix(reply, []byte("-OOM ")) }
