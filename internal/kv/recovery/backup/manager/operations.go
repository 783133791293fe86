package manager

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// resumeWindow limits the age at which a backup is restarted after the loss of its manager; see backup.MaxAttempts.
	resumeWindow = time.Hour
	// maxSnapshotsPerBackup bounds the snapshot sets taken for one backup while nodes restart or run out of memory.
	maxSnapshotsPerBackup = 8

	cleanTimeout = 30 * time.Second
)

// startBackup starts a backup in the background. It first writes the start marker, so that writes are not paused for a
// backup that cannot be stored.
func (am *activeManager) startBackup(ctx context.Context, b backup.StartMarker) (*cluster.BackupProgress, error) {
	now := am.now()
	if b.Name == "" && am.isNameTaken(now.UTC().Format(backup.NameLayout)) { // default names have a resolution of one second
		time.Sleep(now.Truncate(time.Second).Add(time.Second).Sub(now))
		now = am.now()
	}
	b.Attempts++
	m, _ := am.manager.opts.Host.Cluster()
	b.Identity, b.RestoredFrom = m.Settings.Backups.Identity, restoredFrom(m)
	if b.At == 0 {
		b.At = cluster.MillisOf(now)
	}
	if b.Name == "" {
		b.Name = now.UTC().Format(backup.NameLayout)
	}
	return am.startTask(ctx, cluster.BackupProgress{Name: b.Name, Started: cluster.MillisOf(now)}, func() (task, error) {
		location, err := am.open()
		if err != nil {
			return nil, err
		}
		dirName := backup.Dir(am.clusterID, b.Name)
		switch _, err = backup.ReadObject(ctx, location, dirName+backup.ManifestFile); {
		case err == nil:
			return nil, fmt.Errorf("a backup named %s already exists: choose another name, or delete it first: %w",
				b.Name, cluster.ErrConflict)
		case !errors.Is(err, bucket.ErrNotFound):
			return nil, err
		}
		marker, err := json.Marshal(b)
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context) error {
			err := am.runBackup(ctx, location, b.Name)
			for try := 1; (errors.Is(err, errNodeLost) || errors.Is(err, errNeedsRoom)) && try < maxSnapshotsPerBackup; try++ {
				am.manager.opts.Logger.Warn("retrying the backup with a new snapshot", "name", b.Name, "error", err)
				err = am.runBackup(ctx, location, b.Name)
			}
			if err != nil && ctx.Err() == nil {
				am.cleanUpFailed(location, b.Name, marker)
			}
			if err == nil && b.DiscardsFuture {
				err = am.discardFuture(ctx, location)
			}
			return err
		}, location.Put(ctx, dirName+backup.StartMarkerFile, strings.NewReader(string(marker)))
	})
}

func (am *activeManager) isNameTaken(name string) bool {
	am.mu.Lock()
	defer am.mu.Unlock()
	return slices.ContainsFunc(am.backups, func(b cluster.Backup) bool { return b.Name == name })
}

// task is a backup or verification that runs in the background.
type task func(ctx context.Context) error

// startTask runs the task returned by prepare in the background. It fails if another task is running or prepare fails.
func (am *activeManager) startTask(
	ctx context.Context, p cluster.BackupProgress, prepare func() (task, error),
) (*cluster.BackupProgress, error) {
	am.mu.Lock()
	if r := am.running; r != nil {
		am.mu.Unlock()
		doing := "created"
		if r.Verifying {
			doing = "verified"
		}
		return nil, fmt.Errorf("backup %s is being %s: try again when it has finished: %w", r.Name, doing, cluster.ErrConflict)
	}
	am.running = &p
	result := p
	am.mu.Unlock()
	do, err := prepare()
	if err != nil {
		if !errors.Is(err, cluster.ErrConflict) {
			err = backup.ProblemOf(err)
		}
		am.finishTask(ctx, &p, err)
		return nil, err
	}
	am.tasks.Go(func() {
		err := do(am.ctx)
		_ = am.refresh(am.ctx) // refresh first, so that the result is visible once the task is done
		am.finishTask(am.ctx, &p, err)
	})
	return &result, nil
}

