package state

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Machine applies the log entries of one partition. It is not safe for concurrent use.
type Machine struct {
	commands   *command.Table
	partitions uint32 // as in Config
	context    command.Context
	notifier   notify.Notifier
	args       [][]byte // of the command being applied
	deferred   []Deferred
	discard    command.Reply // receives the replies that no caller waits for
	childErr   error         // why a nested entry could not be applied
	primary    *Machine      // applies the batches of a primary cluster; nil until there is one
	loads      *store.Loads  // nil outside an attempt; see cold.go
	held       heldResults
	onAppended func(*command.Context) // as in Entry
}

// Config describes a partition to its Machine.
type Config struct {
	// Commands holds the commands that the log may contain.
	Commands *command.Table
	// Partition is the machine's partition, and Partitions the number of partitions in the cluster.
	Partition, Partitions uint32
	// Databases specifies which databases of the cluster are single-partition.
	Databases ring.Layout
}

// New returns the state machine of a partition.
func New(c Config) *Machine {
	m := &Machine{
		commands:   c.Commands,
		partitions: c.Partitions,
		context:    command.Context{Partition: c.Partition, Databases: c.Databases},
	}
	m.context.ReplayChild, m.context.ReplayPrimary = m.replayChild, m.replayPrimary
	m.context.FailReplica = func(err error) { m.childErr = err }
	return m
}

// SetPartitions updates the number of partitions in the cluster.
func (m *Machine) SetPartitions(count uint32) { m.partitions = count }

// Now returns the timestamp of the last entry passed to Apply, in Unix milliseconds, or 0 if there was none.
func (m *Machine) Now() int64 { return m.context.Now }

// Apply executes the commands of an entry in order. It holds the store's write lock throughout, so readers never see
// the store between two commands. It does not retain s, which the owner may replace between entries.
//
// If the entry contains a command that this version cannot execute, Apply stops there and returns an error that wraps
// command.ErrNotApplicable. The earlier commands remain applied, so the owner must not apply further entries to s.
func (m *Machine) Apply(s *Store, e Entry, o Observer) (Effects, error) {
	ctx, st := &m.context, s.data
	ctx.Store, ctx.OnKeyReady, ctx.CountsLookups = st, e.OnKeyReady, e.Notify
	ctx.Begin(&e.Batch)

	s.lock()
	ctx.SetStore(st, m.partitions)
	st.Feed.BeginChanges()
	limitsCopies := e.CopyRoom > 0 && st.HasSnapshots()
	if limitsCopies {
		st.LimitCopies(e.CopyRoom)
	}
	if e.Notify && st.Access() < store.Following {
		m.notifier.Begin(ctx)
	}
	before, layout := st.Revision(), ctx.LayoutChange
	var n int
	var missed *store.Loads
	var err error
	m.onAppended, ctx.CollectsAppended = e.OnAppended, e.OnAppended != nil
	if st.Tiering.HasCold() && !st.IsChildCopy() && m.loads == nil { // a copy, or a primary's batch, takes part in the enclosing attempt
		n, missed, err = m.executeCold(e, o)
	} else {
		n, err = m.execute(&e.Batch, o)
	}
	if limitsCopies {
		st.LimitCopies(0)
	}
	ctx.CollectsAppended, ctx.Appended = false, nil
	m.notifier.End()
	st.CountLookups(ctx.Lookups.Hits, ctx.Lookups.Misses)
	after := st.Revision()
	if ctx.ResetTo != 0 && e.Time != nil {
		e.Time.Rewind(ctx.ResetTo)
	}
	s.unlock()

	effects := Effects{
		Missed:         missed,
		Commands:       n,
		RevisionBefore: before,
		RevisionAfter:  after,
		Served:         ctx.Served,
		Messages:       ctx.Messages,
		Deferred:       m.deferred,
		Split:          ctx.Split,
		Merge:          ctx.Merge,
		CopyFrozen:     ctx.CopyFrozen,
		LayoutChanged:  ctx.LayoutChange != layout,
		TimeReset:      ctx.ResetTo != 0,
		TxnProgressed:  ctx.TxnProgressed,
		Unlocked:       ctx.Unlocked,
	}
	m.reset()
	return effects, err
}

// execute runs the commands of a batch until one cannot be executed, and returns how many it ran.
func (m *Machine) execute(b *batch.Batch, o Observer) (int, error) {
	ctx := &m.context
	ids := b.RequestIDs()
	limit, limited := command.TakeGrowthLimit(b)
	if limited {
		ctx.LimitGrowth(limit)
	}
	m.deferred = m.deferred[:0]
	defer m.discard.MarkUnread() // frees a large buffer
	for i := 0; ; i++ {
		if i%store.MaxPrefetch == 0 {
			prefetch(ctx.Store, b)
		}
		args, ok := b.Next(m.args)
		if !ok {
			return i, nil
		}
		m.args = args
		id, proto, hasID := ids.At(i)
		if len(m.deferred) > 0 && limit.IsDependent(i) {
			m.deferred = append(m.deferred, Deferred{Index: i})
			continue
		}
		reply := &m.discard
		reply.Proto = proto
		reply.MarkUnread()
		if call := o.Call(i); call != nil {
			reply = &call.Out
			ctx.CollectReads(call.ReadSet())
		}
		reply.Reset()

		before, served := ctx.Store.Revision(), len(ctx.Served)
		var err error
		if m.loads == nil {
			err = m.commands.Apply(ctx, args, reply)
		} else {
			err = m.tryCommand(args, reply)
		}
		ctx.CollectReads(nil)
		if err == nil {
			err = m.childErr
		}
		if err != nil {
			return i, err
		}
		if ctx.IsDeferred() {
			m.deferred = append(m.deferred, Deferred{Index: i, Exceeded: true})
			continue
		}
		if len(ctx.Served) > served {
			id, hasID = ctx.Served[served], true
		}
		o.Executed(i, Result{
			Args: args, Reply: reply, Revisions: ctx.ObservedRevisions(before),
			RequestID: id, HasRequestID: hasID, Published: ctx.Published,
		})
		if len(ctx.Appended) > 0 {
			m.onAppended(ctx)
			ctx.Appended = ctx.Appended[:0]
		}
	}
}

// prefetch prepares the store for the next commands of a batch, so that their cache misses overlap.
func prefetch(st *store.Store, b *batch.Batch) {
	var buf [store.MaxPrefetch][]byte
	keys := b.PeekKeys(buf[:0], len(buf))
	if len(keys) >= store.MinPrefetch {
		st.Prefetch(keys)
	}
}

// maxKeptArgs is the capacity up to which the argument buffer is reused.
const maxKeptArgs = 256

// reset removes an entry's store and effects from the context. It keeps the buffers that the next entry can reuse.
func (m *Machine) reset() {
	ctx := &m.context
	ctx.Store, ctx.Lookups = nil, command.Lookups{}
	if cap(m.args) > maxKeptArgs {
		m.args = nil
	}
	clear(m.args[:cap(m.args)]) // each argument would keep its whole entry in memory
	ctx.Served, ctx.Messages = ctx.Served[:0], ctx.Messages[:0]
	ctx.Split, ctx.TxnProgressed, ctx.Unlocked = nil, false, nil
	ctx.Merge, ctx.CopyFrozen, ctx.ResetTo, m.childErr = nil, false, 0, nil
}
