package workspace

import (
	"cmp"
	"errors"
	"runtime"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxGroupLog is the size of the recorded writes at which an execution leaves the remaining calls for the next transaction.
const maxGroupLog = 1 << 20

// The reasons for which an execution stops early, besides a Failure.
var (
	// ErrStale means that a key changed while its parts were being fetched.
	ErrStale = errors.New("a key has changed")
	// ErrNoMemory means that Cluster.Reserve failed.
	ErrNoMemory = errors.New("not enough memory")
	// ErrUnsupported means that the call has a command that does not work on keys alone.
	ErrUnsupported = errors.New("the call cannot run in a workspace")
	// ErrNotExclusive means that the call needs Transaction.Exclusive.
	ErrNotExclusive = errors.New("the call needs locks on all partitions")
	// ErrServerQuery means that the call's Queries must be answered first.
	ErrServerQuery = errors.New("a script has queried the server")
)

// Failure is a result that ends an execution, such as a partition's refusal of a fetch.
type Failure struct{ twophase.Result }

func (f *Failure) Error() string { return string(f.Reply) }

// Call is a client's call, with the state that it keeps across executions.
type Call struct {
	*command.Call
	// Seed seeds its random numbers, so that a script that derives key names from them derives the same ones each time.
	Seed    uint64
	Queries command.ServerQueries

	receivers map[channel]int64 // see countReceivers
}

// Transaction holds the inputs of an execution.
type Transaction struct {
	Router  *routing.Router
	Cluster Cluster
	Cache   *Cache
	// Now is the time at which the calls run, in Unix milliseconds, and Micros the time of their first script.
	Now, Micros int64
	// Format is the batch format in which the partitions will replay the calls' writes, or 0 for the latest.
	Format int
	// Calls run in order, and each sees the writes of the earlier ones.
	Calls []*Call
	// BlockBytes is the size of the blocks in which a larger value is sent to another partition; 0 selects DefaultBlockBytes.
	BlockBytes int
	// Exclusive is set if all partitions were locked before anything in the cache was fetched.
	Exclusive bool
}

// Result is the outcome of an execution.
type Result struct {
	// Outcomes belong to the first calls. If Err is set, it concerns the next call, and only Keys is valid besides.
	Outcomes []Outcome
	Err      error
	// Keys lists the keys that the calls used.
	Keys [][]byte
	// Writes holds the commands for each partition, encoded by twophase.AppendCommand, and Growth the bytes that they add.
	Writes map[uint32][]byte
	Growth map[uint32]int64
	// MayAddData is set if a command with command.DenyOOM has run.
	MayAddData bool
	// StagedTrees is the part of Growth that Transfers add to large collections, whose leaves can be spilled as they arrive.
	StagedTrees map[uint32]int64
	// Transfers must be sent before the writes are committed. Staged has the size of the commands among them, which a partition holds
	// until then.
	Transfers []Sender
	Staged    map[uint32]int64
}

// Bytes returns the size of Writes.
func (r *Result) Bytes() (total int) {
	for _, commands := range r.Writes {
		total += len(commands)
	}
	return total
}

// Sender is data that must be staged in its partition.
type Sender interface {
	// Send stages it, block by block.
	Send(Stager) error
}

// Outcome is what a call returns if its transaction commits.
type Outcome struct {
	Reply    []byte
	Messages []command.Message
	Denials  command.Denials
	Lookups  command.Lookups
	// Reads holds the keys that its scripts read, if the call wants a read set.
	Reads *command.ReadSet
}

// execution is one run of a transaction's calls. It implements command.Workspace.
type execution struct {
	*Transaction
	store    *store.Partial
	context  *command.Context
	used     map[string]struct{}
	keys     [][]byte // those in used, in order
	keyBytes int
	all      allKeys
	// misordered marks the keys whose values still have the order of another partition; see reorder.
	misordered map[string]bool

	strings      []*stringVersion // by the index in their placeholder
	stringGrowth int64            // what patches have added to their lengths

	log         log
	mayAddData  bool
	script      scriptStart
	scriptBytes int64 // see Memory.Script
	// messageBytes is the memory for what scripts have published, which is held until the commit.
	messageBytes int64
	reserved     int64 // the part of the last reservation that is for the store and the running command

	prefetched bool
	missesLeft int
	missed     samples
	probe      *probe // nil in a real execution

	outcomes []Outcome
	err      error
}

// scriptStart is the state of an execution when the current script began.
type scriptStart struct {
	entries, keys int // the lengths of the log and of execution.keys
	flushed       uint16
}

// Execute runs the calls.
//
// Fetching keys one at a time costs a round trip each. So it first probes for undeclared keys, and fetches them all at once. After
// several single fetches it probes again and starts over. The number of fetches between probes grows geometrically, which bounds the
// wasted work if each name depends on the previous key.
func (t *Transaction) Execute() *Result {
	t.BlockBytes = cmp.Or(t.BlockBytes, DefaultBlockBytes)
	var prefetch [][]byte
	for _, c := range t.Calls {
		prefetch = append(prefetch, keysOf(c.Spec, c.Args)...)
	}
	if slices.ContainsFunc(t.Calls, func(c *Call) bool { return c.Spec.RunsUndeclaredScript(c.Args) }) && !t.Exclusive {
		p := &probe{limit: keysPerMiss * max(firstProbeAfter, len(t.Calls)), speculative: true}
		if x := t.run(&execution{probe: p}, prefetch); !x.prefetched {
			return x.result()
		}
		prefetch = p.keys
	}
	missed := samples{}
	for misses := firstProbeAfter; ; misses *= 4 {
		if x := t.run(&execution{missesLeft: misses, missed: missed}, prefetch); !errors.Is(x.err, errManyMisses) {
			return x.result()
		}
		prefetch = t.run(&execution{probe: &probe{limit: keysPerMiss * misses, samples: missed}}, nil).probe.keys
	}
}

// run runs an execution on its own goroutine, so that stop can end it from any depth.
func (t *Transaction) run(x *execution, prefetch [][]byte) *execution {
	x.Transaction, x.used, x.all.patterns, x.misordered = t, map[string]struct{}{}, map[string]bool{}, map[string]bool{}
	x.store = store.NewPartial(x.fetchNodes, x.reserveNode)
	x.store.CopyLazily(x.probe != nil)
	x.context = &command.Context{
		Store: x.store.Store, Now: t.Now, Partitions: 1, Databases: t.Router.Databases, Table: t.Calls[0].Spec.Table(), Workspace: x,
		CountsLookups: true, Micros: t.Micros,
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		x.fetch(distinct(prefetch), shortString)
		x.prefetched = true
		x.runCalls()
	}()
	<-done
	return x
}

// stop ends the execution and does not return. Unlike a panic, it cannot be caught by a script's pcall, and the interrupted Lua
// machine never returns to its pool.
func (x *execution) stop(err error) {
	x.err = err
	runtime.Goexit()
}

func (x *execution) fail(r twophase.Result) { x.stop(&Failure{r}) }

func (x *execution) runCalls() {
	x.Cluster.CopySettings(x.store.Store)
	hasScripts := false
	for _, call := range x.Calls {
		watched, commands, ok := call.Commands()
		if !ok {
			x.fail(twophase.Refusal(command.ErrMalformedTxn))
		}
		if !hasScripts && slices.ContainsFunc(commands, func(c *command.Call) bool { return c.Spec.Group == scriptingGroup }) {
			if err := x.Cluster.CopyScripts(x.store.Store); err != nil {
				x.stop(err)
			}
			hasScripts = true
		}
		if x.hasChanged(watched) {
			null := command.Reply{Proto: call.Out.Proto}
			null.NullArray()
			x.outcomes = append(x.outcomes, Outcome{Reply: null.Buf})
			continue
		}
		if x.outcomes = append(x.outcomes, x.runCall(call, commands)); x.log.bytes >= maxGroupLog || x.log.blockBytes > 0 {
			return
		}
	}
}

func (x *execution) runCall(call *Call, commands []*command.Call) (o Outcome) {
	c := x.context
	c.Begin(&batch.Batch{Now: x.Now, Micros: c.Micros, Proposer: call.Seed, Seq: 1, Format: x.Format})
	c.Messages, c.ServerQueries = nil, nil
	if x.probe == nil {
		c.ServerQueries = &call.Queries
	}
	c.CountReceivers = func(m command.Message) int64 { return x.countReceivers(call, m) }
	if call.ReadSet() != nil {
		o.Reads = new(command.ReadSet)
	}
	c.HasNodeScope = call.NodeScope != nil
	c.CollectReads(o.Reads)
	call.Allowance().Restart()
	call.Allowance().WillCopy()
	c.WorkLimit = command.WorkLimit{}
	if len(commands) > 1 {
		c.WorkLimit = command.NewWorkLimit(len(commands))
	}
	reply := runCommands(c, call.Call, commands)
	if c.WorkLimit.IsExceeded() {
		x.fail(twophase.Refusal(command.ErrTransactionTooLong))
	}
	o.Reply, o.Denials = reply.Buf, reply.Denials
	o.Lookups, c.Lookups = c.Lookups, command.Lookups{}
	o.Messages = c.Messages
	if c.ServerQueries.HasPending() {
		x.stop(ErrServerQuery)
	}
	return o
}

func (x *execution) result() *Result {
	r := &Result{Outcomes: x.outcomes, Err: x.err, Keys: x.keys, Writes: map[uint32][]byte{}, Growth: map[uint32]int64{}}
	if x.err != nil {
		return r
	}
	r.MayAddData = x.mayAddData
	isInline := x.inlineBytes() == x.log.bytes
	for _, e := range x.log.entries {
		if r.Writes[e.partition] == nil {
			r.Writes[e.partition] = twophase.AppendClock(nil, x.Now, 0)
		}
		if isInline {
			r.Writes[e.partition] = append(r.Writes[e.partition], e.commands...)
		}
		if r.Growth[e.partition] += e.growth; e.transfer != nil {
			if r.Transfers = append(r.Transfers, e.transfer); e.transfer.value.Kind != store.String {
				if r.StagedTrees == nil {
					r.StagedTrees = map[uint32]int64{}
				}
				r.StagedTrees[e.partition] += e.growth
			}
		}
	}
	if !isInline {
		r.Staged = map[uint32]int64{}
		x.stageWrites(r)
	}
	return r
}

func distinct(keys [][]byte) [][]byte {
	seen := map[string]bool{}
	return slices.DeleteFunc(keys, func(key []byte) bool {
		repeated := seen[string(key)]
		seen[string(key)] = true
		return repeated
	})
}

// runCommands executes the commands of a call in a temporary store, and returns the call's reply, or nil if they exceed the work limit.
func runCommands(c *command.Context, call *command.Call, commands []*command.Call) *command.Reply {
	var shared command.Call // all commands use one reply, so that the size limit applies to their total
	shared.ChargeTo(call.Allowance())
	out, ends := &shared.Out, make([]int, len(commands))
	for i, each := range commands {
		if pattern, ok := each.Spec.KeyPattern(each.Args); ok {
			c.HasKeysMatching(each.Spec, pattern)
		}
		out.Proto = each.Out.Proto
		if !c.ExecuteCounted(each.Spec, each.Args, out) {
			return nil
		}
		ends[i] = len(out.Buf)
	}
	replies, from := make([][]byte, len(commands)), 0
	for i, end := range ends {
		replies[i], from = out.Buf[from:end:end], end
	}
	joined := call.JoinReplies(replies)
	joined.Denials = out.Denials
	return joined
}
