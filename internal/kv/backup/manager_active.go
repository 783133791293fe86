package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// refreshInterval is how often the location is listed when this node has not changed it.
	refreshInterval = time.Minute
	// refreshTimeout is how long a listing of the backups may stall. It also bounds the scan of the archived log.
	refreshTimeout = 30 * time.Second
	// expiryTimeout bounds the deletion of expired backups after a refresh.
	expiryTimeout = 5 * time.Minute
	// othersInterval is how often the other clusters in the location are listed, and othersTimeout bounds that.
	othersInterval, othersTimeout = time.Hour, 15 * time.Second
	// compactInterval is how often the archived log is compacted.
	compactInterval = 20 * time.Minute
	// maxLogLag is how far the archived log may lag before the status reports a problem.
	maxLogLag = 3 * time.Minute
	// minBaseInterval is the minimum time between base backups for the archived log, so that a node that cannot archive
	// its log does not fill the location.
	minBaseInterval = 10 * time.Minute
	// maxScheduleDelay is how late a scheduled backup may be before the status reports a problem.
	maxScheduleDelay = time.Hour
	// Retries back off exponentially between these bounds.
	minRetryDelay, maxRetryDelay = 30 * time.Second, 10 * time.Minute

	latest = "latest"
)

// activeManager is the state of a Manager while it is active for one backup location.
type activeManager struct {
	manager   *Manager
	clusterID string
	since     time.Time
	ctx       context.Context // canceled on deactivation
	cancel    context.CancelFunc

	refreshedOnce chan struct{} // closed after the first refresh
	refreshMu     sync.Mutex    // held during a refresh
	catalog       *Catalog      // guarded by refreshMu
	nextOthers    time.Time     // when to list the other clusters again; guarded by refreshMu
	restored      bool          // the cluster was restored from a backup

	mu             sync.Mutex // guards the fields below
	settings       cluster.Backups
	backups        []cluster.Backup // newest first
	lastRefresh    time.Time        // when backups was listed; zero if never
	nextRefresh    time.Time
	needsBase      bool                   // the archived log needs a base backup, regardless of the schedule
	listProblem    *cluster.BackupProblem // why the last refresh failed
	logProblem     *cluster.BackupProblem // why the last refresh could not read the archived log
	others         []cluster.BackupSource // the other clusters in the location
	compacting     bool                   // a log compaction is running
	lastCompaction time.Time              // when the last compaction started
	running        *cluster.BackupProgress
	lastFailure    *cluster.BackupProblem // why the last operation failed
	retryAt        time.Time              // no operation starts automatically before this time
	backoff        time.Duration          // the delay that produced retryAt

	tasks sync.WaitGroup // background operations
}

func newActiveManager(k *Manager, m *cluster.Map) *activeManager {
	o := &activeManager{manager: k, clusterID: m.ClusterID, since: time.Now(), settings: m.Settings.Backups, refreshedOnce: make(chan struct{})}
	o.restored = m.Restore != nil
	o.ctx, o.cancel = context.WithCancel(context.Background())
	return o
}

func (o *activeManager) setSettings(s cluster.Backups) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.settings = s
}

// open opens the backup location.
func (o *activeManager) open() (bucket.Bucket, error) {
	o.mu.Lock()
	location := o.settings.Place
	o.mu.Unlock()
	return o.manager.opts.OpenBackups(location)
}

// tick performs the work that is due. Only Run calls it.
func (o *activeManager) tick(ctx context.Context) {
	o.mu.Lock()
	due := !time.Now().Before(o.nextRefresh)
	o.mu.Unlock()
	if due {
		first := o.isFirstRefresh()
		if o.refresh(ctx) != nil {
			return
		}
		o.removeExpired(ctx)
		o.maybeCompactLog()
		if first {
			o.restartInterrupted(ctx)
		}
	}
	o.startDueOperation(ctx)
}

func (o *activeManager) isFirstRefresh() bool {
	select {
	case <-o.refreshedOnce:
		return false
	default:
		return true
	}
}

