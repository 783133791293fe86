package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

// executor replays a partition of the backup, and marks the transactions in txns that it committed.
type executor func(ctx context.Context, partition int, txns map[uint64]bool) error

// resolve computes a transactionally consistent state at the recovery point; see txn_resolve.go.
func (l *recoveryLog) resolve(ctx context.Context, execute executor) (*resolution, error) {
	if err := l.check(l.allPartitions()); err != nil {
		return nil, err
	}
	isValid := l.validSteps()
	r := &resolver{until: l.until, splits: map[uint32]step{}, executed: map[uint64]bool{}, ends: l.firstUnreplayed()}
	r.through = func(partition uint32) cluster.Millis {
		if l.ends != nil {
			return 0 // unknown
		}
		through, _, _ := l.coverage.PartitionReach(l.manifest, l.slotMap, partition)
		return through
	}
	r.freezes = map[uint32]step{}
	for _, s := range l.reshapes {
		switch {
		case !isValid(&s):
		case s.kind == stepFreeze:
			r.freezes[s.partition] = s
		case s.kind == stepAbsorb:
			r.absorbs = append(r.absorbs, s)
		case s.detail > s.partition: // a child is numbered higher than all earlier partitions
			r.splits[s.detail] = s
		}
	}
	for {
		if err := cmp.Or(ctx.Err(), r.pass(func(visit func([]step)) error { return l.steps.each(isValid, visit) })); err != nil {
			return nil, err
		}
		if r.changed {
			continue
		}
		if len(r.inDoubt) == 0 {
			finishes, err := l.finishes(ctx, r.unfinished)
			return &resolution{ends: r.ends, finishes: finishes}, err
		}
		byRoot := map[uint32]map[uint64]bool{}
		for _, s := range r.inDoubt {
			root := r.root(s.partition)
			if byRoot[root] == nil {
				byRoot[root] = map[uint64]bool{}
			}
			byRoot[root][s.txn] = false
		}
		for root, txns := range byRoot {
			if int(root) >= len(l.manifest.Partitions) {
				return nil, backup.Damaged(l.manifest.Name, "its archived log lacks the split that created partition %d", root)
			}
			if err := execute(ctx, int(root), txns); err != nil {
				return nil, err
			}
			maps.Copy(r.executed, txns)
		}
	}
}

// validSteps returns a filter for the steps that follow the backup without a gap and were not overwritten in a later term.
func (l *recoveryLog) validSteps() func(*step) bool {
	type bounds struct {
		after, last uint64
		byTerm      map[uint64]uint64
	}
	valid := map[uint32]bounds{}
	for partition, parts := range l.parts {
		after, _ := l.baseIndex(partition)
		last, _, _ := l.coverage.ContiguousFrom(partition, after, 0)
		valid[partition] = bounds{after, last, validThrough(parts)}
	}
	return func(s *step) bool {
		b := valid[s.partition]
		return s.index > b.after && s.index <= min(b.last, b.byTerm[s.term])
	}
}

// finishes returns, by partition, the batches that complete unfinished transactions. Their commands are in the DECIDE entries,
// which are downloaded again because few of them are needed.
func (l *recoveryLog) finishes(ctx context.Context, open []unfinished) (map[uint32][][]byte, error) {
	slices.SortFunc(open, func(a, b unfinished) int {
		return cmp.Or(cmp.Compare(a.decide.time, b.decide.time), cmp.Compare(a.decide.txn, b.decide.txn))
	})
	byObject := map[uint32]map[uint64][]int{}
	for i, u := range open {
		if byObject[u.decide.object] == nil {
			byObject[u.decide.object] = map[uint64][]int{}
		}
		byObject[u.decide.object][u.decide.txn] = append(byObject[u.decide.object][u.decide.txn], i)
	}
	batches := make([][]byte, len(open))
	for object, byTxn := range byObject {
		err := l.eachStepIn(ctx, l.objects[object], func(s step, batch []byte, args [][]byte) {
			if s.kind != stepDecide {
				return
			}
			for _, i := range byTxn[s.txn] {
				batches[i] = finishBatch(&open[i], int(batch[0]), args)
			}
		})
		if err != nil {
			return nil, fmt.Errorf("read the commit record of a transaction: %w", err)
		}
	}
	finishes := map[uint32][][]byte{}
	for i, u := range open {
		if batches[i] == nil {
			return nil, backup.Damaged(l.manifest.Name, "entry %d of partition %d has no commands for partition %d",
				u.decide.index, u.decide.partition, u.lock.partition)
		}
		finishes[u.lock.partition] = append(finishes[u.lock.partition], batches[i])
	}
	return finishes, nil
}

// finishBatch returns a batch with the participant's FINISH, or nil if the DECIDE has none for it.
func finishBatch(u *unfinished, format int, decide [][]byte) []byte {
	for _, finish := range finishCommands(decide) {
		if firstKeySum(finish) == u.lock.key {
			payload := batch.AppendHeader(nil, 0, u.decide.txn, int64(max(u.decide.time, u.lock.time)))
			batch.SetFormat(payload, format)
			return batch.AppendCommand(payload, finish)
		}
	}
	return nil
}

func (l *recoveryLog) eachStepIn(ctx context.Context, object string, visit func(s step, batch []byte, args [][]byte)) error {
	index, r, err := backup.OpenLog(ctx, l.bucket, object)
	if err != nil {
		return err
	}
	defer r.Close()
	for _, p := range index.Parts {
		compressed := &backup.PartReader{R: r, Left: p.Size}
		_ = eachStep(p, compressed, visit) // the caller detects a missing step
		if err := compressed.Finish(); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	return nil
}
