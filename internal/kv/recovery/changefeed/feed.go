// Package changefeed derives the changes to a cluster's keys from its backups and archived log, without contacting the cluster.
//
// The log holds commands, not their effects, so a Feed loads a backup and executes the later entries with the same state
// machine as a replica. Execution is deterministic: the changes have the revisions that they had in the cluster, which is why a feed
// and a watch can resume from each other's tokens.
package changefeed

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Options selects the changes of a Feed.
type Options struct {
	ClusterID string
	// Related lists other clusters from whose backups the feed may start; see Related.
	Related []string
	Filter  Filter
	// Since is the time of the first change, and Resume a position to continue from. Without either, the feed starts at the newest backup.
	Since  cluster.Millis
	Resume *operations.ResumeToken
	// MaxElements, if not 0, omits the values of collections that have more elements.
	MaxElements int
	// OnLoad, if not nil, reports the progress of loading the backup, in bytes.
	OnLoad func(done, total uint64)
	// SpillBytes is the amount of values in memory at which they are moved to temporary files. It defaults to 64 MiB.
	SpillBytes int64
	// OnSpillError, if not nil, is called once if that fails. The values then stay in memory.
	OnSpillError func(error)
}

// Change is a change to a key. For a collection, Value holds the elements as operations.AllElementsAt encodes them, and
// for a document its text.
type Change struct {
	store.Change
	Partition uint32
	// Time is the timestamp of the log entry.
	Time cluster.Millis
	// Previous is the key's value before the change, or nil unless that was a string.
	Previous []byte
}

// ErrOtherKeys means that the resume token does not cover the partitions of the selected keys.
var ErrOtherKeys = errors.New("the resume token belongs to another key, prefix or database")

// Feed returns each change once. The changes to one key are in order, and all changes are roughly in the order of their
// timestamps. It must be closed. It is not safe for concurrent use.
type Feed struct {
	timeline timeline
	replay   *replay
	position *position
	filter   Filter
	since    cluster.Millis
	now      cluster.Millis
	atEnd    bool // the last read reached the end of the archive

	maxElements int
}

// Open loads the backup that a feed starts from. If no backup is suitable, the error is a *cluster.BackupProblem.
func Open(ctx context.Context, b bucket.Bucket, o Options) (*Feed, error) {
	f := &Feed{filter: o.Filter, since: o.Since, maxElements: cmp.Or(o.MaxElements, math.MaxInt)}
	m, err := f.loadBackup(ctx, b, &o)
	if err != nil {
		return nil, err
	}
	o.ClusterID = cmp.Or(m.Lineage, m.ClusterID) // tokens stay valid across a switchover
	f.position = newPosition(f.replay, o)
	if err := f.position.verify(); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close deletes the temporary files.
func (f *Feed) Close() { f.replay.spiller.close() }

// Next executes one log entry or downloads more of the log, and returns the selected changes, if any. It returns io.EOF at the
// current end of the archive, and can then be called again for what is archived later. The same goes for errors of the bucket,
// but a *cluster.BackupProblem and ErrOtherKeys are final.
func (f *Feed) Next(ctx context.Context) ([]Change, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	p, batch, err := f.replay.oldest()
	switch {
	case err != nil:
		return nil, err
	case p != nil:
		return f.apply(p, batch)
	}
	log := f.replay.log
	if gap := log.CheckGaps(false); gap != nil || f.atEnd {
		f.atEnd = false
		return nil, f.endOfLog(ctx, gap)
	}
	f.replay.forgetPeeked()
	f.atEnd, err = log.Read(ctx)
	return nil, err
}

// endOfLog continues with the next primary's log if there has been a switchover, and otherwise returns the result for Next. The log of
// a cluster has a gap for each time that it was the standby.
func (f *Feed) endOfLog(ctx context.Context, gap error) error {
	if err := f.timeline.findNext(ctx); err != nil {
		return err
	}
	if rest := f.timeline.advance(f.replay.log); rest != nil {
		f.replay.continueWith(rest)
		return nil
	}
	return cmp.Or(gap, f.timeline.checkEnd(f.replay.log), io.EOF)
}

func (f *Feed) apply(p *partition, b batch.Batch) ([]Change, error) {
	f.now = cluster.Millis(b.Now)
	c := collector{partition: p, filter: &f.filter, now: f.now, maxElements: f.maxElements}
	if after, follows := f.position.revisions[p.number]; follows && f.now >= f.since {
		defer c.start(after)()
	}
	event, err := f.replay.apply(p, b, &c)
	if err != nil {
		return nil, err
	}
	f.position.advance(p, c.changes, event)
	return c.changes, f.position.verify()
}

// Token returns the position after the changes that Next has returned.
func (f *Feed) Token() []byte { return f.position.token() }

// Time returns the timestamp of the last entry that was executed.
func (f *Feed) Time() cluster.Millis { return f.now }

// HasLog reports whether Next has found any archived log. Even an idle cluster archives once a minute, if archiving is enabled.
func (f *Feed) HasLog() bool { return !f.replay.log.IsEmpty() || f.timeline.began != nil }

// CheckComplete returns an error if the archive has entries that Next could not reach because earlier ones are missing. It is for
// a caller that stops at io.EOF.
func (f *Feed) CheckComplete() error { return f.replay.log.CheckGaps(true) }
