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
	lookEvery = time.Minute
	// refreshTimeout is how long a listing of the backups may stall. It also bounds the scan of the archived log.
	lookTimeout = 30 * time.Second
	// expiryTimeout bounds the deletion of expired backups after a refresh.
	expiryTimeout = 5 * time.Minute
	// othersEvery is how often the other clusters in the location are listed, and othersTimeout bounds that.
	othersEvery, othersTimeout = time.Hour, 15 * time.Second
	// compactInterval is how often the archived log is compacted.
	tidyEvery = 20 * time.Minute
	// maxLogLag is how far the archived log may lag before the status reports a problem.
	behind = 3 * time.Minute
	// minBaseInterval is the minimum time between base backups for the archived log, so that a node that cannot archive
	// its log does not fill the location.
	baseEvery = 10 * time.Minute
	// maxScheduleDelay is how late a scheduled backup may be before the status reports a problem.
	overdue = time.Hour
	// Retries back off exponentially between these bounds.
	firstRetry, longestRetry = 30 * time.Second, 10 * time.Minute

	latest = "latest"
)

// activeManager is the state of a Manager while it is active for one backup location.
type office struct {
	k         *Keeper
	clusterID string
	since     time.Time
	ctx       context.Context // canceled on deactivation
	end       context.CancelFunc

	lookedOnce chan struct{} // closed after the first refresh
	looking    sync.Mutex    // held during a refresh
	shelf      *Shelf        // guarded by refreshMu
	nextOthers time.Time     // when to list the other clusters again; guarded by refreshMu
	restored   bool          // the cluster was restored from a backup

	mu        sync.Mutex // guards the fields below
	settings  cluster.Backups
	backups   []cluster.Backup // newest first
	looked    time.Time        // when backups was listed; zero if never
	nextLook  time.Time
	needed    bool                   // the archived log needs a base backup, regardless of the schedule
	unread    *cluster.BackupProblem // why the last refresh failed
	logUnread *cluster.BackupProblem // why the last refresh could not read the archived log
	others    []cluster.BackupSource // the other clusters in the location
	tidying   bool                   // a log compaction is running
	tidied    time.Time              // when the last compaction started
	running   *cluster.BackupProgress
	failed    *cluster.BackupProblem // why the last operation failed
	retry     time.Time              // no operation starts automatically before this time
	pause     time.Duration          // the delay that produced retryAt

	tasks sync.WaitGroup // background operations
}

func newOffice(k *Keeper, m *cluster.Map) *office {
	o := &office{k: k, clusterID: m.ClusterID, since: time.Now(), settings: m.Settings.Backups, lookedOnce: make(chan struct{})}
	o.restored = m.Restore != nil
	o.ctx, o.end = context.WithCancel(context.Background())
	return o
}

func (o *office) setSettings(s cluster.Backups) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.settings = s
}

// open opens the backup location.
func (o *office) open() (bucket.Bucket, error) {
	o.mu.Lock()
	place := o.settings.Place
	o.mu.Unlock()
	return o.k.o.OpenBackups(place)
}

// tick performs the work that is due. Only Run calls it.
func (o *office) work(ctx context.Context) {
	o.mu.Lock()
	due := !time.Now().Before(o.nextLook)
	o.mu.Unlock()
	if due {
		first := o.isFirstLook()
		if o.look(ctx) != nil {
			return
		}
		o.removeExpired(ctx)
		o.tidyLog()
		if first {
			o.takeUp(ctx)
		}
	}
	o.beginWhatIsDue(ctx)
}

func (o *office) isFirstLook() bool {
	select {
	case <-o.lookedOnce:
		return false
	default:
		return true
	}
}

