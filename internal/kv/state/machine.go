package state

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/notify"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Machine applies the log entries of one partition. It is not safe for concurrent use.
type Machine struct {
	commands *command.Table
	context  command.Context
	notifier notify.Notifier
	args     [][]byte      // of the command being applied
	discard  command.Reply // receives the replies that no caller waits for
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
	return &Machine{
		commands: c.Commands,
		context:  command.Context{Partition: c.Partition, Partitions: c.Partitions, Databases: c.Databases},
	}
}

// SetPartitions updates the number of partitions in the cluster.
func (m *Machine) SetPartitions(count uint32) { m.context.Partitions = count }

// Now returns the timestamp of the last entry passed to Apply, in Unix milliseconds, or 0 if there was none.
func (m *Machine) Now() int64 { return m.context.Now }

// Apply executes the commands of an entry in order. It holds the store's write lock throughout, so readers never see
// the store between two commands. It does not retain st, which the owner may replace between entries.
//
// If the entry contains a command that this version cannot execute, Apply stops there and returns an error that wraps
// command.ErrNotApplicable. The earlier commands remain applied, so the owner must not apply further entries to st.
func (m *Machine) Apply(st *store.Store, e Entry, o Observer) (Effects, error) {
	ctx := &m.context
	ctx.Store, ctx.OnKeyReady = st, e.OnKeyReady
	ctx.Begin(&e.Batch)

	st.Lock()
	o.BeginEntry(st)
	st.BeginChanges()
	if e.Notify {
		m.notifier.Begin(ctx)
	}
	before := st.Revision()
	n, err := m.execute(&e.Batch, o)
	m.notifier.End()
	o.EndEntry(st, ctx.Served)
	st.Unlock()

	effects := Effects{
		Commands:       n,
		RevisionBefore: before,
		Messages:       ctx.Messages,
		Split:          ctx.Split,
		TxnProgressed:  ctx.TxnProgressed,
		Unlocked:       ctx.Unlocked,
	}
	m.reset()
	return effects, err
}

// execute runs the commands of a batch until one cannot be executed, and returns how many it ran.
func (m *Machine) execute(batch *command.Batch, o Observer) (int, error) {
	ctx := &m.context
	ids := batch.RequestIDs()
	for i := 0; ; i++ {
		args, ok := batch.Next(m.args)
		if !ok {
			return i, nil
		}
		m.args = args
		id, proto, hasID := ids.At(i)
		reply := &m.discard
		reply.Proto = proto
		reply.MarkUnread()
		if call := o.Call(i); call != nil {
			reply = &call.Out
			ctx.CollectReads(call.ReadSet())
		}
		reply.Reset()

		before, served := ctx.Store.Revision(), len(ctx.Served)
		err := m.commands.Apply(ctx, args, reply)
		ctx.CollectReads(nil)
		if err != nil {
			return i, err
		}
		if len(ctx.Served) > served {
			id, hasID = ctx.Served[served], true
		}
		o.Executed(i, Result{
			Args: args, Reply: reply, Revisions: ctx.ObservedRevisions(before),
			RequestID: id, HasRequestID: hasID, Published: ctx.Published,
		})
	}
}

// reset removes an entry's store and effects from the context. It keeps the buffers that the next entry can reuse.
func (m *Machine) reset() {
	ctx := &m.context
	ctx.Store = nil
	ctx.Served, ctx.Messages = ctx.Served[:0], ctx.Messages[:0]
	ctx.Split, ctx.TxnProgressed, ctx.Unlocked = nil, false, nil
}
