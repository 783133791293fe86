package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// The nodes make the backups, keep to the schedule and look at what is in the place. The
// operator tells them what spec.backup says, by way of the cluster map, gives them what they need
// to get there, and shows what they say.

// backupLook is how often the nodes are asked for the backups, and backupWatch the same while
// one is being made or somebody waits for one.
const (
	backupLook  = 30 * time.Second
	backupWatch = 3 * time.Second
)

// backupNews is what the nodes last said of the backups.
type backupNews struct {
	mu     sync.Mutex
	status *cluster.BackupsStatus // nil: they did not say
	err    error
	asked  time.Time
	// changed is when something was done that earlier answers know nothing of.
	changed time.Time
	// doubted is the last look at the place before a backup could not be deleted there.
	doubted cluster.Millis
}

// get returns the last answer, and whether it is fresh enough.
func (n *backupNews) get(now time.Time, fresh time.Duration) (status *cluster.BackupsStatus, ok bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.status, !n.asked.IsZero() && now.Sub(n.asked) < fresh && !n.asked.Before(n.changed), n.err
}

func (n *backupNews) set(asked time.Time, status *cluster.BackupsStatus, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !asked.Before(n.changed) && !asked.Before(n.asked) {
		n.status, n.err, n.asked = status, err, asked
	}
}

// outdate has the nodes asked anew before anybody believes anything.
func (n *backupNews) outdate(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changed = now
}

// doubt notes that a backup could not be deleted after that look at the place.
func (n *backupNews) doubt(looked cluster.Millis) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doubted = looked
}

// doubts tells whether the place has not been read since. Nodes that cannot read it go on telling
// what they saw last.
func (n *backupNews) doubts(looked cluster.Millis) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return looked == n.doubted
}

// backupsOf returns what the nodes of a KVCluster say of its backups. An answer is used for as
// long as fresh.
func (r *Reconciler) backupsOf(ctx context.Context, key types.NamespacedName, fresh time.Duration) (*cluster.BackupsStatus, error) {
	one := r.planes.get(key)
	if one == nil {
		return nil, errNoDoor
	}
	now := r.Clock()
	if status, ok, err := one.backups.get(now, fresh); ok {
		return status, err
	}
	status, err := ask(ctx, r, key.Namespace, one.door.Load(), false, func(ctx context.Context, n cluster.BackupAdmin) (*cluster.BackupsStatus, error) {
		return n.BackupsStatus(ctx)
	})
	if !errors.Is(err, errBusy) && ctx.Err() == nil {
		one.backups.set(now, status, err)
	}
	return status, err
}

// backupSight is what is known of the backups of a cluster that should have some.
type backupSight struct {
	place   cluster.BackupPlace    // where they should be, as the nodes see it
	refused *refusal               // why they are not made as spec.backup asks
	status  *cluster.BackupsStatus // what the nodes say; nil if they do not
	silence string                 // why they do not
}

// lookAtBackups asks the nodes what is in the place of the backups, and decides what the pods
// need to get there.
func (r *Reconciler) lookAtBackups(ctx context.Context, s *scope) error {
	wish := s.kvc.Spec.Backup
	if wish == nil {
		return nil
	}
	sight := &backupSight{place: placeOf(&wish.BackupPlace, wish.Encryption, objects.BackupURL)}
	s.backups = sight
	var err error
	s.backupPlace, err = r.reachBackups(ctx, s)
	if sight.refused = refused(err); err != nil && sight.refused == nil {
		return err
	}
	if _, err := backupSettings(wish); err != nil {
		sight.refused = refused(err)
	}
	if old := s.withoutBackups(); old != "" {
		sight.refused = &refusal{reasonImageTooOld, fmt.Sprintf("image %s does not support backups: set spec.image to a newer image", old)}
	}
	if s.restart.stopped || s.plane == nil || !s.plane.Initialized {
		return nil
	}
	fresh := backupLook
	if last, _, _ := r.planes.of(s.kvc).backups.get(r.Clock(), backupLook); last != nil && last.Running != nil {
		fresh = backupWatch
	}
	sight.status, err = r.backupsOf(ctx, s.key(), fresh)
	if err != nil {
		sight.silence = "cannot get the list of backups from the nodes: " + err.Error()
		return nil
	}
	before, last := s.before.Backup, newestWhole(sight.status)
	if before != nil && last != nil && (before.Last == nil || before.Last.Before(apiTime(last.Taken))) {
		r.event(s, corev1.EventTypeNormal, "BackupMade", "Backup", "backup %s completed with %s (%s), as of %s", last.Name, units.Plural(last.Keys, "key"), units.Bytes(last.Bytes), clockTime(last.Taken))
	}
	return nil
}

