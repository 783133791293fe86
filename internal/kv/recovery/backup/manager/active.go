package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/tasks"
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
	// minBaseInterval is the minimum time between base backups for the archived log, so that a node that cannot archive
	// its log does not fill the location.
	minBaseInterval = 10 * time.Minute
	// maxScheduleDelay is how late a scheduled backup may be before the status reports a problem.
	maxScheduleDelay = time.Hour
	// Retries back off exponentially between these bounds.
	minRetryDelay, maxRetryDelay = 30 * time.Second, 10 * time.Minute
)

// activeManager is the state of a Manager while it is active for one backup location.
type activeManager struct {
	manager   *Manager
	clusterID string
	since     time.Time
	ctx       context.Context // canceled on deactivation
	cancel    context.CancelFunc

	refreshedOnce chan struct{}   // closed after the first refresh
	refreshMu     ioMutex         // held during a refresh
	catalog       *backup.Catalog // guarded by refreshMu
	nextOthers    time.Time       // when to list the other clusters again; guarded by refreshMu
	restored      bool            // the cluster was restored from a backup
	restoredFrom  string          // the ID of the cluster that took that backup

	mu              sync.Mutex // guards the fields below
	settings        cluster.Backups
	backups         []cluster.Backup // newest first
	lastRefresh     time.Time        // when backups was listed; zero if never
	nextRefresh     time.Time
	needsBase       bool                   // the archived log needs a base backup, regardless of the schedule
	gapAfter        cluster.Millis         // the backup for which a gap in the log was last reported
	rollback        cluster.Millis         // see Catalog
	latestLog       cluster.Millis         // see Catalog
	listProblem     *cluster.BackupProblem // why the last refresh failed
	logProblem      *cluster.BackupProblem // why the last refresh could not read the archived log
	others          []cluster.BackupSource // the other clusters in the location
	lastExpiryRound expiryRound            // see maybeExpirePredecessors
	compacting      bool                   // a log compaction is running
	lastCompaction  time.Time              // when the last compaction started
	running         *cluster.BackupProgress
	lastFailure     *cluster.BackupProblem // why the last operation failed
	retryAt         time.Time              // no operation starts automatically before this time
	backoff         time.Duration          // the delay that produced retryAt

	retention backup.RetentionClock
	users     userRecorder

	layersAreCollected   atomic.Bool // see collectLayers
	expiringPredecessors atomic.Bool // see maybeExpirePredecessors

	lastRollbackPoll time.Time // owned by tick

	tasks tasks.Group // background operations
}

// ioMutex is a mutex that is held during requests to the bucket. Simulated time cannot pass while a goroutine waits for a sync.Mutex.
type ioMutex chan struct{}

func (m ioMutex) Lock()   { m <- struct{}{} }
func (m ioMutex) Unlock() { <-m }

func newActiveManager(mgr *Manager, m *cluster.Map) *activeManager {
	o := &activeManager{
		manager: mgr, clusterID: m.ClusterID, since: mgr.opts.Now(), settings: m.Settings.Backups, refreshedOnce: make(chan struct{}),
		refreshMu: make(ioMutex, 1),
	}
	o.restored, o.restoredFrom = m.Restore != nil, restoredFrom(m)
	o.ctx, o.cancel = context.WithCancel(context.Background())
	o.users = userRecorder{manager: mgr, clusterID: m.ClusterID, location: m.Settings.Backups.Location}
	if mgr.opts.Users != nil {
		o.tasks.Go(func() { o.users.run(o.ctx) })
	}
	return o
}

// now returns the time to store or to compare with stored times.
func (am *activeManager) now() time.Time { return am.manager.opts.Now() }

func (am *activeManager) setSettings(s cluster.Backups) {
	am.mu.Lock()
	defer am.mu.Unlock()
	if am.settings.LogSeconds == 0 && s.LogSeconds > 0 {
		am.nextRefresh = time.Time{} // the log needs a base backup
	}
	am.settings = s
}

// open opens the backup location.
func (am *activeManager) open() (bucket.Bucket, error) {
	am.mu.Lock()
	location := am.settings.Location
	am.mu.Unlock()
	return am.manager.opts.OpenBackups(location)
}

// tick performs the work that is due. Only Run calls it.
func (am *activeManager) tick(ctx context.Context) {
	am.mu.Lock()
	due := !time.Now().Before(am.nextRefresh)
	am.mu.Unlock()
	if due || am.hasNewRollback(ctx) {
		first := am.isFirstRefresh()
		if am.refresh(ctx) != nil {
			return
		}
		am.removeExpired(ctx)
		am.collectLayers(ctx)
		am.maybeCompactLog()
		am.maybeExpirePredecessors()
		if first {
			am.restartInterrupted(ctx)
		}
	}
	am.startDueOperation(ctx)
}

