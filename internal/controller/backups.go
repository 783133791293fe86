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

// The nodes take backups, follow the schedule and scan the backup location. The operator passes spec.backup to them
// through the cluster map, mounts the credentials and volumes they need, and publishes the status they report.

// Intervals for polling the nodes' backup status. The fast one applies while a backup is running or awaited.
const (
	backupPollInterval     = 30 * time.Second
	backupFastPollInterval = 3 * time.Second
)

// backupStatusCache caches the backup status last reported by the nodes.
type backupStatusCache struct {
	mu        sync.Mutex
	status    *cluster.BackupsStatus // nil if the request failed
	err       error
	fetchedAt time.Time
	// invalidatedAt is the time of the last change. Responses to earlier requests are stale.
	invalidatedAt time.Time
	// staleScan is the time of the last scan of the location before a backup could not be deleted.
	staleScan cluster.Millis
}

// get returns the cached response and reports whether it is valid and younger than maxAge.
func (n *backupStatusCache) get(now time.Time, maxAge time.Duration) (status *cluster.BackupsStatus, ok bool, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.status, !n.fetchedAt.IsZero() && now.Sub(n.fetchedAt) < maxAge && !n.fetchedAt.Before(n.invalidatedAt), n.err
}

func (n *backupStatusCache) set(asked time.Time, status *cluster.BackupsStatus, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !asked.Before(n.invalidatedAt) && !asked.Before(n.fetchedAt) {
		n.status, n.err, n.fetchedAt = status, err, asked
	}
}

// invalidate forces the next reader to query the nodes.
func (n *backupStatusCache) invalidate(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.invalidatedAt = now
}

// markScanStale records that a backup could not be deleted after the given scan of the location.
func (n *backupStatusCache) markScanStale(looked cluster.Millis) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.staleScan = looked
}

// isScanStale reports whether the location has not been scanned since a deletion failed. Nodes that cannot read the
// location keep reporting their last scan.
func (n *backupStatusCache) isScanStale(looked cluster.Millis) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return looked == n.staleScan
}

// fetchBackupStatus returns the backup status of a KVCluster's nodes. A cached response is reused for up to maxAge.
func (r *Reconciler) fetchBackupStatus(ctx context.Context, key types.NamespacedName, maxAge time.Duration) (*cluster.BackupsStatus, error) {
	runner := r.runners.get(key)
	if runner == nil {
		return nil, errNoNodes
	}
	now := r.Clock()
	if status, ok, err := runner.backups.get(now, maxAge); ok {
		return status, err
	}
	status, err := callAnyNode(ctx, r, key.Namespace, runner.nodeClient.Load(), false, func(ctx context.Context, n cluster.BackupAdmin) (*cluster.BackupsStatus, error) {
		return n.BackupsStatus(ctx)
	})
	if !errors.Is(err, errBusy) && ctx.Err() == nil {
		runner.backups.set(now, status, err)
	}
	return status, err
}

// backupObservation is the observed backup state of a cluster with spec.backup.
type backupObservation struct {
	location   cluster.BackupDestination // desired location, as the nodes see it
	refused    *finding                  // why spec.backup cannot be honored
	status     *cluster.BackupsStatus    // nil if the nodes did not respond
	fetchError string                    // why status is nil
}

// observeBackups fetches the backup status from the nodes and decides what the pods must mount to reach the backup
// location.
func (r *Reconciler) observeBackups(ctx context.Context, s *scope) error {
	desired := s.kvc.Spec.Backup
	if desired == nil {
		return nil
	}
	observed := &backupObservation{location: toBackupLocation(&desired.BackupPlace, desired.Encryption, objects.BackupURL)}
	s.backups = observed
	var err error
	s.backupMounts, err = r.desiredBackupMounts(ctx, s)
	if observed.refused = asFinding(err); err != nil && observed.refused == nil {
		return err
	}
	if _, err := backupSettings(desired); err != nil {
		observed.refused = asFinding(err)
	}
	if old := s.imageWithoutBackups(); old != "" {
		observed.refused = &finding{reasonImageTooOld, fmt.Sprintf("image %s does not support backups: set spec.image to a newer image", old)}
	}
	if s.maintenance.stopped || s.result == nil || !s.result.Initialized {
		return nil
	}
	maxAge := backupPollInterval
	if last, _, _ := r.runners.getOrStart(s.kvc).backups.get(r.Clock(), backupPollInterval); last != nil && last.Running != nil {
		maxAge = backupFastPollInterval
	}
	observed.status, err = r.fetchBackupStatus(ctx, s.key(), maxAge)
	if err != nil {
		observed.fetchError = "cannot get the list of backups from the nodes: " + err.Error()
		return nil
	}
	before, last := s.oldStatus.Backup, newestComplete(observed.status)
	if before != nil && last != nil && (before.Last == nil || before.Last.Before(apiTime(last.Taken))) {
		r.event(s, corev1.EventTypeNormal, "BackupMade", "Backup", "backup %s completed with %s (%s), as of %s", last.Name, units.Plural(last.Keys, "key"), units.Bytes(last.Bytes), formatTime(last.Taken))
	}
	return nil
}

