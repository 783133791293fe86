package restore

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// replayPlan holds the adjustments to a plain replay of the log up to the recovery point.
type replayPlan struct {
	resolution
	// outcomes holds the transactions whose outcome the caller needs. The replay sets those that commit to true.
	outcomes map[uint64]bool
}

// replay brings a partition's state forward to the recovery point, including the keys that splits have moved since the backup.
func (l *recoveryLog) replay(partition int, s *store.Store, plan *replayPlan) (*lineage, error) {
	p, slots := &l.manifest.Partitions[partition], l.slotMap.Ranges[partition]
	s.Slots.Set(slots, p.Extent)
	all, err := l.replayFrom(s, plan, uint32(partition), p.Index, slots)
	if err != nil {
		return nil, err
	}
	result := &lineage{store: s, end: slots.End, ended: all[0].frozen}
	var absorbed []uint32
	for _, r := range all {
		result.end, absorbed = max(result.end, r.slots.End), append(absorbed, r.absorbed...)
	}
	for _, r := range all[1:] {
		if slices.Contains(absorbed, r.partition) {
			r.store.CloseFiles() // it was replayed only for its children, and for the outcomes of its transactions
			continue
		}
		if err := addKeys(s, r.store); err != nil {
			return nil, err
		}
	}
	return result, nil
}

