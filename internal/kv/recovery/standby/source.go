package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

const (
	// usualSkew is how far before its point a standby looks for log objects. After lateTimeout without progress, it also allows for
	// nodes with wrong clocks.
	usualSkew, lateTimeout = 30 * time.Second, 20 * time.Second
	// readTimeout is how long a read of the log may be silent.
	readTimeout = time.Minute
	// avoidDirectFor is how long a standby uses the bucket after the HTTP port has failed to provide the log.
	avoidDirectFor = 5 * time.Second
)

// source reads the primary's log, from its HTTP port or its archive. Both have the same positions, so it can change between them at any
// entry. It is not safe for concurrent use.
type source struct {
	*session
	route   route
	follow  cluster.Follow // the setting at the start
	archive bucket.Bucket  // may be nil
	link    *link          // may be nil
	log     *backup.LogReader
	spool   *spool.Spool // for the log that has been read and is not staged yet

	seen         string // see LogRequest.Seen
	avoidUntil   time.Time
	progressedAt time.Time
	uploads      uploads
}

func newSource(s *session) (*source, error) {
	src := &source{session: s, progressedAt: time.Now()}
	if src.follow, _ = s.follows(); !src.follow.IsSet() {
		return nil, problemf(cluster.StandbyNotConfigured, notConfigured)
	}
	var err error
	if src.archive, src.link, err = src.route.open(s); err != nil && src.link == nil {
		return nil, unreachable(err)
	}
	r := s.view().record
	src.log = backup.NewLogReader(src.archive, r.Point.Manifest(r.Timeline.Primary))
	src.spool = s.host.NewSpool()
	src.log.UseSpool(src.spool)
	src.skipBefore(r.Point)
	return src, nil
}

func (s *source) close() {
	s.route.close()
	s.spool.Close()
}

// explainSpool replaces the error of a full spool or volume with a problem.
func explainSpool(err error) error {
	if _, refusal, isFull := strings.Cut(fmt.Sprint(err), ": DISKFULL "); isFull {
		return problemf(cluster.StandbyNotEnoughRoom, "this standby has no disk space for the primary's log: %s", refusal)
	}
	if !errors.Is(err, spool.ErrNoSpace) {
		return err
	}
	return problemf(cluster.StandbyNotEnoughRoom, "this standby has no disk space for the primary's log up to the next consistent point: "+
		"check that all nodes of the primary are running and can archive their log, or enlarge the standby's volumes").needsCopy(atOnce)
}

func unreachable(err error) *problem {
	if p, known := errors.AsType[*problem](explainSpool(err)); known {
		return p
	}
	switch p := backup.ProblemOf(err); p.Reason {
	case cluster.BackupTooNew:
		return problemf(cluster.StandbyPrimaryTooNew, "%s", p.Message)
	case cluster.BackupNotCovered:
		return problemf(cluster.StandbyDiverged, "%v: %s", err, recreateDiverged)
	case cluster.BackupBucketUnreachable:
		return problemf(cluster.StandbyPrimaryUnreachable, "cannot read the primary's log: %v", err)
	default:
		return problemf(cluster.StandbyPrimaryUnreachable, "cannot read the primary's log: %s", p.Message)
	}
}

const (
	recreate         = "delete this standby, including its volumes and cluster record, and create it again"
	recreateDiverged = "save the writes that only this standby has with 'kvctl dump --stale'; then " + recreate
)

// reached tells the source of the standby's new point.
func (s *source) reached(p *Point) {
	s.progressedAt = time.Now()
	s.uploads.point, s.uploads.reachedAt = p, s.progressedAt
	s.skipBefore(p)
}

func (s *source) skipBefore(p *Point) {
	s.log.SkipBefore(p.Time - cluster.Millis(usualSkew.Milliseconds()))
}

// read reads more of the log, and reports whether it has reached the end. With wait, it first gives the primary time to write more.
func (s *source) read(ctx context.Context, wait bool) (atEnd bool, err error) {
	if now, _ := s.follows(); now != s.follow {
		return false, errInterrupted
	}
	v := s.view()
	direct := s.link != nil && (s.archive == nil || v.linkUp && time.Now().After(s.avoidUntil))
	if direct {
		if atEnd, err = s.readDirect(ctx, wait, readTimeout); err != nil && s.archive != nil {
			s.avoidUntil, direct, wait = time.Now().Add(avoidDirectFor), false, false
		}
	}
	if !direct {
		if wait {
			s.awaitUpload(ctx, &v)
		}
		atEnd, err = s.fallBack(ctx, v.linkUp)
	}
	if err != nil {
		return false, unreachable(err)
	}
	if direct != v.direct {
		s.update(func() { s.direct = direct })
	}
	return atEnd, nil
}

