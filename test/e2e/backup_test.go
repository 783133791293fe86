package e2e

import (
	"context"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// backupSpecs tests recovery after everything but the backups is lost.
func restoring() {
	It("takes everything with it when it is deleted with whenDeleted: Delete, and is back with every acknowledged write", Label("delete", "backup"), func(ctx SpecContext) {
		Expect(env.S3Image).NotTo(BeEmpty(), "RINGKV_S3_IMAGE is not set: `make e2e` builds it")
		demo := stage.Ready(ctx)
		DeferCleanup(func(SpecContext) { stage.Spoil() })
		place := env.StartStore(ctx)

		ledger.UnderLoad(ctx, demo, "13 backed up", framework.Pause, func() {
			framework.Say("spec.backup")
			Expect(demo.Change(ctx, func(s *v1alpha1.KVClusterSpec) {
				s.Backup = &v1alpha1.BackupSpec{BackupPlace: place, Final: true}
				s.Storage.WhenDeleted = v1alpha1.Delete
			})).To(Succeed())
			framework.Within(ctx, framework.Rebalanced, func(g Gomega) { // wait for the rolling restart
				pods, err := demo.Pods(ctx)
				g.Expect(err).NotTo(HaveOccurred())
				g.Expect(pods).To(HaveEach(HaveField("Spec.Volumes", ContainElement(HaveField("Name", "backup-credentials")))))
			})
			demo.WaitRebalanced(ctx, framework.Rebalanced)
			framework.Say("a KVBackup")
			asked := &v1alpha1.KVBackup{
				ObjectMeta: metav1.ObjectMeta{Namespace: framework.Namespace, Name: "under-load"}, Spec: v1alpha1.KVBackupSpec{Cluster: demo.Name},
			}
			Expect(env.Client.Create(ctx, asked)).To(Succeed())
			framework.Within(ctx, framework.BackupMade, func(g Gomega) {
				g.Expect(env.Client.Get(ctx, client.ObjectKeyFromObject(asked), asked)).To(Succeed())
				g.Expect(meta.IsStatusConditionTrue(asked.Status.Conditions, v1alpha1.ConditionReady)).To(BeTrue(), "%v", asked.Status.Conditions)
				c := demo.Current(ctx)
				g.Expect(meta.IsStatusConditionTrue(c.Status.Conditions, v1alpha1.ConditionBackedUp)).To(BeTrue(), "%v", c.Status.Conditions)
			})
			Expect(asked.Status.Keys).To(BeNumerically(">", 0))
		})

		ledger.UnderLoad(ctx, demo, "13 deleted with its volumes and restored", framework.NoLimit, func() {
			resume, err := demo.Load.Rest(ctx) // writes made during deletion would be lost
			Expect(err).NotTo(HaveOccurred())
			lost := demo.Current(ctx).Status.ClusterID
			framework.Say("delete the KVCluster and its volumes in the foreground, as Argo CD does")
			demo.Delete(ctx, foreground)
			expectLeft(ctx, demo)
			backups, err := env.Kubectl(ctx, "--namespace", framework.Namespace, "get", "kvbackups")
			Expect(err).NotTo(HaveOccurred())
			AddReportEntry("kubectl get kvbackups", backups)
			Expect(backups).To(ContainSubstring("under-load"), "backups outlive their KVCluster")

			memory := tryRestore(ctx, place)

			framework.Say("apply a manifest without spec.restore")
			demo.Apply(ctx, 0, oneNode, func(s *v1alpha1.KVClusterSpec) {
				s.Backup = &v1alpha1.BackupSpec{BackupPlace: place, Schedule: new("")}
			})
			Expect(demo.WaitReason(ctx, framework.InForce, v1alpha1.ConditionEarlierBackups, "EarlierBackupsFound")).To(ContainSubstring(lost))
			demo.Delete(ctx)
			expectLeft(ctx, demo)

			framework.Say("apply one that restores if there is a backup, with 4 nodes and %d partitions", 2*partitions)
			demo.Apply(ctx, 2*partitions, func(s *v1alpha1.KVClusterSpec) {
				s.Nodes, s.Restore = 4, &v1alpha1.RestoreSpec{BackupPlace: place, IfNoBackup: v1alpha1.IfNoBackupStartEmpty}
			})
			demo.WaitRebalanced(ctx, framework.Rebalanced)
			demo.ExpectShape(ctx)
			Expect(demo.Current(ctx).Status.Restore.Backup).To(HavePrefix(lost + "/"))
			expectNoRestart(ctx, demo)
			Expect(resume(ctx)).To(Succeed())
			Expect(memory).To(Equal("512Mi"), "the trial has the memory limit of the original")
		})
	}, SpecTimeout(10*time.Minute))

	It("has the public root certificates in its image", Label("backup", "roots"), func(ctx SpecContext) {
		stage.Empty(ctx)
		place := env.StartUntrustedStore(ctx)
		probe := framework.NewDemo(env, "roots")
		probe.Apply(ctx, 0, oneNode, func(s *v1alpha1.KVClusterSpec) { s.Restore = &v1alpha1.RestoreSpec{BackupPlace: place} })
		Expect(probe.WaitReason(ctx, framework.InForce, v1alpha1.ConditionDegraded, "CertificateUntrusted")).
			To(ContainSubstring("unknown authority (possibly because of"), "Go adds this only if it has a root named %q", framework.PublicRoot)
	}, SpecTimeout(4*time.Minute))
}

const foreground = client.PropagationPolicy(metav1.DeletePropagationForeground)

func oneNode(s *v1alpha1.KVClusterSpec) {
	s.Nodes, s.ReplicationFactor, s.Storage.WhenDeleted = 1, 1, v1alpha1.Delete
}

// tryRestore runs the trial restore that the manual recommends, then deletes the trial cluster with foreground
// propagation and retained volumes. It returns the memory limit of the trial's pod.
func tryRestore(ctx context.Context, place v1alpha1.BackupPlace) (memory string) {
	framework.Say("kubectl kv restore --to trial")
	out, err := env.Kvctl(ctx, "--namespace", framework.Namespace, "restore", "--from", place.URL+"?endpoint="+place.Endpoint,
		"--secret", place.SecretName, "--to", "trial", "--nodes", "1", "--storage", "2Gi")
	AddReportEntry("kubectl kv restore", out)
	Expect(err).NotTo(HaveOccurred())
	Expect(out).To(And(ContainSubstring("of %s/demo", framework.Namespace), ContainSubstring("Backups are not enabled")))
	trial := framework.NewDemo(env, "trial")
	trial.WaitRebalanced(ctx, framework.Rebalanced)
	expectNoRestart(ctx, trial)
	Expect(trial.Current(ctx).Spec.Backup).To(BeNil())
	pod, err := trial.Pod(ctx, trial.PodName(0))
	Expect(err).NotTo(HaveOccurred())

	trial.Delete(ctx, foreground)
	expectLeft(ctx, trial, "persistentvolumeclaim/data-trial-0", "configmap/trial-map", "secret/trial-retained-password")
	_, err = env.Kubectl(ctx, "--namespace", framework.Namespace, "delete", "pvc,configmap", "--selector=app.kubernetes.io/instance=trial")
	Expect(err).NotTo(HaveOccurred())
	expectLeft(ctx, trial)
	return pod.Spec.Containers[0].Resources.Limits.Memory().String()
}

// expectRemainingObjects waits until exactly the given objects of a deleted KVCluster remain.
func expectLeft(ctx context.Context, demo *framework.Demo, objects ...string) {
	GinkgoHelper()
	framework.Within(ctx, framework.Deleted, func(g Gomega) {
		left, err := env.Kubectl(ctx, "--namespace", framework.Namespace, "get",
			"kvclusters,statefulsets,pods,services,pvc,pdb,configmaps,serviceaccounts,secrets", "--output=name", "--ignore-not-found",
			"--selector=app.kubernetes.io/instance="+demo.Name)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(strings.Fields(left)).To(ConsistOf(objects), "objects that are left")
	})
}

// expectNoRestart checks that a restored cluster runs the pods that loaded the backup: later ones would not mount its credentials.
func expectNoRestart(ctx context.Context, demo *framework.Demo) {
	GinkgoHelper()
	set, err := demo.StatefulSet(ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(set.Spec.Template.Spec.Volumes).To(ContainElement(HaveField("Name", "restore-credentials")))
	Expect(demo.Pods(ctx)).To(HaveEach(HaveField("Labels", HaveKeyWithValue("controller-revision-hash", set.Status.UpdateRevision))))
}