// refresh reloads the list of backups from the location.
func (o *office) look(ctx context.Context) error {
	o.looking.Lock()
	defer o.looking.Unlock()
	if o.isFirstLook() {
		defer close(o.lookedOnce)
	}
	all, err := o.list(ctx)
	var logErr error
	if err == nil {
		logErr = o.followLog(ctx, all)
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
		if o.unread == nil || o.unread.Reason != problem.Reason {
			o.k.o.Logger.Error("failed to read the backup location; will retry", "reason", problem.Reason, "error", problem.Message)
		}
		o.k.counts.fail(problem.Reason)
		o.unread, o.nextLook = problem, time.Now().Add(firstRetry)
		return problem
	}
	if o.logUnread = nil; logErr != nil {
		o.logUnread = &cluster.BackupProblem{
			Reason: cluster.BackupLogBehind, Message: "the archived log cannot be read: " + ProblemOf(logErr).Message,
		}
		o.k.counts.fail(cluster.BackupLogBehind)
		keepRestorableTo(backups, o.backups)
	}
	o.backups, o.unread, o.looked = backups, nil, time.Now()
	newest := newestWhole(backups)
	lately := newest >= 0 && o.looked.Sub(timeOf(backups[newest].Taken)) < baseEvery
	o.needed = o.settings.LogSeconds > 0 && !lately && o.shelf.NeedsBase(backups)
	o.nextLook = o.looked.Add(lookEvery)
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
func (o *office) list(ctx context.Context) ([]described, error) {
	if o.shelf == nil {
		place, err := o.open()
		if err != nil {
			return nil, err
		}
		o.shelf = NewShelf(place, o.clusterID)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(lookTimeout, func() { cancel(context.DeadlineExceeded) })
	defer watchdog.Stop()
	o.shelf.progress = func() { watchdog.Reset(lookTimeout) }
	all, err := o.shelf.describeAll(ctx)
	if errors.Is(err, context.Canceled) {
		err = fmt.Errorf("%s: %w", o.shelf.bucket, context.Cause(ctx))
	}
	if err != nil {
		o.shelf = nil
	}
	return all, err
}

// scanLog determines how far the archived log extends each backup. Objects read before a timeout stay cached for the
// next refresh.
func (o *office) followLog(ctx context.Context, all []described) error {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	return o.shelf.follow(ctx, all)
}

// listOthers lists the other clusters in the location, if that is due.
func (o *office) listOthers(ctx context.Context) {
	if time.Now().Before(o.nextOthers) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	others, err := Sources(ctx, o.shelf.bucket, o.clusterID)
	if err != nil {
		o.nextOthers = time.Now().Add(longestRetry)
		o.k.o.Logger.Warn("failed to list the other clusters in the backup location", "error", err)
		return
	}
	o.nextOthers = time.Now().Add(othersEvery)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.others = others
}

// requestRefresh schedules an immediate refresh.
func (o *office) changed() {
	o.mu.Lock()
	o.nextLook = time.Time{}
	o.mu.Unlock()
	o.k.wakeUp()
}

// startDueOperation starts a backup or a verification if one is due.
func (o *office) beginWhatIsDue(ctx context.Context) {
	now := time.Now()
	o.mu.Lock()
	busy := o.running != nil || now.Before(o.retry) || o.unread != nil || !now.Before(o.nextLook)
	needed := o.needed
	next, verify := nextBackup(&o.settings, o.backups, o.since), toVerify(&o.settings, o.backups, now)
	var b cluster.Backup
	if verify >= 0 {
		b = o.backups[verify]
	}
	o.mu.Unlock()
	switch {
	case busy:
	case needed || !next.IsZero() && !next.After(now):
		_, _ = o.start(ctx, begun{}) // failures are reported in the status
	case verify >= 0:
		_, _ = o.startVerifying(ctx, b)
	}
}

// removeExpired deletes expired backups.
func (o *office) removeExpired(ctx context.Context) {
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
			o.k.o.Logger.Warn("failed to delete an old backup; will retry", "name", b.Name, "error", err)
			return
		}
		o.k.o.Logger.Info("old backup deleted", "name", b.Name, "taken", timeOf(b.Taken).UTC(), "incomplete", b.Incomplete)
	}
}

