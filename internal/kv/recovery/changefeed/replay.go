package changefeed

import (
	"context"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// replay executes the logs of all partitions side by side, and follows their splits, merges and changes of layout.
type replay struct {
	log        *backup.LogReader
	spiller    *spiller
	layout     ring.LayoutChange // the last one that all partitions have applied; Layout is valid even if there was none
	partitions []*partition
	numbered   uint32 // one more than the highest partition number so far
}

type partition struct {
	number  uint32
	slots   ring.Range
	machine *state.Machine
	state   *state.Store
	store   *store.Store // the content of state, which no other goroutine uses
	peeked  *batch.Batch // the next entry, if it is known
	frozen  bool         // its log has ended, and the parent is going to absorb it
}

// reshaping is the effect of an entry on the assignment of keys to partitions. At most one field is set.
type reshaping struct {
	split, absorbed *partition
	layoutChanged   bool // in the last partition
}

// loadReplay returns a replay that starts at a backup. Its spiller must be closed.
func loadReplay(ctx context.Context, b bucket.Bucket, m *backup.Manifest, o *Options) (*replay, error) {
	spiller, err := newSpiller(o)
	if err != nil {
		return nil, err
	}
	r := &replay{log: backup.NewLogReader(b, m), spiller: spiller, layout: m.Partitions[0].LayoutChange, numbered: uint32(len(m.Partitions))}
	r.layout.Layout = m.Databases
	var done, total uint64
	for _, p := range m.Partitions {
		total += p.Bytes
	}
	onRead := func(bytes int) error {
		if done += uint64(bytes); o.OnLoad != nil {
			o.OnLoad(min(done, total), total)
		}
		return ctx.Err()
	}
	slotMap := m.SlotMap()
	for _, number := range slotMap.InOrder() {
		s, err := spiller.load(func(s *store.Store) error { return restore.LoadPartition(ctx, b, m, int(number), s, onRead) })
		if err != nil {
			spiller.close()
			return nil, err
		}
		s.Slots.Set(slotMap.Ranges[number], m.Partitions[number].Extent)
		r.add(number, slotMap.Ranges[number], s)
	}
	return r, nil
}

func (r *replay) add(number uint32, slots ring.Range, s *store.Store) *partition {
	r.numbered = max(r.numbered, number+1)
	machine := state.New(state.Config{Commands: catalog.Commands, Partition: number, Databases: r.layout.Layout})
	p := &partition{number: number, slots: slots, machine: machine, state: state.NewStore(s), store: s}
	r.partitions = append(r.partitions, p)
	r.spiller.add(s)
	return p
}

// find returns the partition with the given number, or nil if it does not exist at this point of the log.
func (r *replay) find(number uint32) *partition {
	if i := slices.IndexFunc(r.partitions, func(p *partition) bool { return p.number == number }); i >= 0 {
		return r.partitions[i]
	}
	return nil
}

// oldest returns the oldest entry that can be applied, and its partition. That is nil if more of the log has to be read first.
func (r *replay) oldest() (oldest *partition, b batch.Batch, err error) {
	for _, p := range r.partitions {
		if p.peeked == nil {
			next, ok, err := r.log.Peek(p.number)
			if err != nil {
				return nil, b, err
			}
			if !ok {
				continue
			}
			p.peeked = &next
		}
		if other := r.awaited(p); other != nil {
			if r.log.IsMissing(other.number, cluster.Millis(p.peeked.Now)) {
				return nil, b, r.log.GapError(other.number)
			}
		} else if oldest == nil || p.peeked.Now < b.Now {
			oldest, b = p, *p.peeked
		}
	}
	return oldest, b, nil
}

// awaited returns a partition that has earlier changes to keys that p is about to take over, or nil. Timestamps cannot be trusted
// with that order, because they come from different nodes.
func (r *replay) awaited(p *partition) *partition {
	m := command.MergeOf(*p.peeked)
	if m != nil && m.Step == command.MergeAbsorb {
		if child := r.find(m.Child); child != nil && !child.frozen {
			return child
		}
	}
	if r.isAhead(p) {
		return r.partitions[slices.IndexFunc(r.partitions, r.isBehind)]
	}
	return nil
}

// isAhead reports whether p has applied a change of layout that other partitions have not.
func (r *replay) isAhead(p *partition) bool { return p.store.LayoutChange().Count > r.layout.Count }

// isBehind reports whether p has yet to apply the next change of layout. A frozen partition is absorbed before that.
func (r *replay) isBehind(p *partition) bool { return !p.frozen && !r.isAhead(p) }

// forgetPeeked must precede a read of the log, which can replace entries.
func (r *replay) forgetPeeked() {
	for _, p := range r.partitions {
		p.peeked = nil
	}
}

// continueWith switches to the next primary's log.
func (r *replay) continueWith(log *backup.LogReader) {
	r.log = log
	r.forgetPeeked()
	for _, p := range r.partitions {
		p.store.Incoming.Discard() // it refers to positions in the other log
	}
}

// apply executes the entry that oldest returned.
func (r *replay) apply(p *partition, b batch.Batch, o state.Observer) (event reshaping, err error) {
	p.machine.SetPartitions(r.numbered)
	effects, err := p.machine.Apply(p.state, state.Entry{Batch: b}, o)
	switch merge := effects.Merge; {
	case err != nil:
	case effects.Split != nil:
		child, lower, upper := p.state.Split(p.slots, effects.Split)
		p.slots, event.split = lower, r.add(effects.Split.Into, upper, child)
	case merge != nil && merge.Step == command.MergeFreeze:
		p.frozen = true
	case merge != nil && merge.Step == command.MergeAbsorb:
		event.absorbed, err = r.absorb(p, merge.Child)
	}
	if failure := p.store.Tiering.Failure(); failure != nil {
		return event, &cluster.BackupProblem{Reason: cluster.BackupFailed, Message: "cannot read a temporary file: " + failure.Error()}
	}
	if err != nil {
		return event, r.log.EntryError(p.number, err)
	}
	if r.isAhead(p) && !slices.ContainsFunc(r.partitions, r.isBehind) {
		r.layout, event.layoutChanged = p.store.LayoutChange(), true
	}
	for p.state.Reclaim() {
	}
	r.spiller.run()
	p.peeked = nil
	r.log.Consume(p.number)
	return event, nil
}

func (r *replay) absorb(parent *partition, number uint32) (child *partition, err error) {
	status, err := parent.state.Absorb()
	if err != nil {
		return nil, err
	}
	parent.slots.End, child = status.Slots().End, r.find(number)
	r.partitions = slices.DeleteFunc(r.partitions, func(p *partition) bool { return p == child })
	if r.log.Forget(number); child != nil {
		r.spiller.remove(child.store)
	}
	return child, nil
}