func (am *activeManager) isFirstRefresh() bool {
	select {
	case <-am.refreshedOnce:
		return false
	default:
		return true
	}
}

// refresh reloads the list of backups from the location.
func (am *activeManager) refresh(ctx context.Context) error {
	am.refreshMu.Lock()
	defer am.refreshMu.Unlock()
	if am.isFirstRefresh() {
		defer close(am.refreshedOnce)
	}
	all, err := am.list(ctx)
	var logErr error
	if err == nil {
		logErr = am.scanLog(ctx, all)
		am.listOthers(ctx)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err() // the caller canceled
	}
	backups := backup.BackupsOf(all)
	am.mu.Lock()
	defer am.mu.Unlock()
	if err != nil {
		problem := backup.ProblemOf(err)
		if am.listProblem == nil || am.listProblem.Reason != problem.Reason {
			am.manager.opts.Logger.Error("failed to read the backup location; will retry", "reason", problem.Reason, "error", problem.Message)
		}
		am.manager.counts.inc(problem.Reason)
		am.listProblem, am.nextRefresh = problem, time.Now().Add(minRetryDelay)
		return problem
	}
	if am.logProblem = nil; logErr != nil {
		am.logProblem = &cluster.BackupProblem{
			Reason: cluster.BackupLogBehind, Message: "the archived log cannot be read: " + backup.ProblemOf(logErr).Message,
		}
		am.manager.counts.inc(cluster.BackupLogBehind)
		keepRestorableTo(backups, am.backups)
	}
	am.backups, am.listProblem, am.lastRefresh = backups, nil, am.now()
	am.rollback, am.latestLog = am.catalog.Rollback, am.catalog.LatestLog
	am.reportGap()
	newest := backup.NewestComplete(backups)
	recent := newest >= 0 && am.lastRefresh.Sub(backup.TimeOf(backups[newest].Taken)) < minBaseInterval
	confirmed := newest >= 0 && all[newest].Verification.Log.Damage != "" // once for each verification, so it need not wait
	rolledBack := newest >= 0 && backups[newest].Taken <= am.rollback && am.lastRefresh.After(backup.TimeOf(am.rollback))
	lacksBase := (!recent || confirmed || rolledBack) && (am.catalog.NeedsBase(backups) || am.logEndsEarly())
	am.needsBase = am.settings.LogSeconds > 0 && (lacksBase || (newest >= 0 && all[newest].PredatesLog()))
	am.nextRefresh = time.Now().Add(refreshInterval)
	return nil
}

// logEndsEarly reports whether the log of some partition ends long before the other logs. That leaves no gap if the partition was merged
// while its last entries could not be archived. The caller holds mu.
func (am *activeManager) logEndsEarly() bool {
	newest, usualLag := backup.NewestIntact(am.backups), backup.MaxLogLag+2*time.Duration(am.settings.LogSeconds)*time.Second
	return newest >= 0 && !backup.IsFuture(am.latestLog, am.lastRefresh) &&
		backup.TimeOf(am.latestLog).Sub(backup.TimeOf(am.backups[newest].RestorableTo)) > usualLag
}

// reportGap logs a gap in the archived log once. The nodes log a rollback. The caller holds mu.
func (am *activeManager) reportGap() {
	newest := backup.NewestIntact(am.backups)
	if newest < 0 || am.backups[newest].LogDamage == "" || am.backups[newest].Taken == am.gapAfter || am.backups[newest].Taken <= am.rollback {
		return
	}
	b := am.backups[newest]
	am.gapAfter = b.Taken
	am.manager.opts.Logger.Warn("log entries were deleted before they were archived, or were damaged afterwards; "+
		"later times cannot be restored until the next backup, which starts automatically",
		"backup", b.Name, "problem", b.LogDamage, "restorableTo", backup.TimeOf(b.RestorableTo))
}

// keepRestorableTo carries each backup's RestorableTo and LogDamage over from an earlier listing.
func keepRestorableTo(backups, earlier []cluster.Backup) {
	known := map[cluster.Millis]cluster.Backup{}
	for _, b := range earlier {
		known[b.Taken] = b
	}
	for i, b := range backups {
		backups[i].RestorableTo, backups[i].LogDamage = max(b.RestorableTo, known[b.Taken].RestorableTo), known[b.Taken].LogDamage
	}
}