// podsReachBackups tells whether all pods have what spec.backup names. Nodes hear of a new place
// when that is so: a backup that begins while pods are replaced would find no credentials.
func (s *scope) podsReachBackups() bool {
	if s.kvc.Spec.Backup == nil {
		return true
	}
	for _, pod := range s.pods {
		if objects.BackupOfPod(pod) != objects.PlaceOf(&s.kvc.Spec.Backup.BackupPlace) {
			return false
		}
	}
	return true
}

// withoutBackups is the image of a node that knows nothing of backups; empty if all do.
func (s *scope) withoutBackups() string {
	for _, name := range s.podNames() {
		if n, ok := s.heard[name]; ok && n.BackupFormat == 0 {
			return s.podNamed(name).Spec.Containers[0].Image
		}
	}
	return ""
}

// reachBackups returns what pods should have to get to the place of the backups. Pods that run
// keep what they have as long as a Secret or volume is missing: none is broken by it.
func (r *Reconciler) reachBackups(ctx context.Context, s *scope) (objects.Place, error) {
	wish := objects.PlaceOf(&s.kvc.Spec.Backup.BackupPlace)
	var live objects.Place
	if s.statefulSet != nil {
		live = objects.BackupOf(s.statefulSet)
	}
	if wish.ClaimName != live.ClaimName && wish.ClaimName != "" {
		claim, err := find(ctx, r.Reader, &corev1.PersistentVolumeClaim{}, s.kvc.Namespace, wish.ClaimName)
		switch {
		case err != nil:
			return live, err
		case claim == nil:
			return live, refusal{reasonNoVolumeClaim, fmt.Sprintf("PersistentVolumeClaim %s not found: create it with access mode ReadWriteMany", wish.ClaimName)}
		case s.wanted() > 1 && !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany):
			return live, refusal{reasonNoVolumeClaim, fmt.Sprintf("the pods cannot share the volume of PersistentVolumeClaim %s: it needs the access mode ReadWriteMany", wish.ClaimName)}
		}
	}
	if wish.SecretName != "" {
		secret, err := r.secrets.get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: wish.SecretName})
		switch {
		case err != nil:
			return live, err
		case secret == nil && s.statefulSet != nil:
			return live, noBucketSecret(wish.SecretName)
		case secret == nil: // new pods find it as soon as it is there
			return wish, noBucketSecret(wish.SecretName)
		}
	}
	return wish, nil
}

func noBucketSecret(name string) refusal {
	return refusal{reasonCredentialsUnusable, fmt.Sprintf("Secret %s not found: create it with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", name)}
}

// refused returns the refusal that an error is; nil if it is none.
func refused(err error) *refusal {
	if r, ok := errors.AsType[refusal](err); ok {
		return &r
	}
	return nil
}

// placeOf translates a place. seen turns its URL into what the nodes see.
func placeOf(p *v1alpha1.BackupPlace, e v1alpha1.BackupEncryptionSpec, seen func(url string) string) cluster.BackupPlace {
	return cluster.BackupPlace{URL: seen(p.URL), Endpoint: p.Endpoint, Region: p.Region, KMSKey: e.KMSKey}
}

// backupSettings translates spec.backup. The error is a refusal: the schema cannot see
// everything that is wrong with a schedule.
func backupSettings(wish *v1alpha1.BackupSpec) (cluster.Backups, error) {
	if wish == nil {
		return cluster.Backups{}, nil
	}
	b := cluster.Backups{
		Place: placeOf(&wish.BackupPlace, wish.Encryption, objects.BackupURL), Schedule: ptr.Deref(wish.Schedule, ""),
		KeepDays: int(ptr.Deref(wish.Keep.Days, 0)), KeepAtLeast: int(wish.Keep.AtLeast),
	}
	if wish.Verify != v1alpha1.VerifyNever {
		b.Verify = cluster.VerifyInterval(wish.Verify)
	}
	if wish.Log != nil {
		b.LogSeconds = max(2, int(wish.Log.Every.Seconds()))
	}
	if b.Schedule == "" {
		return b, nil
	}
	if _, err := cluster.ParseSchedule(b.Schedule); err != nil {
		return b, refusal{reasonScheduleInvalid, "the previous backup settings remain in effect: " + err.Error()}
	}
	return b, nil
}