// podsHaveBackupMounts reports whether all pods mount the Secret and volume named in spec.backup. A new location is
// published only then, because a backup started during the rollout would find no credentials.
func (s *scope) podsHaveBackupMounts() bool {
	if s.kvc.Spec.Backup == nil {
		return true
	}
	for _, pod := range s.pods {
		if objects.BackupMountsOfPod(pod) != objects.MountsFor(&s.kvc.Spec.Backup.BackupPlace) {
			return false
		}
	}
	return true
}

// imageWithoutBackups returns the image of a node that does not support backups, or "" if all nodes do.
func (s *scope) imageWithoutBackups() string {
	for _, name := range s.podNames() {
		if n, ok := s.nodeStatuses[name]; ok && n.BackupFormat == 0 {
			return s.podNamed(name).Spec.Containers[0].Image
		}
	}
	return ""
}

// desiredBackupMounts returns the mounts that pods need to reach the backup location. While a Secret or volume is
// missing, it returns the current mounts, so that running pods are not broken.
func (r *Reconciler) desiredBackupMounts(ctx context.Context, s *scope) (objects.BackupMounts, error) {
	desired := objects.MountsFor(&s.kvc.Spec.Backup.BackupPlace)
	var live objects.BackupMounts
	if s.statefulSet != nil {
		live = objects.BackupMountsOf(s.statefulSet)
	}
	if desired.ClaimName != live.ClaimName && desired.ClaimName != "" {
		claim, err := find(ctx, r.Reader, &corev1.PersistentVolumeClaim{}, s.kvc.Namespace, desired.ClaimName)
		switch {
		case err != nil:
			return live, err
		case claim == nil:
			return live, finding{reasonNoVolumeClaim, fmt.Sprintf("PersistentVolumeClaim %s not found: create it with access mode ReadWriteMany", desired.ClaimName)}
		case s.wanted() > 1 && !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany):
			return live, finding{reasonNoVolumeClaim, fmt.Sprintf("the pods cannot share the volume of PersistentVolumeClaim %s: it needs the access mode ReadWriteMany", desired.ClaimName)}
		}
	}
	if desired.SecretName != "" {
		secret, err := r.secrets.get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: desired.SecretName})
		switch {
		case err != nil:
			return live, err
		case secret == nil && s.statefulSet != nil:
			return live, noBucketSecret(desired.SecretName)
		case secret == nil: // new pods pick it up once it exists
			return desired, noBucketSecret(desired.SecretName)
		}
	}
	return desired, nil
}

func noBucketSecret(name string) finding {
	return finding{reasonCredentialsUnusable, fmt.Sprintf("Secret %s not found: create it with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", name)}
}

// asFinding returns the finding in err's chain, or nil.
func asFinding(err error) *finding {
	if r, ok := errors.AsType[finding](err); ok {
		return &r
	}
	return nil
}

// toBackupLocation converts a backup location from the API. seen maps its URL to the one that the nodes use.
func toBackupLocation(p *v1alpha1.BackupPlace, e v1alpha1.BackupEncryptionSpec, seen func(url string) string) cluster.BackupDestination {
	return cluster.BackupDestination{URL: seen(p.URL), Endpoint: p.Endpoint, Region: p.Region, KMSKey: e.KMSKey}
}

// backupSettings converts spec.backup. It returns a finding for an invalid schedule, which the schema cannot fully
// validate.
func backupSettings(desired *v1alpha1.BackupSpec) (cluster.Backups, error) {
	if desired == nil {
		return cluster.Backups{}, nil
	}
	b := cluster.Backups{
		Place: toBackupLocation(&desired.BackupPlace, desired.Encryption, objects.BackupURL), Schedule: ptr.Deref(desired.Schedule, ""),
		KeepDays: int(ptr.Deref(desired.Keep.Days, 0)), KeepAtLeast: int(desired.Keep.AtLeast),
	}
	if desired.Verify != v1alpha1.VerifyNever {
		b.Verify = cluster.VerifyInterval(desired.Verify)
	}
	if desired.Log != nil {
		b.LogSeconds = max(2, int(desired.Log.Every.Seconds()))
	}
	if b.Schedule == "" {
		return b, nil
	}
	if _, err := cluster.ParseSchedule(b.Schedule); err != nil {
		return b, finding{reasonScheduleInvalid, "the previous backup settings remain in effect: " + err.Error()}
	}
	return b, nil
}