// list reads the manifests, which is all that scheduling and expiry need. It times out only if the bucket stops
// responding. After a failure the bucket is reopened, to pick up new credentials.
func (am *activeManager) list(ctx context.Context) ([]backup.CatalogEntry, error) {
	if am.catalog == nil {
		location, err := am.open()
		if err != nil {
			return nil, err
		}
		am.catalog = backup.NewCatalog(location, am.clusterID)
		am.catalog.Now = am.now
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(refreshTimeout, func() { cancel(context.DeadlineExceeded) })
	defer watchdog.Stop()
	am.catalog.Progress = func() { watchdog.Reset(refreshTimeout) }
	all, err := am.catalog.DescribeAll(ctx)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("%s: %w", am.catalog.Bucket, context.Cause(ctx))
	}
	if err != nil {
		am.catalog = nil
	}
	return all, err
}

// scanLog determines how far the archived log extends each backup. Objects read before a timeout stay cached for the
// next refresh.
func (am *activeManager) scanLog(ctx context.Context, all []backup.CatalogEntry) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return am.catalog.ScanLog(ctx, all)
}

// listOthers lists the other clusters in the location, if that is due.
func (am *activeManager) listOthers(ctx context.Context) {
	if time.Now().Before(am.nextOthers) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	others, err := backup.Sources(ctx, am.catalog.Bucket, am.clusterID)
	if err != nil {
		am.nextOthers = time.Now().Add(maxRetryDelay)
		am.manager.opts.Logger.Warn("failed to list the other clusters in the backup location", "error", err)
		return
	}
	am.nextOthers = time.Now().Add(othersInterval)
	am.mu.Lock()
	defer am.mu.Unlock()
	am.others = others
}

// requestRefresh schedules an immediate refresh.
func (am *activeManager) requestRefresh() {
	am.mu.Lock()
	am.nextRefresh = time.Time{}
	am.mu.Unlock()
	am.manager.wakeUp()
}

// startDueOperation starts a backup or a verification if one is due.
func (am *activeManager) startDueOperation(ctx context.Context) {
	now := am.now()
	am.mu.Lock()
	busy := am.running != nil || time.Until(am.retryAt) > 0 || am.listProblem != nil || time.Until(am.nextRefresh) <= 0
	needed := am.needsBase
	next, verify := nextBackup(&am.settings, am.backups, am.since), toVerify(&am.settings, am.backups, now)
	var b cluster.Backup
	if verify >= 0 {
		b = am.backups[verify]
	}
	am.mu.Unlock()
	switch {
	case busy:
	case needed || !next.IsZero() && !next.After(now):
		_, _ = am.startBackup(ctx, backup.StartMarker{}) // failures are reported in the status
	case verify >= 0:
		_, _ = am.startVerifying(ctx, b)
	}
}

// maybeCompactLog starts Catalog.CompactLog in the background if it is due. Compaction resumes where the last run
// stopped, even if that was on another node.
func (am *activeManager) maybeCompactLog() {
	am.refreshMu.Lock()
	cat := am.catalog
	am.refreshMu.Unlock()
	am.mu.Lock()
	defer am.mu.Unlock()
	if cat == nil || am.compacting || time.Since(am.lastCompaction) < compactInterval {
		return
	}
	am.compacting, am.lastCompaction = true, time.Now()
	backups := slices.Clone(am.backups)
	am.tasks.Go(func() {
		if err := cat.CompactLog(am.ctx, backups); err != nil && am.ctx.Err() == nil {
			am.manager.opts.Logger.Warn("failed to clean up the archived log; will retry", "error", err)
		}
		am.mu.Lock()
		defer am.mu.Unlock()
		am.compacting = false
	})
}

func (am *activeManager) delete(ctx context.Context, name string) error {
	defer am.requestRefresh()
	defer am.layersAreCollected.Store(false)
	location, err := am.open()
	if err != nil {
		return err
	}
	if err := backup.Delete(ctx, location, am.clusterID, name); err != nil {
		return err
	}
	am.mu.Lock()
	defer am.mu.Unlock()
	am.backups = slices.DeleteFunc(slices.Clone(am.backups), func(b cluster.Backup) bool { return b.Name == name })
	return nil
}

// deleteOnRequest deletes a backup at a user's request.
func (am *activeManager) deleteOnRequest(ctx context.Context, name string) error {
	am.mu.Lock()
	running := am.running != nil && am.running.Name == name
	ok := slices.ContainsFunc(am.backups, func(b cluster.Backup) bool { return b.Name == name })
	am.mu.Unlock()
	switch {
	case running:
		return fmt.Errorf("backup %s is in use by another operation: wait for it to finish: %w", name, cluster.ErrConflict)
	case !ok:
		return fmt.Errorf("backup %s does not exist: %w", name, cluster.ErrNotFound)
	}
	if err := am.delete(ctx, name); err != nil {
		return backup.ProblemOf(err)
	}
	am.manager.opts.Logger.Info("backup deleted on request", "name", name)
	return nil
}

