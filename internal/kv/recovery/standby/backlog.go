package standby

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// maxSkippedPoints limits the points that a standby passes in one step while it catches up. Reads wait during a step.
const maxSkippedPoints = 20

// backlog holds what a standby has read of the primary's log beyond its own point. It is not safe for concurrent use, but the entries
// of different partitions can be taken at once.
type backlog struct {
	log        *backup.LogReader
	spool      *spool.Spool
	format     int // the highest that the standby's nodes can execute
	points     []*Point
	partitions map[uint32]*partitionBacklog
	filling    *partitionBacklog // the one with an open block, or nil
}

type partitionBacklog struct {
	entryQueue
	reshapes []reshapeEntry
	frozen   bool // its log has ended
}

type reshapeEntry struct {
	index uint64
	standbysteps.Reshape
}

func (b *backlog) of(partition uint32) *partitionBacklog {
	if b.partitions[partition] == nil {
		b.partitions[partition] = &partitionBacklog{entryQueue: entryQueue{spool: b.spool}}
	}
	return b.partitions[partition]
}

// fill takes the entries that have been read.
func (b *backlog) fill() error {
	if err := b.log.Drain(b.add); err != nil {
		return err
	}
	return b.switchTo(nil)
}

// switchTo completes the open block of another partition, so that only one block is outside the spool.
func (b *backlog) switchTo(q *partitionBacklog) error {
	previous := b.filling
	if b.filling = q; previous == nil || previous == q {
		return nil
	}
	return previous.flush()
}

// add takes the next entry of a partition.
func (b *backlog) add(partition uint32, index uint64, payload []byte) error {
	decoded, err := batch.Decode(payload)
	if errors.Is(err, batch.ErrUnsupportedFormat) || (err == nil && decoded.Format > b.format) {
		return problemOfFormat(int(payload[0]), b.format)
	}
	if err != nil {
		return fmt.Errorf("entry %d of the primary's partition %d: %w", index, partition, err)
	}
	points, hasOthers := standbysteps.Scan(decoded)
	for _, content := range points {
		if p := new(Point); json.Unmarshal(content, p) == nil && p.isValid() {
			b.points = append(b.points, p)
		}
	}
	q := b.of(partition)
	if !hasOthers || q.frozen {
		return nil
	}
	r := standbysteps.ReshapeOf(decoded)
	if r != (standbysteps.Reshape{}) {
		q.reshapes, q.frozen = append(q.reshapes, reshapeEntry{index, r}), r.Merge != 0 && r.Child == partition
	}
	if err := b.switchTo(q); err != nil {
		return err
	}
	return q.push(index, payload)
}

// skipTo drops the points before one that the partitions are already on their way to.
func (b *backlog) skipTo(ahead *Point) {
	b.points = slices.DeleteFunc(b.points, ahead.isAfter)
}

// next returns the point to advance to, or nil if the log does not reach one in all partitions. It does not pass a point that needs
// attention or has other partitions, and passes none if the entries to stage would then exceed maxBytes.
func (b *backlog) next(current *Point, maxBytes int) (target *Point) {
	b.points = slices.DeleteFunc(b.points, func(p *Point) bool { return !p.isAfter(current) })
	for _, p := range b.points[:min(len(b.points), maxSkippedPoints)] {
		if !p.isAfter(cmp.Or(target, current)) || !b.reaches(current, p) || target != nil && b.bytesUpTo(p) > maxBytes {
			break
		}
		if target = p; len(p.Answers) > 0 || p.Successor != "" || !p.History.Equal(&current.History) {
			break
		}
	}
	return target
}

// span returns the time between the first and the last point that the standby has yet to reach.
func (b *backlog) span() time.Duration {
	if len(b.points) == 0 {
		return 0
	}
	return timeOf(b.points[len(b.points)-1].Time).Sub(timeOf(b.points[0].Time))
}

func (b *backlog) reaches(current, p *Point) bool {
	for i, at := range p.Partitions {
		partition := uint32(i)
		if b.log.End(partition).Index < at.Index || p.isMerged(partition) && !current.isMerged(partition) && !b.of(partition).frozen {
			return false
		}
	}
	return true
}

// through returns the last entry of a partition that belongs to the way to a point. A partition that is merged by then has to end.
func through(p *Point, partition uint32) uint64 {
	switch {
	case p.isMerged(partition):
		return math.MaxInt64
	case p.has(partition):
		return p.Partitions[partition].Index
	}
	return 0
}

// bytesUpTo estimates the size of the entries on the way to a point.
func (b *backlog) bytesUpTo(p *Point) (bytes int) {
	for partition, q := range b.partitions {
		bytes += q.bytesThrough(through(p, partition))
	}
	return bytes
}

// firstReshapes returns the entry at which each partition first has to stop on the way to a point.
func (b *backlog) firstReshapes(current, target *Point) map[uint32]standbysteps.Reshape {
	first := map[uint32]standbysteps.Reshape{}
	for partition, q := range b.partitions {
		if current.has(partition) && len(q.reshapes) > 0 && q.reshapes[0].index <= through(target, partition) {
			first[partition] = q.reshapes[0].Reshape
		}
	}
	return first
}

// forget drops what the standby no longer needs at a point.
func (b *backlog) forget(p *Point) {
	for partition, q := range b.partitions {
		q.reshapes = slices.DeleteFunc(q.reshapes, func(r reshapeEntry) bool { return r.index <= through(p, partition) })
		if p.isMerged(partition) {
			delete(b.partitions, partition)
			b.log.Forget(partition)
		}
	}
}
