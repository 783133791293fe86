package kvbackup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestPruningDecisionSurvivesAPartialRelease(t *testing.T) {
	kvc := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Backup: &v1alpha1.BackupSpec{}}}
	f := backupState{kvc: kvc, status: &cluster.BackupsStatus{ListedAt: 1,
		Backups: []cluster.Backup{{Name: "b", Taken: 2}, {Name: "a", Taken: 1}}}}
	const reason = "the deletion includes the newest backup, b"
	remaining := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{
		Name: "a", DeletionTimestamp: &metav1.Time{}, Annotations: map[string]string{annotationKept: reason},
	}}
	require.Equal(t, pruneDecision{keepReason: reason}, decidePruning([]*v1alpha1.KVBackup{remaining}, f, time.Now()))
}

func TestPruningKeepsLastBackups(t *testing.T) {
	kvc := &v1alpha1.KVCluster{Spec: v1alpha1.KVClusterSpec{Backup: &v1alpha1.BackupSpec{Keep: v1alpha1.BackupKeepSpec{AtLeast: 2}}}}
	f := backupState{kvc: kvc, status: &cluster.BackupsStatus{ListedAt: 1, Backups: []cluster.Backup{
		{Name: "damaged", Taken: 9, Damage: "an object is missing"}, {Name: "incomplete", Taken: 8, Incomplete: true},
		{Name: "d", Taken: 4}, {Name: "c", Taken: 3}, {Name: "b", Taken: 2}, {Name: "a", Taken: 1},
	}}}
	for deleted, want := range map[string]string{ // uppercase: deletion is forced by the annotation
		"a": "", "ab": "", "Da": "", "abc": "would leave 1 good", "ABc": "would leave 1 good",
		"d": "the newest backup, d", "abcd": "the newest backup, d", "Dc": "the newest backup, c",
	} {
		var all []*v1alpha1.KVBackup
		for _, letter := range deleted {
			b := &v1alpha1.KVBackup{ObjectMeta: metav1.ObjectMeta{Name: string(letter | ' '), DeletionTimestamp: &metav1.Time{Time: noon}}}
			if letter < 'a' {
				b.Annotations = map[string]string{objects.AnnotationDeleteBackup: "true"}
			}
			all = append(all, b)
		}
		p := decidePruning(all, f, noon.Add(time.Second))
		require.Equal(t, want == "", p.keepReason == "", deleted)
		require.Contains(t, p.keepReason, want, deleted)
		require.Equal(t, pruneWindow-time.Second, p.wait, deleted)
	}
}