// maybeCompactLog starts Catalog.CompactLog in the background if it is due. Compaction resumes where the last run
// stopped, even if that was on another node.
func (o *office) tidyLog() {
	o.looking.Lock()
	shelf := o.shelf
	o.looking.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	if shelf == nil || o.tidying || time.Since(o.tidied) < tidyEvery {
		return
	}
	o.tidying, o.tidied = true, time.Now()
	backups := slices.Clone(o.backups)
	o.tasks.Go(func() {
		if err := shelf.TidyLog(o.ctx, backups); err != nil && o.ctx.Err() == nil {
			o.k.o.Logger.Warn("failed to clean up the archived log; will retry", "error", err)
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		o.tidying = false
	})
}

func (o *office) delete(ctx context.Context, name string) error {
	defer o.changed()
	place, err := o.open()
	if err != nil {
		return err
	}
	if err := Delete(ctx, place, o.clusterID, name); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.backups = slices.DeleteFunc(slices.Clone(o.backups), func(b cluster.Backup) bool { return b.Name == name })
	return nil
}

// deleteOnRequest deletes a backup at a user's request.
func (o *office) remove(ctx context.Context, name string) error {
	o.mu.Lock()
	running := o.running != nil && o.running.Name == name
	there := slices.ContainsFunc(o.backups, func(b cluster.Backup) bool { return b.Name == name })
	o.mu.Unlock()
	switch {
	case running:
		return fmt.Errorf("backup %s is in use by another operation: wait for it to finish: %w", name, cluster.ErrConflict)
	case !there:
		return fmt.Errorf("backup %s does not exist: %w", name, cluster.ErrNotFound)
	}
	if err := o.delete(ctx, name); err != nil {
		return ProblemOf(err)
	}
	o.k.o.Logger.Info("backup deleted on request", "name", name)
	return nil
}

// lookup returns the complete backup with the given name, which may be "latest".
func (o *office) named(name string) (cluster.Backup, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.backups, func(b cluster.Backup) bool { return b.Name == name })
	if name == latest {
		i = newestWhole(o.backups)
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
func (o *office) status() *cluster.BackupsStatus {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &cluster.BackupsStatus{Settings: o.settings, Backups: slices.Clone(o.backups), Problem: cmp.Or(o.unread, o.failed)}
	s.Others = slices.Clone(o.others)
	if !o.restored {
		markEarlier(s.Others, o.settings.Identity, o.backups)
	}
	if !o.looked.IsZero() {
		s.Looked = cluster.MillisOf(o.looked)
	}
	if o.running != nil {
		running := *o.running
		s.Running = &running
	}
	if next := nextBackup(&o.settings, o.backups, o.since); !next.IsZero() {
		s.Next = cluster.MillisOf(next)
	}
	good := newestGood(o.backups)
	if good >= 0 {
		s.ArchivedTo = o.backups[good].RestorableTo
	}
	whole := newestWhole(o.backups)
	switch {
	case s.Problem != nil:
	case whole >= 0 && whole != good:
		s.Problem = damage(o.backups, whole, good)
	case s.Next != 0 && o.looked.Sub(timeOf(s.Next)) > overdue:
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupMissed, Message: fmt.Sprintf(
			"the backup scheduled for %s UTC is overdue", timeOf(s.Next).UTC().Format(time.DateTime))}
	case o.logUnread != nil:
		s.Problem = o.logUnread
	case good >= 0 && o.settings.LogSeconds > 0 && o.looked.Sub(timeOf(s.ArchivedTo)) > behind:
		s.Problem = &cluster.BackupProblem{Reason: cluster.BackupLogBehind, Message: fmt.Sprintf(
			"the log is archived only up to %s: see the node logs for the cause", timeOf(s.ArchivedTo).UTC().Format(time.DateTime))}
	}
	return s
}

// damageProblem reports the damage to the newest backup and names the newest intact one.
func damage(backups []cluster.Backup, newest, good int) *cluster.BackupProblem {
	text := backups[newest].Damage + "; there is no other intact backup: create one now"
	if good >= 0 {
		text = fmt.Sprintf("%s; the newest intact backup is %s from %s",
			backups[newest].Damage, backups[good].Name, timeOf(backups[good].Taken).UTC().Format(time.RFC3339))
	}
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: text}
}
