package router

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A leader executes the calls of one client in the order in which they arrive, but nothing orders different partitions. So a
// client's calls start in stages, each after the previous one has completed:
//
//   - Calls with command.Call.Sequential share a stage only if their keys are all in the same partition. If that would take many
//     stages, the calls run as one transaction instead (pipeline_merge.go).
//   - Other calls share a stage unless a cross-partition transaction has a key in common with another call.
//   - A script that computes key names is a stage by itself, unless it is merged with others (pipeline_scripts.go).

// pipeline holds the calls of one client that wait for earlier stages.
type pipeline struct {
	router *Router
	calls  []*command.Call
	// unmerged is the number of calls at the front that must not be merged again.
	unmerged int

	running atomic.Int32 // calls of the current stage
	failed  atomic.Bool
}

// advance starts the next stage.
func (p *pipeline) advance() {
	r := p.router
	v := r.view.Load()
	if p.failed.Load() {
		for _, c := range p.calls {
			c.Fail(command.ErrAbandoned)
		}
		return
	}
	if len(p.calls) == 0 || p.unmerged <= 0 && (p.mergeScripts(v) || p.merge(v)) {
		return
	}
	stage := p.calls[:r.stageLength(v, p.calls)]
	if p.calls, p.unmerged = p.calls[len(stage):], p.unmerged-len(stage); len(p.calls) > 0 {
		p.running.Store(int32(len(stage)))
		for _, c := range stage {
			c.BeforeFinish(p.onFinish)
		}
	}
	b := localWrites{router: r, view: v, now: r.rt.Clock.Monotonic(), remaining: len(stage)}
	r.startAll(v, &b, stage)
	b.send()
}

func (p *pipeline) onFinish(c *command.Call) {
	if failsLaterCalls(c) {
		p.failed.Store(true)
	}
	if p.running.Add(-1) == 0 {
		p.advance()
	}
}

// failsLaterCalls reports whether the calls that wait for a completed one must fail with command.ErrAbandoned.
func failsLaterCalls(c *command.Call) bool { return c.Sequential && command.IsTimeout(c.Out.Buf) }

// isSequential reports whether a call must take effect after all earlier calls of its client.
func (r *Router) isSequential(c *command.Call) bool {
	return c.Sequential && !r.orderByPartition.Load()
}

// stageLength returns how many of a client's calls can start together.
func (r *Router) stageLength(v *View, calls []*command.Call) int {
	if len(calls) == 1 {
		return 1
	}
	if i := slices.IndexFunc(calls, mayLeavePartition); i >= 0 {
		calls = calls[:max(i, 1)]
	}
	switch {
	case len(calls) == 1 || v.Keys.Partitions == 1:
		return len(calls)
	case !r.isSequential(calls[0]):
		return independentLength(v, calls)
	}
	first, one := v.Keys.OnePartition(calls[0].Spec, calls[0].Args)
	n := 1
	for ; one && n < len(calls); n++ {
		if partition, one := v.Keys.OnePartition(calls[n].Spec, calls[n].Args); !one || partition != first {
			break
		}
	}
	return n
}

// independentLength returns the number of calls before the first write that shares a key with an earlier one, where one of the
// two is a cross-partition transaction. A transaction takes several steps, and may overtake or be overtaken in between.
func independentLength(v *View, calls []*command.Call) int {
	var usedByTxn map[string]bool // the keys of the calls so far; nil until there is a transaction
	for i, c := range calls {
		isTxn := isWriteTxn(v, c)
		if isTxn && usedByTxn == nil {
			usedByTxn = map[string]bool{}
			for _, earlier := range calls[:i] {
				addKeys(usedByTxn, earlier, false)
			}
		}
		if usedByTxn == nil {
			continue
		}
		if c.Spec.AnyKey(c.Args, func(key []byte) bool {
			byTxn, used := usedByTxn[string(key)]
			return byTxn || used && isTxn
		}) {
			return i
		}
		addKeys(usedByTxn, c, isTxn)
	}
	return len(calls)
}

func isWriteTxn(v *View, c *command.Call) bool {
	s := c.Spec
	if c.Cluster || !s.IsWrite() || len(s.KeySpecs) == 1 && s.FirstKey > 0 && s.FirstKey == s.LastKey {
		return false
	}
	_, one := v.Keys.OnePartition(s, c.Args)
	return s.NodeCoordinated || !one
}

func addKeys(keys map[string]bool, c *command.Call, byTxn bool) {
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		keys[string(key)] = byTxn
		return false
	})
}

// rerouted holds the sequential writes of a stage whose partition has split. They no longer share a leader, so they start again one
// at a time, in the order in which they come back. The zero value is ready for use.
type rerouted struct {
	mu       sync.Mutex
	byClient map[*command.Client][]reroutedCall // the first is running
}

type reroutedCall struct {
	call  *command.Call
	start func()
}

// isRunning reports whether the client's other rerouted writes wait for c.
func (r *rerouted) isRunning(c *command.Call) bool { return r.running(c.Client) == c }

// running returns the first of a client's rerouted writes, or nil.
func (r *rerouted) running(client *command.Client) *command.Call {
	r.mu.Lock()
	defer r.mu.Unlock()
	if queue := r.byClient[client]; len(queue) > 0 {
		return queue[0].call
	}
	return nil
}

// add calls start once the client's earlier rerouted writes have completed.
func (r *rerouted) add(c *command.Call, start func()) {
	client := c.Client
	c.BeforeFinish(func(c *command.Call) { r.startNext(client, failsLaterCalls(c)) })
	r.mu.Lock()
	if r.byClient == nil {
		r.byClient = map[*command.Client][]reroutedCall{}
	}
	r.byClient[client] = append(r.byClient[client], reroutedCall{c, start})
	isFirst := len(r.byClient[client]) == 1
	r.mu.Unlock()
	if isFirst {
		start()
	}
}

func (r *rerouted) startNext(client *command.Client, failed bool) {
	r.mu.Lock()
	rest := r.byClient[client][1:]
	if r.byClient[client] = rest; len(rest) == 0 {
		delete(r.byClient, client)
	}
	r.mu.Unlock()
	switch {
	case len(rest) == 0:
	case failed && rest[0].call.Sequential:
		rest[0].call.Fail(command.ErrAbandoned)
	default:
		rest[0].start()
	}
}