// lookup returns the complete backup with the given name, which may be "latest".
func (am *activeManager) lookup(name string) (cluster.Backup, error) {
	am.mu.Lock()
	defer am.mu.Unlock()
	i := slices.IndexFunc(am.backups, func(b cluster.Backup) bool { return b.Name == name })
	if name == backup.Latest {
		i = backup.NewestComplete(am.backups)
	}
	switch {
	case i < 0 && name == backup.Latest:
		return cluster.Backup{}, fmt.Errorf("there is no backup yet: %w", cluster.ErrNotFound)
	case i < 0:
		return cluster.Backup{}, fmt.Errorf("backup %s does not exist: %w", name, cluster.ErrNotFound)
	case am.backups[i].Incomplete:
		return cluster.Backup{}, fmt.Errorf("backup %s is incomplete and cannot be restored: %w", name, cluster.ErrConflict)
	}
	return am.backups[i], nil
}

// status returns the known backups, the running operation and the most important problem.
func (am *activeManager) status() *cluster.BackupsStatus {
	am.mu.Lock()
	defer am.mu.Unlock()
	s := &cluster.BackupsStatus{Settings: am.settings, Backups: slices.Clone(am.backups)}
	s.Problem = cmp.Or(am.listProblem, am.lastFailure, am.users.problem.Load())
	s.Others = slices.Clone(am.others)
	if !am.restored {
		backup.MarkEarlier(s.Others, am.settings.Identity, am.backups)
	}
	if !am.lastRefresh.IsZero() {
		s.ListedAt = cluster.MillisOf(am.lastRefresh)
	}
	if am.running != nil {
		running := *am.running
		s.Running = &running
	}
	if next := nextBackup(&am.settings, am.backups, am.since); !next.IsZero() {
		s.Next = cluster.MillisOf(next)
	}
	good := backup.NewestIntact(am.backups)
	if good >= 0 {
		s.ArchivedTo = am.backups[good].RestorableTo
	}
	complete := backup.NewestComplete(am.backups)
	switch {
	case s.Problem != nil:
	case complete >= 0 && backup.IsFuture(max(am.backups[complete].Taken, am.latestLog), am.lastRefresh):
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupInFuture, Message: fmt.Sprintf(
			"the location has data that is dated %s UTC, which is in the future, so schedules and restores use wrong times: set the "+
				"clock if it is behind, and otherwise run kvctl resettime (kubectl kv resettime)",
			backup.TimeOf(max(am.backups[complete].Taken, am.latestLog)).UTC().Format(time.DateTime))}
	case complete >= 0 && complete != good:
		s.Problem = damageProblem(am.backups, complete, good)
	case good >= 0 && am.backups[good].LogDamage != "":
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: fmt.Sprintf(
			"%s: writes after %s UTC cannot be restored until the next backup",
			am.backups[good].LogDamage, backup.TimeOf(s.ArchivedTo).UTC().Format(time.DateTime))}
	case s.Next != 0 && am.lastRefresh.Sub(backup.TimeOf(s.Next)) > maxScheduleDelay:
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupMissed, Message: fmt.Sprintf(
			"the backup scheduled for %s UTC is overdue", backup.TimeOf(s.Next).UTC().Format(time.DateTime))}
	case am.logProblem != nil:
		s.Problem = am.logProblem
	case good >= 0 && am.settings.LogSeconds > 0 && am.lastRefresh.Sub(backup.TimeOf(s.ArchivedTo)) > backup.MaxLogLag:
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupLogBehind, Message: fmt.Sprintf(
			"the log is archived only up to %s: see the node logs for the cause", backup.TimeOf(s.ArchivedTo).UTC().Format(time.DateTime))}
	}
	return s
}

// damageProblem reports the damage to the newest backup and names the newest intact one.
func damageProblem(backups []cluster.Backup, newest, good int) *cluster.BackupProblem {
	damage := fmt.Sprintf("backup %s is damaged: %s", backups[newest].Name, backups[newest].Damage)
	text := damage + "; there is no other intact backup: create one now"
	if good >= 0 {
		text = fmt.Sprintf("%s; the newest intact backup is %s from %s",
			damage, backups[good].Name, backup.TimeOf(backups[good].Taken).UTC().Format(time.RFC3339))
	}
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: text}
}