// refresh reloads the list of backups from the location.
func (o *activeManager) refresh(ctx context.Context) error {
	o.refreshMu.Lock()
	defer o.refreshMu.Unlock()
	if o.isFirstRefresh() {
		defer close(o.refreshedOnce)
	}
	all, err := o.list(ctx)
	var logErr error
	if err == nil {
		logErr = o.scanLog(ctx, all)
		o.listOthers(ctx)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err() // the caller canceled
	}
	backups := backupsOf(all)
	o.mu.Lock()
	defer o.mu.Unlock()
	if err != nil {
		problem := ProblemOf(err)
		if o.listProblem == nil || o.listProblem.Reason != problem.Reason {
			o.manager.opts.Logger.Error("failed to read the backup location; will retry", "reason", problem.Reason, "error", problem.Message)
		}
		o.manager.counts.inc(problem.Reason)
		o.listProblem, o.nextRefresh = problem, time.Now().Add(minRetryDelay)
		return problem
	}
	if o.logProblem = nil; logErr != nil {
		o.logProblem = &cluster.BackupProblem{
			Reason: cluster.BackupLogBehind, Message: "the archived log cannot be read: " + ProblemOf(logErr).Message,
		}
		o.manager.counts.inc(cluster.BackupLogBehind)
		keepRestorableTo(backups, o.backups)
	}
	o.backups, o.listProblem, o.lastRefresh = backups, nil, time.Now()
	newest := newestComplete(backups)
	lately := newest >= 0 && o.lastRefresh.Sub(timeOf(backups[newest].Taken)) < minBaseInterval
	o.needsBase = o.settings.LogSeconds > 0 && !lately && o.catalog.NeedsBase(backups)
	o.nextRefresh = o.lastRefresh.Add(refreshInterval)
	return nil
}

// keepRestorableTo carries each backup's RestorableTo over from an earlier listing.
func keepRestorableTo(backups, earlier []cluster.Backup) {
	known := map[cluster.Millis]cluster.Millis{}
	for _, b := range earlier {
		known[b.Taken] = b.RestorableTo
	}
	for i, b := range backups {
		backups[i].RestorableTo = max(b.RestorableTo, known[b.Taken])
	}
}

// list reads the manifests, which is all that scheduling and expiry need. It times out only if the bucket stops
// responding. After a failure the bucket is reopened, to pick up new credentials.
func (o *activeManager) list(ctx context.Context) ([]catalogEntry, error) {
	if o.catalog == nil {
		location, err := o.open()
		if err != nil {
			return nil, err
		}
		o.catalog = NewCatalog(location, o.clusterID)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(refreshTimeout, func() { cancel(context.DeadlineExceeded) })
	defer watchdog.Stop()
	o.catalog.progress = func() { watchdog.Reset(refreshTimeout) }
	all, err := o.catalog.describeAll(ctx)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("%s: %w", o.catalog.bucket, context.Cause(ctx))
	}
	if err != nil {
		o.catalog = nil
	}
	return all, err
}

// scanLog determines how far the archived log extends each backup. Objects read before a timeout stay cached for the
// next refresh.
func (o *activeManager) scanLog(ctx context.Context, all []catalogEntry) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return o.catalog.scanLog(ctx, all)
}

// listOthers lists the other clusters in the location, if that is due.
func (o *activeManager) listOthers(ctx context.Context) {
	if time.Now().Before(o.nextOthers) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	others, err := Sources(ctx, o.catalog.bucket, o.clusterID)
	if err != nil {
		o.nextOthers = time.Now().Add(maxRetryDelay)
		o.manager.opts.Logger.Warn("failed to list the other clusters in the backup location", "error", err)
		return
	}
	o.nextOthers = time.Now().Add(othersInterval)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.others = others
}

// requestRefresh schedules an immediate refresh.
func (o *activeManager) requestRefresh() {
	o.mu.Lock()
	o.nextRefresh = time.Time{}
	o.mu.Unlock()
	o.manager.wakeUp()
}

// startDueOperation starts a backup or a verification if one is due.
func (o *activeManager) startDueOperation(ctx context.Context) {
	now := time.Now()
	o.mu.Lock()
	busy := o.running != nil || now.Before(o.retryAt) || o.listProblem != nil || !now.Before(o.nextRefresh)
	needed := o.needsBase
	next, verify := nextBackup(&o.settings, o.backups, o.since), toVerify(&o.settings, o.backups, now)
	var b cluster.Backup
	if verify >= 0 {
		b = o.backups[verify]
	}
	o.mu.Unlock()
	switch {
	case busy:
	case needed || !next.IsZero() && !next.After(now):
		_, _ = o.startBackup(ctx, startMarker{}) // failures are reported in the status
	case verify >= 0:
		_, _ = o.startVerifying(ctx, b)
	}
}

// removeExpired deletes expired backups.
func (o *activeManager) removeExpired(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, expiryTimeout)
	defer cancel()
	o.mu.Lock()
	expired := Expired(o.backups, o.settings, time.Now())
	if o.running != nil {
		expired = slices.DeleteFunc(expired, func(b cluster.Backup) bool { return b.Name == o.running.Name })
	}
	o.mu.Unlock()
	for _, b := range expired {
		if err := o.delete(ctx, b.Name); err != nil {
			o.manager.opts.Logger.Warn("failed to delete an old backup; will retry", "name", b.Name, "error", err)
			return
		}
		o.manager.opts.Logger.Info("old backup deleted", "name", b.Name, "taken", timeOf(b.Taken).UTC(), "incomplete", b.Incomplete)
	}
}