// fallBack reads the archive, but does not let a bucket that hangs keep the standby from streaming again.
func (s *source) fallBack(ctx context.Context, linkWasUp bool) (atEnd bool, err error) {
	if linkWasUp {
		return s.readArchive(ctx, probeTimeout)
	}
	reading, cancel := s.untilLink(ctx, true)
	defer cancel()
	if atEnd, err = s.readArchive(reading, readTimeout); err != nil && reading.Err() != nil {
		s.avoidUntil = time.Time{}
		return false, ctx.Err()
	}
	return atEnd, err
}

// untilLink returns a context that ends when the link to the primary is up, or down.
func (s *source) untilLink(ctx context.Context, up bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	s.tasks.Go(func() {
		if s.await(ctx, func() bool { return s.linkUp == up }) == nil {
			cancel()
		}
	})
	return ctx, cancel
}

// awaitUpload waits until the archive is likely to have more of the log.
func (s *source) awaitUpload(ctx context.Context, v *shared) {
	wait := s.uploads.untilNext()
	switch {
	case v.question != nil:
		wait = urgentListInterval
	case s.uploads.point == nil && s.maxLoss() > 0 && time.Since(s.progressedAt) < probeTimeout: // a new primary waits for its lease
		wait = urgentListInterval
	case v.linkUp: // it is about to read directly again
		wait = listInterval
	}
	s.pause(ctx, wait, func() bool { return s.question != v.question || s.linkUp && !v.linkUp })
	if v.question == nil && s.uploads.areOnTime() {
		s.log.ExpectAfter(s.uploads.point.Time)
	}
}

func (s *source) readArchive(ctx context.Context, timeout time.Duration) (atEnd bool, err error) {
	ctx, cancel := retry.WithIdleTimeout(ctx, timeout)
	defer cancel()
	if s.uploads.listedAt = time.Now(); time.Since(s.progressedAt) > lateTimeout {
		s.log.SkipBefore(0)
	}
	if atEnd, err = s.log.Read(ctx); err == nil && s.log.CheckGaps(false) != nil {
		err = problemf(cluster.StandbyTooFarBehind, "the primary's archived log lacks entries that this standby needs").needsCopy(atOnce)
	}
	if s.log.LastReadBytes() >= burstBytes {
		s.uploads.burstAt = time.Now()
	}
	return atEnd, err
}

func (s *source) readDirect(ctx context.Context, wait bool, timeout time.Duration) (atEnd bool, err error) {
	ctx, cancel := retry.WithIdleTimeout(ctx, timeout)
	defer cancel()
	v := s.view()
	if v.linkUp && !v.failover { // the reports notice a dead link sooner than a long transfer may take
		ctx, cancel = s.untilLink(ctx, false)
		defer cancel()
	}
	point := v.record.Point
	request := LogRequest{
		From: s.clusterID, To: v.record.Timeline.Primary, Timeline: point.Timeline, After: map[uint32]Position{}, Confirmed: confirmed(point),
	}
	for _, p := range s.log.Partitions() {
		end := s.log.End(p)
		request.After[p] = Position{Index: end.Index, Term: end.Term, Newest: end.Newest}
	}
	if wait {
		request.Seen = s.seen
	}
	reply, err := callForLog(ctx, s.link, callLog, &request)
	if err == nil && reply.Rival != v.record.Rival {
		err = s.change(ctx, func(r *record) { r.Rival = reply.Rival })
	}
	switch cause := s.view().linkFailure.cause; {
	case errors.Is(err, context.Canceled) && cause != "":
		return false, errors.New(cause)
	case err != nil:
		return false, err
	case reply.Rival != "":
		return false, problemOfRival(reply.Rival)
	case len(reply.Diverged) > 0:
		return false, problemf(cluster.StandbyDiverged, "the primary has lost writes in partition %d that this standby has read, after a "+
			"power failure with sync: Interval, a rollback or the loss of its quorum: %s", reply.Diverged[0], recreateDiverged)
	case len(reply.Missing) > 0:
		return false, problemf(cluster.StandbyTooFarBehind, "the primary's nodes no longer have entries of partition %d that this standby "+
			"needs", reply.Missing[0]).needsCopy(atOnce)
	}
	for _, object := range reply.Objects {
		if err := s.log.Add(object); err != nil {
			return false, err
		}
	}
	s.seen = cmp.Or(reply.Latest, "none")
	return !reply.More, nil
}

// confirmed returns LogRequest.Confirmed for a standby at a point.
func confirmed(p *Point) map[uint32]uint64 {
	indexes := map[uint32]uint64{}
	for partition := range uint32(len(p.Partitions)) {
		indexes[partition] = through(p, partition)
	}
	return indexes
}
