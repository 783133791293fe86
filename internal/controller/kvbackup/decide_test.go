package kvbackup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// noon is the current time in these tests.
var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func TestDecideBackup(t *testing.T) {
	shop := &v1alpha1.KVCluster{}
	shop.Spec.Backup = &v1alpha1.BackupSpec{BackupPlace: v1alpha1.BackupPlace{URL: "s3://acme"}}
	shop.Status.ClusterID = "now"
	backup := func(change ...func(*v1alpha1.KVBackup)) *v1alpha1.KVBackup {
		b := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Name: "night"}}
		for _, c := range change {
			c(b)
		}
		return b
	}
	completed := func(b *v1alpha1.KVBackup) {
		b.Status.Taken, b.Status.Backup, b.Status.URL = &metav1.Time{Time: noon}, "now/night", "s3://acme"
	}
	deleted := func(b *v1alpha1.KVBackup) { b.DeletionTimestamp = &metav1.Time{Time: noon} }
	earlier := func(b *v1alpha1.KVBackup) { b.Status.Backup = "before/night" }
	otherLocation := func(b *v1alpha1.KVBackup) { b.Status.URL = "s3://other" }
	stateOf := func(s cluster.BackupsStatus) backupState { return backupState{kvc: shop, status: &s} }
	present := stateOf(cluster.BackupsStatus{ListedAt: 1, Backups: []cluster.Backup{{Name: "night"}}})
	incomplete := stateOf(cluster.BackupsStatus{ListedAt: 1, Backups: []cluster.Backup{{Name: "night", Incomplete: true}}})
	running := stateOf(cluster.BackupsStatus{ListedAt: 1, Running: &cluster.BackupProgress{Name: "night"}})
	empty, unread := stateOf(cluster.BackupsStatus{ListedAt: 1}), stateOf(cluster.BackupsStatus{})
	for name, c := range map[string]struct {
		b    *v1alpha1.KVBackup
		f    backupState
		want backupAction
	}{
		"requested":                            {backup(), empty, backupActionStart},
		"the last attempt failed":              {backup(), incomplete, backupActionStart},
		"requested before the cluster exists":  {backup(), backupState{}, backupActionWait},
		"the backups are unknown":              {backup(), backupState{kvc: shop}, backupActionWait},
		"it is in progress":                    {backup(), running, backupActionWait},
		"it is complete":                       {backup(), present, backupActionUpdateStatus},
		"it was deleted in the location":       {backup(completed), empty, backupActionDeleteObject},
		"the location was not read yet":        {backup(completed), unread, backupActionNone},
		"the cluster is gone":                  {backup(completed), backupState{}, backupActionNone},
		"another cluster has the name":         {backup(completed, earlier), empty, backupActionNone},
		"the backup location has changed":      {backup(completed, otherLocation), empty, backupActionNone},
		"deleted":                              {backup(completed, deleted), present, backupActionDeleteBackup},
		"deleted before it was complete":       {backup(deleted), running, backupActionDeleteBackup},
		"deleted with an incomplete backup":    {backup(deleted), incomplete, backupActionDeleteBackup},
		"deleted, and the backups are unknown": {backup(completed, deleted), backupState{kvc: shop}, backupActionDeleteBackup},
		"deleted after its backup":             {backup(completed, deleted), empty, backupActionRelease},
		"deleted after its cluster":            {backup(completed, deleted), backupState{}, backupActionRelease},
		"deleted, from an earlier cluster":     {backup(completed, earlier, deleted), present, backupActionRelease},
	} {
		require.Equal(t, c.want, decideBackup(c.b, c.f), name)
	}
}
