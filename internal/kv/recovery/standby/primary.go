package standby

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/tasks"
)

const (
	// pointInterval is the time between consistent points. It grows up to maxPointInterval if they take long, so that writes are paused
	// for at most 1/pauseShare of the time.
	pointInterval, maxPointInterval = 500 * time.Millisecond, 3 * time.Second
	pauseShare                      = 50
	// requestLifetime is how long after a point the standby can ask for a switchover.
	requestLifetime = 30 * time.Second
)

// issuedPoint is what a primary remembers of a point that it has logged.
type issuedPoint struct {
	begun      time.Time
	leaseUntil time.Time // once the standby has confirmed it
}

// lead works in phasePrimary.
func (s *session) lead(ctx context.Context) error {
	if r := s.view().record; r.exists() {
		// This also completes a switchover that was given up. All partitions then know that the cluster may get a successor.
		if err := s.stepEach(ctx, standbysteps.Open, s.host.SlotMap().InOrder()); err != nil {
			return err
		}
		if start := r.Timeline.Start; start != nil { // the archived log of a timeline needs a backup from within it
			s.tasks.Go(func() { s.ensureBackup(ctx, start.Time, fmt.Sprint("timeline-", r.Timeline.Number)) })
		}
	}
	var next time.Time
	for handled := s.view().handled; ; {
		v := s.view()
		want := s.registered(&v)
		if r := &v.record; want.Standby != r.Standby || want.LogsPoints != r.LogsPoints || want.Announced != r.Announced {
			return s.write(ctx, want)
		}
		request, wait := v.report.Request, time.Hour
		if v.report.From != "" && v.report.From != v.record.Standby {
			request = Request{} // it arrived while another standby was being accepted
		}
		switch {
		case !v.record.LogsPoints:
		case request.ID != "" && request.ID != handled && (request.Kind == requestSwitchover || !s.host.IsBusy()):
			closing, err := s.answer(ctx, &v)
			if closing {
				return err
			}
			if s.notePoint(err); err != nil {
				wait = retryDelay
				break
			}
			handled = request.ID
			s.update(func() { s.handled = handled })
			continue
		case time.Now().Before(next):
			wait = time.Until(next)
		case s.host.IsBusy(): // a pause would make a long transaction start over
			wait = tickInterval
		default:
			paused, err := s.logPoint(ctx)
			if s.notePoint(err); err != nil && !errors.Is(err, errNoPoint) {
				return err
			}
			next = time.Now().Add(min(max(pointInterval, pauseShare*paused), maxPointInterval))
			continue
		}
		s.pause(ctx, wait, func() bool { return s.report != v.report || len(s.answers) > len(v.answers) })
		if len(s.view().answers) > len(v.answers) {
			next = time.Time{}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
}

// registered returns the record as it should be, given the latest report.
func (s *session) registered(v *shared) record {
	r, report := v.record, &v.report
	if report.From != "" && report.From == r.Timeline.Previous && report.Role != cluster.Primary {
		r.Announced = true
	}
	switch silent := time.Since(cmp.Or(v.heard, s.started)); {
	case silent > forgetAfter && s.maxLoss() == 0:
		r.LogsPoints, r.Standby = false, ""
	case report.Role != cluster.Standby:
	case report.From == "":
		r.LogsPoints = true
	case s.accepts(v, report.From):
		r.LogsPoints, r.Standby = true, report.From
	}
	return r
}

// notePoint shows in the status that points fail, unless they do so only briefly, as during an election.
func (s *session) notePoint(err error) {
	if err == nil {
		s.update(func() { s.problem, s.advanced = nil, time.Now() })
	} else if time.Since(cmp.Or(s.view().advanced, s.started)) > silenceTimeout {
		s.setProblem(err)
	}
}

var errNoPoint = errors.New("no consistent point could be taken for the standby")

// takePoint makes one attempt to take a snapshot set. It also returns for how long that may have paused writes.
func (s *session) takePoint(ctx context.Context) (p *Point, paused time.Duration, err error) {
	begun := time.Now()
	set, err := s.opts.Backups.Snapshotter(manager.ForPosition).TryTake(ctx)
	if err != nil {
		return nil, min(time.Since(begun), manager.MaxWritePause), fmt.Errorf("%w: %s", errNoPoint, strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	s.tasks.Go(set.Close)
	return s.issue(set, begun), set.PauseDuration, nil
}

// issue returns the point of a snapshot set, which was taken after begun.
func (s *session) issue(set *manager.SnapshotSet, begun time.Time) *Point {
	m, r := s.host.Map(), s.view().record
	p := pointOf(set.Manifest(m), r.Timeline.Number)
	p.MaxLossSeconds, p.LogSeconds = s.enforcedMaxLoss(&r), m.Settings.Backups.LogSeconds
	p.Standby, p.HasFollow = r.Standby, m.Settings.Follow.IsSet()
	s.update(func() {
		maps.DeleteFunc(s.issued, func(_ string, old issuedPoint) bool {
			return begun.Sub(old.begun) > requestLifetime && begun.After(old.leaseUntil)
		})
		s.issued[p.ID] = issuedPoint{begun, begun.Add(time.Duration(p.MaxLossSeconds) * time.Second)}
		if p.MaxLossSeconds == 0 {
			return
		}
		// If the setting was lowered, a node may still hold a longer lease, and a failover must wait for that.
		for _, old := range s.issued {
			p.MaxLossSeconds = max(p.MaxLossSeconds, int(math.Ceil(old.leaseUntil.Sub(begun).Seconds())))
		}
	})
	return p
}

// logPoint takes a point and writes it to the log.
func (s *session) logPoint(ctx context.Context, answers ...Answer) (paused time.Duration, err error) {
	p, paused, err := s.takePoint(ctx)
	if err != nil {
		return paused, err
	}
	waiting := s.view().answers
	p.Answers = slices.Concat(waiting, answers)
	if err = s.publish(ctx, p); err == nil && len(waiting) > 0 {
		s.update(func() { s.answers = s.answers[len(waiting):] })
	}
	return paused, err
}

// publish writes a point to the log of partition 0.
func (s *session) publish(ctx context.Context, p *Point) error {
	isDue := len(p.Answers) > 0 || p.Successor != "" // the standby is waiting for it
	if p.MaxLossSeconds > 0 && !s.view().direct {
		s.update(func() {
			seconds, isUrgent := s.pace.next(p.LogSeconds, s.leaseUntil)
			p, isDue = new(*p), isDue || isUrgent
			p.LogSeconds = seconds
		})
	}
	content, err := json.Marshal(p)
	if err != nil {
		return err
	}
	if _, err := s.step(ctx, standbysteps.Step{Op: standbysteps.Point}, content); err != nil {
		return err
	}
	revisions, isReshaping := p.revisions(), s.isReshaping()
	s.update(func() {
		if revisions != s.revisions || isReshaping {
			s.changes++
		}
		s.latestPoint, s.revisions = p.ID, revisions
	})
	if isDue {
		s.tasks.Go(func() { s.tellNodes(s.ctx, callArchive, nil) })
	}
	return nil
}

// answer handles the request in the latest report. closing is set if it has tried to begin a switchover.
func (s *session) answer(ctx context.Context, v *shared) (closing bool, err error) {
	request := v.report.Request
	a := Answer{Request: request.ID}
	switch request.Kind {
	case requestPoint:
		if request.Probe {
			a.Refusal = s.probeStandby(ctx, v.record.Standby)
		}
	case requestBackup:
		since := s.now()
		s.tasks.Go(func() { s.ensureBackup(s.ctx, since, seedBackupPrefix+timeOf(since).UTC().Format("20060102-150405")) })
	case requestVerify:
		return false, s.answerVerify(ctx, a)
	case requestSwitchover:
		if a.Refusal = s.refuseSwitchover(v); a.Refusal == "" {
			s.update(func() { s.handled = request.ID })
			return true, s.change(ctx, func(r *record) { r.Phase, r.Request = phaseClosing, request.ID })
		}
	default:
		a.Refusal = "the primary runs an older version that does not support this: upgrade it"
	}
	_, err = s.logPoint(ctx, a)
	return false, err
}

// answerVerify logs a point with a snapshot, and its digests in a later point.
func (s *session) answerVerify(ctx context.Context, a Answer) error {
	begun := time.Now()
	set, err := s.opts.Backups.Snapshot(ctx)
	if err != nil {
		return err
	}
	p := s.issue(set, begun)
	p.Answers = []Answer{{Request: a.Request, Verifying: true}}
	if err := s.publish(ctx, p); err != nil {
		set.Close()
		return err
	}
	s.tasks.Go(func() {
		digests, err := digestsOf(s.ctx, set)
		if a.Digests = digests; err != nil {
			a.Refusal = "the primary could not read its snapshot: " + err.Error()
		}
		s.update(func() { s.answers = append(s.answers, a) })
	})
	return nil
}

// digestsOf reads and closes a snapshot set.
func digestsOf(ctx context.Context, set *manager.SnapshotSet) (map[uint32]uint64, error) {
	defer set.Close()
	digests := map[uint32]uint64{}
	for _, partition := range set.Existing() {
		r, err := set.Open(ctx, partition)
		if err != nil {
			return nil, err
		}
		digests[uint32(partition)], err = store.Digest(r)
		if err = errors.Join(err, r.Close(), ctx.Err()); err != nil {
			return nil, fmt.Errorf("partition %d: %w", partition, err)
		}
	}
	return digests, nil
}

// ensureBackup returns when the cluster has a backup that was taken after a time, or takes no backups.
func (s *session) ensureBackup(ctx context.Context, since cluster.Millis, name string) {
	for ; s.host.Map().Settings.Backups.Location.URL != "" && ctx.Err() == nil; _ = tasks.Sleep(ctx, time.Second) {
		status, err := s.opts.Backups.BackupsStatus(ctx)
		if err != nil || status.ListedAt == 0 || status.Running != nil {
			continue
		}
		if slices.ContainsFunc(status.Backups, func(b cluster.Backup) bool { return b.Taken >= since && !b.Incomplete }) {
			return
		}
		// The backup manager reports failures.
		_, _ = s.opts.Backups.StartBackup(ctx, cluster.StartBackup{ClusterID: s.clusterID, Name: name})
		_ = tasks.Sleep(ctx, 30*time.Second)
	}
}