// replayFrom returns the finished replays of a partition, and of all that were split from it.
func (l *recoveryLog) replayFrom(s *store.Store, plan *replayPlan, partition uint32, index uint64, slots ring.Range) ([]*replay, error) {
	r := newReplay(s, partition, max(uint32(len(l.manifest.Partitions)), partition+1), l.manifest.Databases, int64(l.until))
	r.slots, r.applied, r.end, r.outcomes = slots, index, plan.ends[partition], plan.outcomes
	if err := l.replayParts(r); err != nil {
		return nil, err
	}
	if err := l.checkBackdated(r); err != nil {
		return nil, err
	}
	if err := r.finish(plan.finishes[partition]); err != nil {
		return nil, err
	}
	all := []*replay{r}
	for _, child := range r.children {
		_, through, _ := l.coverage.ContiguousFrom(child.partition, backup.InitialIndex, child.at)
		if through < l.until {
			return nil, backup.Damaged(l.manifest.Name, "its archived log does not reach %s: partition %d, which was split from partition "+
				"%d, is missing",
				backup.FormatTime(l.until), child.partition, partition)
		}
		more, err := l.replayFrom(child.store, plan, child.partition, backup.InitialIndex, child.slots)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}

// addKeys copies the keys of a store with other slots into s, and the index catalogs that go with those slots. It closes child.
func addKeys(s, child *store.Store) error {
	s.AdoptIndexCatalogs(child, child.Slots.Range())
	revision := max(s.Revision(), child.Revision())
	snapshot := snapshotReader(child)
	defer snapshot.Close()
	s.Slots.Prune(math.MaxInt)
	s.Slots.Set(ring.AllSlots, 0)
	if _, err := store.Distribute(snapshot, func([]byte) *store.Store { return s }, 0); err != nil {
		return err
	}
	s.StartAtRevision(revision)
	return nil
}

func (l *recoveryLog) replayParts(r *replay) error {
	partition := r.partition
	parts := l.parts[partition]
	slices.SortFunc(parts, func(a, b spooledPart) int { return cmp.Compare(a.First, b.First) })
	valid := validThrough(parts)
	for _, p := range parts {
		if r.last = min(p.Last, valid[p.Term]); r.last+1 < p.First {
			continue
		}
		if p.First > r.applied+1 {
			through, _, _ := l.coverage.PartitionReach(l.manifest, l.slotMap, partition)
			if through >= l.until {
				return nil // the gap is after the recovery point
			}
			return l.gapError(partition)
		}
		if p.Size > 0 && r.last > r.applied {
			if err := cmp.Or(r.applyPart(l.file.section(p.offset, p.Size)), l.onRead(int(p.Size))); err != nil {
				return fmt.Errorf("partition %d: %w", partition, err)
			}
		}
		if r.ended {
			return l.checkEnd(partition, r.applied, r.endedAt)
		}
		r.applied = max(r.applied, r.last)
	}
	return nil
}

// validThrough returns, for each term, the last index at which its parts are valid: the one before the first part of
// any higher term.
func validThrough(parts []spooledPart) map[uint64]uint64 {
	begins := map[uint64]uint64{}
	for _, p := range parts {
		if first, ok := begins[p.Term]; !ok || p.First < first {
			begins[p.Term] = p.First
		}
	}
	valid := map[uint64]uint64{}
	through := uint64(math.MaxUint64)
	for _, term := range slices.Backward(slices.Sorted(maps.Keys(begins))) {
		valid[term] = through
		through = min(through, begins[term]-1)
	}
	return valid
}

// replay applies a partition's archived log to its state machine.
type replay struct {
	machine    *state.Machine
	state      *state.Store
	store      *store.Store // the content of state, which no other goroutine uses
	partition  uint32
	partitions uint32       // in the cluster, including the children so far
	call       command.Call // receives all replies, which are not used

	batch    []byte
	applied  uint64
	replayed replayedEntry
	last     uint64 // later entries are skipped
	until    int64
	end      uint64          // if not 0, the log ends before this entry
	outcomes map[uint64]bool // see replayPlan
	ended    bool            // the replay has reached the recovery point or end
	endedAt  cluster.Millis  // the time of the entry after the recovery point, which has the index applied; 0 at end
	slots    ring.Range      // the partition's current slots
	children []splitChild
	frozen   bool     // the replay has reached the freeze entry
	absorbed []uint32 // the partitions that it has taken over
}

// newReplay returns a replay into s that ends at the time until, in Unix milliseconds.
func newReplay(s *store.Store, partition, partitions uint32, databases ring.Layout, until int64) *replay {
	machine := state.New(state.Config{Commands: catalog.Commands, Partition: partition, Partitions: partitions, Databases: databases})
	return &replay{machine: machine, state: state.NewStore(s), store: s, partition: partition, partitions: partitions, until: until}
}

// splitChild is a partition that was split off during the replay.
type splitChild struct {
	partition uint32
	at        cluster.Millis
	slots     ring.Range
	store     *store.Store
}

// split applies a partition split in the same way as a replica.
func (r *replay) split(s *command.SplitRequest, at int64) {
	child, lower, upper := r.state.Split(r.slots, s)
	r.children = append(r.children, splitChild{s.Into, cluster.Millis(at), upper, child})
	r.slots = lower
	r.partitions = max(r.partitions, s.Into+1)
	r.machine.SetPartitions(r.partitions)
}

func (r *replay) applyPart(compressed io.Reader) error {
	return backup.EachEntry(compressed, func(index uint64, batch []byte) (bool, error) {
		switch {
		case index <= r.applied:
			return true, nil // also archived by another node
		case index > r.last:
			return false, nil
		case r.end != 0 && index >= r.end:
			r.ended = true
			return false, nil
		}
		r.batch, r.applied = batch, index
		if err := r.apply(); err != nil {
			return false, fmt.Errorf("entry %d of the archived log: %w", index, err)
		}
		return !r.ended, nil
	})
}

// finish completes the transactions that were committed at the end of the log, and drops the locks of all others.
func (r *replay) finish(batches [][]byte) error {
	for _, r.batch = range batches {
		if err := r.apply(); err != nil {
			return fmt.Errorf("finish a transaction: %w", err)
		}
	}
	s := r.store
	for key := range s.AllMetadata(store.Transactions) {
		s.PutMetadata(store.Transactions, key, nil)
	}
	return nil
}

// recordOutcome updates r.outcomes if the command just applied committed one of its transactions.
func (r *replay) recordOutcome(args [][]byte) {
	if len(r.outcomes) == 0 || len(args) < 2 || len(args[1]) != 8 {
		return
	}
	txn := binary.LittleEndian.Uint64(args[1])
	if _, wanted := r.outcomes[txn]; wanted {
		d, decided := twophase.ParseCommitRecord(r.store.Metadata(store.CommitRecords, string(args[1])))
		r.outcomes[txn] = r.outcomes[txn] || decided && d.Status != twophase.TxnAborted
	}
}

// apply executes r.batch, unless it is later than the recovery point.
func (r *replay) apply() error {
	b, err := batch.Decode(r.batch)
	if err != nil {
		return err
	}
	if b.Now > r.until {
		r.ended, r.endedAt = true, cluster.Millis(b.Now)
		return nil
	}
	r.replayed = r.replayed.next(r.applied, &b)
	before := r.store.Bytes()
	r.store.SuspendSwap()
	effects, err := r.machine.Apply(r.state, state.Entry{Batch: b}, r)
	r.store.ResumeSwap()
	if err != nil {
		return err
	}
	r.state.FreeDeleted()
	r.store.Relieve(int(max(r.store.Bytes()-before, 0)))
	if effects.Split != nil { // a restore has no clients, so the other effects do not matter
		r.split(effects.Split, b.Now)
	}
	if effects.Merge != nil {
		return r.merge(effects.Merge)
	}
	return nil
}

// Call implements state.Observer.
func (r *replay) Call(int) *command.Call { return &r.call }

// Executed implements state.Observer.
func (r *replay) Executed(_ int, res state.Result) { r.recordOutcome(res.Args) }