// finishTask records the outcome of a task and updates the backoff.
func (am *activeManager) finishTask(ctx context.Context, p *cluster.BackupProgress, err error) {
	defer am.requestRefresh()
	am.mu.Lock()
	defer am.mu.Unlock()
	am.running = nil
	am.layersAreCollected.Store(false)
	switch {
	case err == nil:
		am.lastFailure, am.retryAt, am.backoff = nil, time.Time{}, 0
	case ctx.Err() != nil || errors.Is(err, cluster.ErrConflict): // not a backup failure
		am.manager.opts.Logger.Info("backup operation interrupted", "name", p.Name, "error", err)
	default:
		problem := backup.ProblemOf(err)
		am.backoff = min(max(minRetryDelay, 2*am.backoff), maxRetryDelay)
		am.lastFailure, am.retryAt = problem, time.Now().Add(am.backoff)
		am.manager.counts.inc(problem.Reason)
		am.manager.opts.Logger.Error("backup operation failed",
			"name", p.Name, "verifying", p.Verifying, "reason", problem.Reason, "error", problem.Message)
	}
}

// setProgress updates the progress of the running task.
func (am *activeManager) setProgress(done, total uint64) {
	am.mu.Lock()
	defer am.mu.Unlock()
	if am.running != nil {
		am.running.Done, am.running.Total = done, total
	}
}

// runBackup takes a snapshot set, uploads it, and saves the manifest.
func (am *activeManager) runBackup(ctx context.Context, location bucket.Bucket, name string) error {
	start := time.Now()
	set, err := am.manager.snapshotter.Take(ctx)
	if err != nil {
		return err
	}
	defer set.Close()
	m := &backup.Manifest{
		Name: name, ClusterID: am.clusterID, Attempt: set.Name, Version: am.manager.opts.Version,
		Taken: set.Taken, Partitions: set.Partitions, History: set.History,
	}
	keys, total := uint64(0), uint64(0)
	for _, p := range m.Partitions {
		keys += p.Keys
		total += p.Bytes
	}
	am.manager.opts.Logger.Info("backup: all partitions are frozen", "name", name, "keys", keys, "bytes", total, "stood", set.PauseDuration)
	am.setProgress(0, total)
	am.mu.Lock()
	to := backup.UploadRequest{Location: am.settings.Location, ClusterID: am.clusterID, Backup: name, Attempt: set.Name}
	am.mu.Unlock()
	if to.Layers, err = am.requestLayers(ctx, location, set, &to); err != nil {
		return err
	}
	if err := set.Upload(ctx, to, func(done uint64) { am.setProgress(done, total) }); err != nil {
		return err
	}
	if err := backup.RequireLayers(ctx, location, m); err != nil {
		return err
	}
	m.Format = backup.FormatFor(m.History, m.Partitions)
	// The current map's format is at least the format of any entry written before the snapshots.
	now, _ := am.manager.opts.Host.Cluster()
	m.BatchFormat, m.Databases = now.Format(), m.Partitions[0].LayoutChange.Or(now.Databases)
	if now.BeganAsStandby() {
		m.Lineage = now.Lineage()
	}
	m.Identity, m.Spec = now.Settings.Backups.Identity, now.Settings.Backups.Spec
	m.RestoredFrom, m.LogSeconds = restoredFrom(now), now.Settings.Backups.LogSeconds
	if err := am.manager.confirmPrimary(ctx, location); err != nil {
		return err
	}
	if err := am.commit(ctx, location, m); err != nil {
		return err
	}
	am.manager.opts.Logger.Info("backup completed",
		"name", name, "place", location.String(), "keys", keys, "bytes", total, "took", time.Since(start).Round(time.Millisecond))
	return nil
}

// restoredFrom returns the ID of the cluster from whose backup a cluster was restored, or "".
func restoredFrom(m *cluster.Map) (id string) {
	if m.Restore != nil {
		id, _, _ = strings.Cut(m.Restore.Backup, "/")
	}
	return id
}

// commit saves the manifest. If the previous manager was only disconnected, it may have completed the same backup, in
// which case its attempt wins.
func (am *activeManager) commit(ctx context.Context, location bucket.Bucket, m *backup.Manifest) error {
	if err := m.Save(ctx, location); err != nil {
		other, loadErr := backup.Load(ctx, location, m.ClusterID, m.Name)
		if loadErr != nil {
			return err
		}
		m = other
	}
	if err := backup.MarkComplete(ctx, location, m); err != nil {
		am.manager.opts.Logger.Warn("failed to mark a backup as complete; it can be restored nevertheless", "name", m.Name, "error", err)
	}
	if err := removeOtherAttempts(ctx, location, m); err != nil {
		am.manager.opts.Logger.Warn("failed to delete the leftovers of earlier attempts; they remain until the backup is deleted",
			"name", m.Name, "error", err)
	}
	return nil
}

