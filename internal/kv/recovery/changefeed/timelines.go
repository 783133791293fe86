package changefeed

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
)

// archiveDelay is how long after a switchover, in addition to the archiving interval, both clusters should have archived their logs.
const archiveDelay = time.Minute

// timeline is the period of one primary whose log a feed reads. After a switchover, the next primary's log continues from the same
// state, so the feed does what the former primary does: it keeps its data, and reads the other log.
type timeline struct {
	bucket    bucket.Bucket
	clusterID string
	number    uint64
	began     *standby.Point    // nil if the feed has started in this timeline
	next      *standby.Timeline // nil until it is known
}

// findNext looks for the timeline that has replaced t.
func (t *timeline) findNext(ctx context.Context) (err error) {
	if t.next == nil {
		t.next, err = standby.Successor(ctx, t.bucket, t.clusterID, t.number)
	}
	return err
}

// advance moves on to the next timeline if log has returned all entries before a switchover, and then returns a reader for the rest.
func (t *timeline) advance(log *backup.LogReader) (rest *backup.LogReader) {
	next := t.next
	if next == nil || next.Failover || !log.HasReturned(next.Fork.Manifest(t.clusterID)) {
		return nil
	}
	*t = timeline{bucket: t.bucket, clusterID: next.Primary, number: next.Number, began: next.Start}
	return backup.NewLogReader(t.bucket, next.Start.Manifest(next.Primary))
}

// checkEnd returns an error if log, which has been read to its end, is not going to continue.
func (t *timeline) checkEnd(log *backup.LogReader) error {
	switch next := t.next; {
	case next != nil && next.Failover:
		return notCovered("cluster %[1]s took over by a failover, which has lost the changes after %[2]s: to read its changes, start "+
			"again with --of %[1]s, without --resume or --since", next.Primary, formatTime(next.Fork.Time))
	case next != nil && isOverdue(next.Fork):
		return notCovered("the archived log of cluster %s lacks changes from before the switchover at %s: start again with --of %s, "+
			"without --resume or --since", t.clusterID, formatTime(next.Fork.Time), next.Primary)
	case t.began != nil && log.IsEmpty() && isOverdue(t.began):
		return notCovered("cluster %s took over as the primary at %s, and does not archive its log in %s: continue from its own backup "+
			"location", t.clusterID, formatTime(t.began.Time), t.bucket)
	}
	return nil
}

func isOverdue(p *standby.Point) bool {
	return time.Since(time.UnixMilli(int64(p.Time))) > archiveDelay+time.Duration(p.LogSeconds)*time.Second
}

func notCovered(format string, args ...any) error {
	return &cluster.BackupProblem{Reason: cluster.BackupNotCovered, Message: fmt.Sprintf(format, args...)}
}

func formatTime(t cluster.Millis) string {
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02T15:04:05.999Z")
}
