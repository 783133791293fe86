package manager

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const (
	// usersCheckInterval is how often the recorder checks that the location still has the latest record, and deletes expired ones.
	usersCheckInterval = time.Hour
	// usersRetryDelay is the delay after a failure, and usersTimeout bounds an attempt.
	usersRetryDelay, usersTimeout = 5 * time.Second, 30 * time.Second
	// usersStopTimeout bounds the last attempt of a recorder that is stopping.
	usersStopTimeout = 5 * time.Second
)

// userRecorder stores each user list of the cluster in the backup location while a Manager is active. It has a goroutine of its own, so
// that a revocation waits for no listing of backups. A change of users never waits for it, because that must work without the bucket.
type userRecorder struct {
	manager   *Manager
	clusterID string
	location  cluster.BackupLocation
	problem   atomic.Pointer[cluster.BackupProblem] // why the last attempt failed

	// The remaining fields are owned by run.

	initial   uint64 // the revision when the recorder started
	recorded  []byte // the last list that needs no record anymore
	last      backup.UserRecordKey
	nextCheck time.Time // last is valid until then
}

// run records the users until ctx is canceled.
func (r *userRecorder) run(ctx context.Context) {
	r.initial = r.manager.opts.Users.Users().Revision()
	for ctx.Err() == nil {
		delay, changed := time.Until(r.nextCheck), r.manager.usersChanged.next()
		if err := r.attempt(ctx, usersTimeout); err != nil && ctx.Err() == nil {
			delay = usersRetryDelay
		} else if delay <= 0 {
			delay = usersCheckInterval
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(delay):
		}
	}
	_ = r.attempt(context.WithoutCancel(ctx), usersStopTimeout) // there may be no next manager; it has logged any failure
}

// attempt records the current users if that is due, and reports a failure.
func (r *userRecorder) attempt(parent context.Context, timeout time.Duration) error {
	users := r.manager.opts.Users.Users()
	if users.Revision() == 0 || (bytes.Equal(users.Encode(), r.recorded) && time.Now().Before(r.nextCheck)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(parent, timeout)
	defer cancel()
	err := r.record(ctx, users)
	if errors.Is(err, bucket.ErrExists) { // from the previous manager, or from an attempt whose response was lost
		r.nextCheck = time.Time{}
		err = r.record(ctx, users)
	}
	if err == nil {
		r.recorded = users.Encode()
		r.problem.Store(nil)
		return nil
	}
	r.nextCheck = time.Time{}
	if parent.Err() != nil || errors.Is(err, cluster.ErrConflict) { // the cluster is no longer the primary
		return err
	}
	cause := backup.ProblemOf(err)
	problem := &cluster.BackupProblem{Reason: cause.Reason, Message: "the latest users are not in the backup location: " + cause.Message}
	if r.problem.Swap(problem) == nil {
		r.manager.opts.Logger.Error("failed to store the users in the backup location; will retry", "error", cause.Message)
	}
	return err
}

func (r *userRecorder) record(ctx context.Context, users *access.Users) error {
	b, err := r.manager.opts.OpenBackups(r.location)
	if err != nil {
		return err
	}
	if time.Now().Before(r.nextCheck) && users.Revision() > r.last.Revision {
		return r.write(ctx, b, r.last.Generation, users)
	}
	all, err := backup.ListUserRecords(ctx, b, r.clusterID)
	if err != nil {
		return err
	}
	r.last, r.nextCheck = backup.UserRecordKey{}, time.Now().Add(usersCheckInterval)
	if len(all) > 0 {
		r.last = all[len(all)-1].UserRecordKey
	}
	defer r.removeExpired(ctx, b, all)
	if users.Revision() > r.last.Revision {
		return r.write(ctx, b, r.last.Generation, users)
	}
	if found, err := r.isAmong(ctx, b, all, users); found || err != nil {
		return err
	}
	// The location is ahead. Unless this node is behind, the cluster has been rolled back, or the last record is corrupt.
	current, err := r.manager.opts.Users.ChangeUsers(ctx, cluster.ChangeUsers{})
	if err != nil {
		return err
	}
	if current.Revision != users.Revision() {
		return errors.New("this node has not applied them yet")
	}
	return r.write(ctx, b, r.last.Generation+1, users)
}

// isAmong reports whether the records make another one unnecessary. A rollback is no change of users, so the list with which the
// recorder has started need not be the last one. What was revoked after it then stays revoked in a restore.
func (r *userRecorder) isAmong(ctx context.Context, b bucket.Bucket, all []backup.ListedUserRecord, users *access.Users) (bool, error) {
	if users.Revision() != r.initial {
		all = all[len(all)-1:]
	}
	for _, listed := range slices.Backward(all) {
		if listed.Revision != users.Revision() {
			continue
		}
		stored, err := backup.LoadUserRecord(ctx, b, listed.UserRecordKey)
		if backup.IsUnusableRecord(err) {
			return false, nil
		}
		if err != nil || bytes.Equal(stored.Users, users.Encode()) {
			return err == nil, err
		}
	}
	return false, nil
}

func (r *userRecorder) write(ctx context.Context, b bucket.Bucket, generation uint64, users *access.Users) error {
	if err := r.manager.confirmPrimary(ctx, b); err != nil {
		return err
	}
	o := &r.manager.opts
	m, _ := o.Host.Cluster()
	record := &backup.UserRecord{
		Format: backup.UserRecordFormat, Version: o.Version, At: cluster.MillisOf(o.Now()), Identity: m.Settings.Backups.Identity,
		RestoredFrom: restoredFrom(m), Users: users.Encode(),
	}
	key := backup.UserRecordKey{ClusterID: r.clusterID, Generation: generation, Revision: users.Revision()}
	if err := record.Save(ctx, b, key); err != nil {
		return err
	}
	r.last = key
	return nil
}

// removeExpired deletes the records that were replaced before the retention period began.
func (r *userRecorder) removeExpired(ctx context.Context, b bucket.Bucket, all []backup.ListedUserRecord) {
	m, _ := r.manager.opts.Host.Cluster()
	days := m.Settings.Backups.KeepDays
	var names []string
	for i := 1; days > 0 && i < len(all) && all[i].Modified.AddDate(0, 0, days).Before(r.manager.opts.Now()); i++ {
		names = append(names, all[i-1].Name())
	}
	if err := backup.DeleteAll(ctx, b, names); err != nil && ctx.Err() == nil {
		r.manager.opts.Logger.Warn("failed to delete old records of the users; will retry", "error", err)
	}
}

// broadcast wakes any number of goroutines. The zero value is ready to use.
type broadcast struct{ current atomic.Pointer[chan struct{}] }

// next returns a channel that the next call of signal closes.
func (b *broadcast) next() <-chan struct{} {
	for {
		if c := b.current.Load(); c != nil {
			return *c
		}
		b.current.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

func (b *broadcast) signal() {
	if c := b.current.Swap(nil); c != nil {
		close(*c)
	}
}
