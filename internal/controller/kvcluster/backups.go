package kvcluster

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// The nodes take backups, follow the schedule and scan the backup location. The operator passes spec.backup to them
// through the cluster map, mounts the credentials and volumes they need, and publishes the status they report.

// backupObservation is the observed backup state of a cluster with spec.backup.
type backupObservation struct {
	location   cluster.BackupLocation // desired location, as the nodes see it
	refused    *health.Finding        // why spec.backup cannot be honored
	status     *cluster.BackupsStatus // nil if the nodes did not respond
	fetchError string                 // why status is nil
	// annotatesAccount is set if the nodes may get their identity from spec.serviceAccountAnnotations.
	annotatesAccount bool
}

// problem returns the problem that the nodes report, or nil. It adds the cause that they cannot know of: a cloud's webhook gives an
// identity only to new pods.
func (b *backupObservation) problem() *cluster.BackupProblem {
	p := b.status.Problem
	if p == nil || p.Reason != cluster.BackupCredentialsRefused || !b.annotatesAccount {
		return p
	}
	advice := ". If the pods are older than spec.serviceAccountAnnotations, restart them with kubectl rollout restart"
	return &cluster.BackupProblem{Reason: p.Reason, Message: p.Message + advice}
}

// observeBackups fetches the backup status from the nodes and decides what the pods must mount to reach the backup
// location.
func (r *Reconciler) observeBackups(ctx context.Context, s *scope) error {
	desired := s.kvc.Spec.Backup
	if desired == nil {
		return nil
	}
	observed := &backupObservation{location: objects.BackupLocation(&desired.BackupPlace, desired.Encryption, objects.BackupURL)}
	observed.annotatesAccount = len(s.kvc.Spec.ServiceAccountAnnotations) > 0
	s.backups = observed
	var err error
	s.backupMounts, err = r.desiredBackupMounts(ctx, s)
	observed.refused = health.AsFinding(err)
	if err != nil && observed.refused == nil {
		return err
	}
	if _, err := backupSettings(desired); err != nil {
		observed.refused = health.AsFinding(err)
	}
	if s.maintenance.stopped || s.result == nil || !s.result.Initialized {
		return nil
	}
	nodes, maxAge := r.runners.getOrStart(s.kvc).nodes, nodeclient.BackupPollInterval
	if nodes.BackupRunning() {
		maxAge = nodeclient.BackupFastPollInterval
	}
	observed.status, err = nodes.BackupStatus(ctx, maxAge)
	if err != nil {
		observed.fetchError = "cannot get the list of backups from the nodes: " + err.Error()
		return nil
	}
	before, last := s.oldStatus.Backup, newestComplete(observed.status)
	if before != nil && last != nil && (before.Last == nil || before.Last.Before(objects.APITime(last.Taken))) {
		r.event(s, corev1.EventTypeNormal, "BackupMade", "Backup", "backup %s completed with %s (%s), as of %s", last.Name,
			units.Plural(last.Keys, "key"), units.Bytes(last.Bytes), formatTime(last.Taken))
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

// desiredBackupMounts returns the mounts that pods need to reach the backup location. While a Secret or volume is
// missing, it returns the current mounts, so that running pods are not broken.
func (r *Reconciler) desiredBackupMounts(ctx context.Context, s *scope) (objects.BackupMounts, error) {
	desired := objects.MountsFor(&s.kvc.Spec.Backup.BackupPlace)
	var live objects.BackupMounts
	if s.statefulSet != nil {
		live = objects.BackupMountsOf(s.statefulSet)
	}
	if desired.ClaimName != live.ClaimName && desired.ClaimName != "" {
		claim, err := kubeutil.Find(ctx, r.Reader, &corev1.PersistentVolumeClaim{}, s.kvc.Namespace, desired.ClaimName)
		switch {
		case err != nil:
			return live, err
		case claim == nil:
			return live, health.Problemf(health.NoVolumeClaim, "PersistentVolumeClaim %s not found: create it with access mode ReadWriteMany",
				desired.ClaimName)
		case s.wanted() > 1 && !slices.Contains(claim.Spec.AccessModes, corev1.ReadWriteMany):
			return live, health.Problemf(health.NoVolumeClaim,
				"the pods cannot share the volume of PersistentVolumeClaim %s: it needs the access mode ReadWriteMany", desired.ClaimName)
		}
	}
	if desired.SecretName != "" {
		secret, err := r.Secrets.Get(ctx, types.NamespacedName{Namespace: s.kvc.Namespace, Name: desired.SecretName})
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

func noBucketSecret(name string) health.Finding {
	return health.Problemf(health.CredentialsUnusable,
		"Secret %s not found: create it with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for S3, key.json for Google, or "+
			"AZURE_STORAGE_KEY for Azure", name)
}

// backupSettings converts spec.backup. It returns a finding for an invalid schedule, which the schema cannot fully
// validate.
func backupSettings(desired *v1alpha1.BackupSpec) (cluster.Backups, error) {
	if desired == nil {
		return cluster.Backups{}, nil
	}
	b := cluster.Backups{
		Location: objects.BackupLocation(&desired.BackupPlace, desired.Encryption, objects.BackupURL), Schedule: ptr.Deref(desired.Schedule, ""),
		KeepDays: int(ptr.Deref(desired.Keep.Days, 0)), KeepAtLeast: int(desired.Keep.AtLeast),
	}
	if desired.Verify != v1alpha1.VerifyNever {
		b.Verify = cluster.VerifyInterval(desired.Verify)
	}
	switch log := desired.Log; {
	case log == nil:
		b.LogSeconds = cluster.DefaultBackupLogSeconds
	case !log.Disabled:
		b.LogSeconds = max(2, int(log.Every.Seconds()))
	}
	if b.Schedule == "" {
		return b, nil
	}
	if _, err := cluster.ParseSchedule(b.Schedule); err != nil {
		return b, health.Problemf(health.ScheduleInvalid, "the previous backup settings remain in effect: %v", err)
	}
	return b, nil
}

// backedUp computes the BackedUp condition: whether the cluster can be restored from its backup location.
func (in conditionInput) backedUp() condition.Value {
	b := in.backups
	switch {
	case in.deleting:
		return condition.False(health.Deleting, "the cluster is being deleted; its backups are kept")
	case in.maintenance.stopped:
		return condition.Unknown(health.Stopped, "the nodes are stopped, so backups are not checked; existing backups are kept")
	case b.refused != nil:
		return condition.False(b.refused.Reason, "%s", b.refused.Message)
	case in.isStandby:
		return condition.Unknown(health.Standby, "only the primary takes backups")
	case in.result == nil:
		return in.notObserved()
	case !in.result.Initialized:
		return condition.False(health.Starting, "%s", in.startingMessage())
	case b.status == nil:
		return condition.Unknown(health.NodesUnreachable, "%s", b.fetchError)
	case b.status.Settings.Location != b.location:
		return condition.Unknown(health.NotObserved, "the nodes have not read %s yet", b.location.URL)
	}
	last := newestComplete(b.status)
	switch p := b.problem(); {
	case p != nil && p.Reason == cluster.BackupDrill:
		return condition.Unknown(string(p.Reason), "a drill takes no backups")
	case p != nil && p.Reason.IsHold():
		return condition.False(string(p.Reason), "this cluster takes no backups: see the condition %s", v1alpha1.ConditionHoldsBack)
	case p != nil && last != nil:
		return condition.False(string(p.Reason), "%s. The newest complete backup was taken at %s", p.Message, formatTime(last.Taken))
	case p != nil && b.status.ListedAt == 0:
		return condition.False(string(p.Reason), "%s. The nodes have not read %s yet", p.Message, b.location.URL)
	case p != nil:
		return condition.False(string(p.Reason), "%s. There is no complete backup", p.Message)
	case b.status.ListedAt == 0:
		return condition.Unknown(health.NotObserved, "the nodes have not read %s yet", b.location.URL)
	case last == nil && b.status.Running != nil:
		return condition.False(health.FirstBackup, "the first backup is in progress")
	case last == nil && b.status.Next == 0:
		return condition.False(string(cluster.BackupNotFound), "there are no backups and no schedule: create a KVBackup to take one")
	case last == nil:
		return condition.False(health.FirstBackup, "there is no backup yet: the first is scheduled for %s. Create a KVBackup to take one now",
			formatTime(b.status.Next))
	case last.Damage != "":
		return condition.False(string(cluster.BackupDamaged), "backup %s, taken at %s, cannot be restored: %s", last.Name, formatTime(last.Taken),
			last.Damage)
	}
	return condition.True(health.Restorable, "the newest backup was taken at %s%s", formatTime(last.Taken),
		restorabilityDetails(b.status))
}

// reportEarlierBackups sets or removes the EarlierBackups condition. It leaves the condition unchanged while the backup
// status is unknown.
func (s *scope) reportEarlierBackups(conditions *[]metav1.Condition, now metav1.Time) {
	var warning string
	if s.kvc.Spec.Backup != nil && s.kvc.Annotations[objects.AnnotationIgnoreEarlierBackups] != "true" {
		if s.backups == nil || s.backups.status == nil || s.backups.status.ListedAt == 0 {
			return
		}
		warning = s.backups.status.EarlierBackups()
	}
	if warning == "" {
		meta.RemoveStatusCondition(conditions, v1alpha1.ConditionEarlierBackups)
		return
	}
	c := condition.True(health.EarlierBackupsFound, "%s. To restore that data: kubectl kv restore --from %s --from-cluster ID --to NAME. "+
		"If it is not needed, annotate this KVCluster with %s=true", condition.Truncate(warning, 700), s.kvc.Spec.Backup.URL,
		objects.AnnotationIgnoreEarlierBackups)
	s.setNotice(conditions, v1alpha1.ConditionEarlierBackups, &c, now)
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

// backupStatus builds status.backup of a KVCluster.
func backupStatus(s *cluster.BackupsStatus) *v1alpha1.BackupStatus {
	out := &v1alpha1.BackupStatus{Next: objects.APITime(s.Next), Verified: objects.APITime(lastVerified(s))}
	if last := newestComplete(s); last != nil {
		out.Last = objects.APITime(last.Taken)
	}
	for _, b := range s.Backups {
		out.StoredBytes += int64(b.Stored)
		if !b.Incomplete {
			out.Count++
		}
	}
	return out
}