// maybeCompactLog starts Catalog.CompactLog in the background if it is due. Compaction resumes where the last run
// stopped, even if that was on another node.
func (o *activeManager) maybeCompactLog() {
	o.refreshMu.Lock()
	cat := o.catalog
	o.refreshMu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	if cat == nil || o.compacting || time.Since(o.lastCompaction) < compactInterval {
		return
	}
	o.compacting, o.lastCompaction = true, time.Now()
	backups := slices.Clone(o.backups)
	o.tasks.Go(func() {
		if err := cat.CompactLog(o.ctx, backups); err != nil && o.ctx.Err() == nil {
			o.manager.opts.Logger.Warn("failed to clean up the archived log; will retry", "error", err)
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		o.compacting = false
	})
}

func (o *activeManager) delete(ctx context.Context, name string) error {
	defer o.requestRefresh()
	location, err := o.open()
	if err != nil {
		return err
	}
	if err := Delete(ctx, location, o.clusterID, name); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.backups = slices.DeleteFunc(slices.Clone(o.backups), func(b cluster.Backup) bool { return b.Name == name })
	return nil
}

// deleteOnRequest deletes a backup at a user's request.
func (o *activeManager) deleteOnRequest(ctx context.Context, name string) error {
	o.mu.Lock()
	running := o.running != nil && o.running.Name == name
	ok := slices.ContainsFunc(o.backups, func(b cluster.Backup) bool { return b.Name == name })
	o.mu.Unlock()
	switch {
	case running:
		return fmt.Errorf("backup %s is in use by another operation: wait for it to finish: %w", name, cluster.ErrConflict)
	case !ok:
		return fmt.Errorf("backup %s does not exist: %w", name, cluster.ErrNotFound)
	}
	if err := o.delete(ctx, name); err != nil {
		return ProblemOf(err)
	}
	o.manager.opts.Logger.Info("backup deleted on request", "name", name)
	return nil
}

// lookup returns the complete backup with the given name, which may be "latest".
func (o *activeManager) lookup(name string) (cluster.Backup, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.backups, func(b cluster.Backup) bool { return b.Name == name })
	if name == latest {
		i = newestComplete(o.backups)
	}
	switch {
	case i < 0 && name == latest:
		return cluster.Backup{}, fmt.Errorf("there is no backup yet: %w", cluster.ErrNotFound)
	case i < 0:
		return cluster.Backup{}, fmt.Errorf("backup %s does not exist: %w", name, cluster.ErrNotFound)
	case o.backups[i].Incomplete:
		return cluster.Backup{}, fmt.Errorf("backup %s is incomplete and cannot be restored: %w", name, cluster.ErrConflict)
	}
	return o.backups[i], nil
}

// status returns the known backups, the running operation and the most important problem.
func (o *activeManager) status() *cluster.BackupsStatus {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &cluster.BackupsStatus{Settings: o.settings, Backups: slices.Clone(o.backups), Problem: cmp.Or(o.listProblem, o.lastFailure)}
	s.Others = slices.Clone(o.others)
	if !o.restored {
		markEarlier(s.Others, o.settings.Identity, o.backups)
	}
	if !o.lastRefresh.IsZero() {
		s.Looked = cluster.MillisOf(o.lastRefresh)
	}
	if o.running != nil {
		running := *o.running
		s.Running = &running
	}
	if next := nextBackup(&o.settings, o.backups, o.since); !next.IsZero() {
		s.Next = cluster.MillisOf(next)
	}
	good := newestIntact(o.backups)
	if good >= 0 {
		s.ArchivedTo = o.backups[good].RestorableTo
	}
	complete := newestComplete(o.backups)
	switch {
	case s.Problem != nil:
	case complete >= 0 && complete != good:
		s.Problem = damageProblem(o.backups, complete, good)
	case s.Next != 0 && o.lastRefresh.Sub(timeOf(s.Next)) > maxScheduleDelay:
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupMissed, Message: fmt.Sprintf(
			"the backup scheduled for %s UTC is overdue", timeOf(s.Next).UTC().Format(time.DateTime))}
	case o.logProblem != nil:
		s.Problem = o.logProblem
	case good >= 0 && o.settings.LogSeconds > 0 && o.lastRefresh.Sub(timeOf(s.ArchivedTo)) > maxLogLag:
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupLogBehind, Message: fmt.Sprintf(
			"the log is archived only up to %s: see the node logs for the cause", timeOf(s.ArchivedTo).UTC().Format(time.DateTime))}
	}
	return s
}

// damageProblem reports the damage to the newest backup and names the newest intact one.
func damageProblem(backups []cluster.Backup, newest, good int) *cluster.BackupProblem {
	text := backups[newest].Damage + "; there is no other intact backup: create one now"
	if good >= 0 {
		text = fmt.Sprintf("%s; the newest intact backup is %s from %s",
			backups[newest].Damage, backups[good].Name, timeOf(backups[good].Taken).UTC().Format(time.RFC3339))
	}
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: text}
}