// removeOtherAttempts deletes the snapshots of all attempts except the manifest's.
func removeOtherAttempts(ctx context.Context, location bucket.Bucket, m *backup.Manifest) error {
	dirName := backup.Dir(m.ClusterID, m.Name)
	names, err := backup.ListNames(ctx, location, dirName)
	for _, name := range names {
		if attempt, _, isState := strings.Cut(name[len(dirName):], "/"); isState && attempt != m.Attempt {
			err = errors.Join(err, location.Delete(ctx, name))
		}
	}
	return err
}

// cleanUpFailed deletes the objects of a failed backup. Any that remain expire after incompleteRetention.
func (am *activeManager) cleanUpFailed(location bucket.Bucket, name string, note []byte) {
	ctx, cancel := context.WithTimeout(am.ctx, cleanTimeout)
	defer cancel()
	if err := deleteFailed(ctx, location, am.clusterID, name, note); err != nil {
		am.manager.opts.Logger.Warn("failed to delete the leftovers of a failed backup; will retry after a day", "name", name, "error", err)
	}
}

// deleteFailed deletes a failed backup, given the start marker that its attempt wrote. During a leader change another manager
// can restart or complete the same backup, and then it deletes nothing. Every manager writes its marker before it uploads, so
// objects that were listed while the marker was still ours do not belong to a later attempt.
func deleteFailed(ctx context.Context, b bucket.Bucket, clusterID, name string, marker []byte) error {
	dir := backup.Dir(clusterID, name)
	names, err := backup.ListNames(ctx, b, dir)
	if err != nil || slices.Contains(names, dir+backup.ManifestFile) || !slices.Contains(names, dir+backup.StartMarkerFile) {
		return err
	}
	if current, err := backup.ReadObject(ctx, b, dir+backup.StartMarkerFile); err != nil || !bytes.Equal(current, marker) {
		return err
	}
	return backup.DeleteAll(ctx, b, names)
}

// restartInterrupted restarts the backup that the previous manager left unfinished, if any.
func (am *activeManager) restartInterrupted(ctx context.Context) {
	am.mu.Lock()
	backups := slices.Clone(am.backups)
	am.mu.Unlock()
	if len(backups) == 0 || !backups[0].Incomplete {
		return
	}
	location, err := am.open()
	if err != nil {
		return
	}
	b, err := backup.LoadMarker(ctx, location, am.clusterID, backups[0].Name)
	if err != nil || b.Attempts >= backup.MaxAttempts || am.now().Sub(backup.TimeOf(b.At)) > resumeWindow {
		return
	}
	b.Name = backups[0].Name
	am.manager.opts.Logger.Info("restarting a backup because the previous backup manager stopped or lost leadership",
		"name", b.Name, "attempt", b.Attempts+1)
	_, _ = am.startBackup(ctx, b) // failures are reported in the status
}

// startVerifying starts verifying a backup in the background.
func (am *activeManager) startVerifying(ctx context.Context, b cluster.Backup) (*cluster.BackupProgress, error) {
	p := cluster.BackupProgress{Name: b.Name, Verifying: true, Started: cluster.MillisOf(am.now()), Total: b.Bytes}
	return am.startTask(ctx, p, func() (task, error) {
		location, err := am.open()
		if err != nil {
			return nil, err
		}
		m, err := backup.Load(ctx, location, am.clusterID, b.Name)
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context) error {
			throttled := pacedBucket{location, am.manager.opts.Host.Pace()}
			now, _ := am.manager.opts.Host.Cluster()
			scope := restore.LogScope{Until: am.nextIntactAfter(m.Taken), Archiving: now.Settings.Backups.LogSeconds > 0}
			memory, release := am.manager.opts.Host.BorrowMemory(restore.VerifyMemory(m))
			defer release()
			return restore.VerifyWith(ctx, throttled, m, scope, memory, func(done uint64) { am.setProgress(done, b.Bytes) })
		}, nil
	})
}

// nextIntactAfter returns the time of the first intact backup after t, or 0.
func (am *activeManager) nextIntactAfter(t cluster.Millis) (next cluster.Millis) {
	am.mu.Lock()
	defer am.mu.Unlock()
	for _, b := range am.backups {
		if b.Taken > t && !b.Incomplete && b.Damage == "" {
			next = b.Taken
		}
	}
	return next
}

// pacedBucket throttles reads so that they yield to client requests.
type pacedBucket struct {
	bucket.Bucket
	yield func()
}

// Get implements bucket.Bucket.
func (p pacedBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := p.Bucket.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return pacedReader{r, p.yield}, nil
}

type pacedReader struct {
	io.ReadCloser
	yield func()
}

// Read implements io.Reader.
func (p pacedReader) Read(b []byte) (int, error) {
	n, err := p.ReadCloser.Read(b)
	p.yield()
	return n, err
}