// backedUp computes the BackedUp condition: whether the cluster can be restored from its backup location.
func (s conditionInput) backedUp() conditionValue {
	b := s.backups
	switch {
	case s.deleting:
		return conditionFalse(reasonDeleting, "the cluster is being deleted; its backups are kept")
	case s.maintenance.stopped:
		return conditionUnknown(reasonStopped, "the nodes are stopped, so backups are not checked; existing backups are kept")
	case b.refused != nil:
		return conditionFalse(b.refused.reason, "%s", b.refused.message)
	case s.result == nil:
		return s.notObserved()
	case !s.result.Initialized:
		return conditionFalse(reasonStarting, "%s", s.startingMessage())
	case b.status == nil:
		return conditionUnknown(reasonNodesUnreachable, "%s", b.fetchError)
	case b.status.Settings.Place != b.location:
		return conditionUnknown(reasonNotObserved, "the nodes have not read %s yet", b.location.URL)
	}
	last := newestComplete(b.status)
	switch p := b.status.Problem; {
	case p != nil && last != nil:
		return conditionFalse(string(p.Reason), "%s. The newest complete backup was taken at %s", p.Message, formatTime(last.Taken))
	case p != nil:
		return conditionFalse(string(p.Reason), "%s. There is no complete backup", p.Message)
	case b.status.Looked == 0:
		return conditionUnknown(reasonNotObserved, "the nodes have not read %s yet", b.location.URL)
	case last == nil && b.status.Running != nil:
		return conditionFalse(reasonFirstBackup, "the first backup is in progress")
	case last == nil && b.status.Next == 0:
		return conditionFalse(string(cluster.BackupNotFound), "there are no backups and no schedule: create a KVBackup to take one")
	case last == nil:
		return conditionFalse(reasonFirstBackup, "there is no backup yet: the first is scheduled for %s. Create a KVBackup to take one now", formatTime(b.status.Next))
	case last.Damage != "":
		return conditionFalse(string(cluster.BackupDamaged), "backup %s, taken at %s, cannot be restored: %s", last.Name, formatTime(last.Taken), last.Damage)
	}
	return conditionTrue(reasonRestorable, "the newest backup was taken at %s%s", formatTime(last.Taken), restorabilityDetails(b.status))
}

// reportEarlierBackups sets or removes the EarlierBackups condition. It leaves the condition unchanged while the backup
// status is unknown.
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
	c := conditionTrue(reasonEarlierBackupsFound, "%s. To restore that data: kubectl kv restore --from %s --from-cluster ID --to NAME. "+
		"If it is not needed, annotate this KVCluster with %s=true", truncate(warning, 700), s.kvc.Spec.Backup.URL,
		objects.AnnotationIgnoreEarlierBackups).withType(v1alpha1.ConditionEarlierBackups)
	c.ObservedGeneration, c.LastTransitionTime = s.kvc.Generation, now
	meta.SetStatusCondition(conditions, c)
}

// restorabilityDetails returns a suffix for the BackedUp message. It omits values that change as the archived log
// advances.
func restorabilityDetails(s *cluster.BackupsStatus) (more string) {
	if s.Settings.LogSeconds > 0 {
		more = ", and any point in time since then can be restored"
	}
	if at := lastVerified(s); at > 0 {
		more += "; a backup was last verified at " + formatTime(at)
	}
	return more
}

func lastVerified(s *cluster.BackupsStatus) (at cluster.Millis) {
	for _, b := range s.Backups {
		at = max(at, b.Verified)
	}
	return at
}

// newestComplete returns the newest complete backup, or nil.
func newestComplete(s *cluster.BackupsStatus) (newest *cluster.Backup) {
	for i, b := range s.Backups {
		if !b.Incomplete && (newest == nil || b.Taken > newest.Taken) {
			newest = &s.Backups[i]
		}
	}
	return newest
}

// formatTime formats a time for messages, to the second.
func formatTime(at cluster.Millis) string {
	return time.UnixMilli(int64(at)).UTC().Format("2006-01-02 15:04:05 UTC")
}

// apiTime converts a timestamp to its API form. It returns nil for zero.
func apiTime(at cluster.Millis) *metav1.Time {
	if at == 0 {
		return nil
	}
	t := metav1.NewTime(time.UnixMilli(int64(at)).Truncate(time.Second))
	return &t
}

// backupStatus builds status.backup of a KVCluster.
func backupStatus(s *cluster.BackupsStatus) *v1alpha1.BackupStatus {
	out := &v1alpha1.BackupStatus{Next: apiTime(s.Next), Verified: apiTime(lastVerified(s))}
	if last := newestComplete(s); last != nil {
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