// backedUp: the cluster could be restored, by what is in the place.
func (s situation) backedUp() verdict {
	b := s.backups
	switch {
	case s.deleting:
		return no(reasonDeleting, "the cluster is being deleted; its backups are kept")
	case s.restart.stopped:
		return unknown(reasonStopped, "the nodes are stopped, so backups are not checked; existing backups are kept")
	case b.refused != nil:
		return no(b.refused.reason, "%s", b.refused.message)
	case s.plane == nil:
		return s.notObserved()
	case !s.plane.Initialized:
		return no(reasonStarting, "%s", s.startingMessage())
	case b.status == nil:
		return unknown(reasonNodesUnreachable, "%s", b.silence)
	case b.status.Settings.Place != b.place:
		return unknown(reasonNotObserved, "the nodes have not read %s yet", b.place.URL)
	}
	last := newestWhole(b.status)
	switch p := b.status.Problem; {
	case p != nil && last != nil:
		return no(string(p.Reason), "%s. The newest complete backup was taken at %s", p.Message, clockTime(last.Taken))
	case p != nil:
		return no(string(p.Reason), "%s. There is no complete backup", p.Message)
	case b.status.Looked == 0:
		return unknown(reasonNotObserved, "the nodes have not read %s yet", b.place.URL)
	case last == nil && b.status.Running != nil:
		return no(reasonFirstBackup, "the first backup is in progress")
	case last == nil && b.status.Next == 0:
		return no(string(cluster.BackupNotFound), "there are no backups and no schedule: create a KVBackup to take one")
	case last == nil:
		return no(reasonFirstBackup, "there is no backup yet: the first is scheduled for %s. Create a KVBackup to take one now", clockTime(b.status.Next))
	case last.Damage != "":
		return no(string(cluster.BackupDamaged), "backup %s, taken at %s, cannot be restored: %s", last.Name, clockTime(last.Taken), last.Damage)
	}
	return yes(reasonRestorable, "the newest backup was taken at %s%s", clockTime(last.Taken), readBack(b.status))
}

// reportEarlierBackups sets or removes the condition EarlierBackups. While the nodes say nothing it stays as it is.
func (s *scope) reportEarlierBackups(conditions *[]metav1.Condition, now metav1.Time) {
	var warning string
	if s.kvc.Spec.Backup != nil && s.kvc.Annotations[objects.AnnotationIgnoreEarlierBackups] != "true" {
		if s.backups == nil || s.backups.status == nil || s.backups.status.Looked == 0 {
			return
		}
		warning = s.backups.status.EarlierBackups()
	}
	if warning == "" {
		meta.RemoveStatusCondition(conditions, v1alpha1.ConditionEarlierBackups)
		return
	}
	c := yes(reasonEarlierBackupsFound, "%s. To restore that data: kubectl kv restore --from %s --from-cluster ID --to NAME. "+
		"If it is not needed, annotate this KVCluster with %s=true", cut(warning, 700), s.kvc.Spec.Backup.URL,
		objects.AnnotationIgnoreEarlierBackups).as(v1alpha1.ConditionEarlierBackups)
	c.ObservedGeneration, c.LastTransitionTime = s.kvc.Generation, now
	meta.SetStatusCondition(conditions, c)
}

// readBack says more of good backups. It has nothing that moves on with the log.
func readBack(s *cluster.BackupsStatus) (more string) {
	if s.Settings.LogSeconds > 0 {
		more = ", and any point in time since then can be restored"
	}
	if at := lastVerified(s); at > 0 {
		more += "; a backup was last verified at " + clockTime(at)
	}
	return more
}

func lastVerified(s *cluster.BackupsStatus) (at cluster.Millis) {
	for _, b := range s.Backups {
		at = max(at, b.Verified)
	}
	return at
}

// newestWhole is the newest backup that is complete; nil if there is none.
func newestWhole(s *cluster.BackupsStatus) (newest *cluster.Backup) {
	for i, b := range s.Backups {
		if !b.Incomplete && (newest == nil || b.Taken > newest.Taken) {
			newest = &s.Backups[i]
		}
	}
	return newest
}

// clockTime is a moment for messages. It has no more than seconds.
func clockTime(at cluster.Millis) string {
	return time.UnixMilli(int64(at)).UTC().Format("2006-01-02 15:04:05 UTC")
}

// apiTime is a moment as the API has it; nil for none.
func apiTime(at cluster.Millis) *metav1.Time {
	if at == 0 {
		return nil
	}
	t := metav1.NewTime(time.UnixMilli(int64(at)).Truncate(time.Second))
	return &t
}

// backupStatus is what the status of a KVCluster says of its backups.
func backupStatus(s *cluster.BackupsStatus) *v1alpha1.BackupStatus {
	out := &v1alpha1.BackupStatus{Next: apiTime(s.Next), Verified: apiTime(lastVerified(s))}
	if last := newestWhole(s); last != nil {
		out.Last = apiTime(last.Taken)
	}
	for _, b := range s.Backups {
		out.StoredBytes += int64(b.Stored)
		if !b.Incomplete {
			out.Count++
		}
	}
	return out
}
