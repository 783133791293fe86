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
func backupSpecs() {
	It("is deleted with its volumes and restored with every acknowledged write", Label("delete", "backup"), func(ctx SpecContext) {
		Expect(env.SupportImage).NotTo(BeEmpty(), "RINGKV_SUPPORT_IMAGE is not set: `make e2e` builds it")
		cluster := fixture.Ready(ctx)
		DeferCleanup(func(SpecContext) { fixture.MarkDirty() })
		location := env.StartStore(ctx)

		recorder.UnderLoad(ctx, cluster, "backed up", framework.MaxPause, func() {
			framework.Step("set spec.backup")
			Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
				s.Backup = &v1alpha1.BackupSpec{BackupPlace: location, Final: true}
				s.Storage.WhenDeleted = v1alpha1.Delete
			})).To(Succeed())
			framework.Within(ctx, framework.Rebalanced, func(g Gomega) { // wait for the rolling restart
				pods, err := cluster.Pods(ctx)
				g.Expect(err).NotTo(HaveOccurred())
				g.Expect(pods).To(HaveEach(HaveField("Spec.Volumes", ContainElement(HaveField("Name", "backup-credentials")))))
			})
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			createBackup(ctx, cluster, "under-load", framework.BackupComplete)
		})

		recorder.UnderLoad(ctx, cluster, "deleted with its volumes and restored", framework.NoLimit, func() {
			resume, err := cluster.Load.Suspend(ctx) // writes made during deletion would be lost
			Expect(err).NotTo(HaveOccurred())
			lost := cluster.MustGet(ctx).Status.ClusterID
			framework.Step("delete the KVCluster and its volumes in the foreground, as Argo CD does")
			cluster.Delete(ctx, foreground)
			expectRemainingObjects(ctx, cluster)
			backups, err := env.Kubectl(ctx, "--namespace", framework.Namespace, "get", "kvbackups")
			Expect(err).NotTo(HaveOccurred())
			AddReportEntry("kubectl get kvbackups", backups)
			Expect(backups).To(ContainSubstring("under-load"), "backups outlive their KVCluster")

			var memory string
			framework.Concurrently(
				func() { memory = tryRestore(ctx, location) },
				func() { expectEarlierBackups(ctx, cluster, location, lost) },
				func() { expectPublicRoots(ctx) },
			)

			framework.Step("apply a manifest that restores if there is a backup, with 4 nodes and %d partitions", 2*partitions)
			cluster.Apply(ctx, 2*partitions, func(s *v1alpha1.KVClusterSpec) {
				s.Nodes, s.Restore = 4, &v1alpha1.RestoreSpec{BackupPlace: location, IfNoBackup: v1alpha1.IfNoBackupStartEmpty}
			})
			cluster.WaitRebalanced(ctx, framework.Rebalanced)
			cluster.ExpectTopology(ctx)
			Expect(cluster.MustGet(ctx).Status.Restore.Backup).To(HavePrefix(lost + "/"))
			expectNoRestart(ctx, cluster)
			Expect(resume(ctx)).To(Succeed())
			Expect(memory).To(Equal("512Mi"), "the trial cluster has the memory limit of the original")
		})
	}, SpecTimeout(10*time.Minute))
}

// createBackup creates a KVBackup and waits until it is complete.
func createBackup(ctx context.Context, cluster *framework.Cluster, name string, b framework.Budget) {
	framework.Step("create a KVBackup")
	request := &v1alpha1.KVBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: framework.Namespace, Name: name},
		Spec:       v1alpha1.KVBackupSpec{Cluster: cluster.Name},
	}
	Expect(env.Client.Create(ctx, request)).To(Succeed())
	framework.Within(ctx, b, func(g Gomega) {
		g.Expect(env.Client.Get(ctx, client.ObjectKeyFromObject(request), request)).To(Succeed())
		g.Expect(meta.IsStatusConditionTrue(request.Status.Conditions, v1alpha1.ConditionReady)).To(BeTrue(), "%v", request.Status.Conditions)
		c := cluster.MustGet(ctx)
		g.Expect(meta.IsStatusConditionTrue(c.Status.Conditions, v1alpha1.ConditionBackedUp)).To(BeTrue(), "%v", c.Status.Conditions)
	})
	Expect(request.Status.Keys).To(BeNumerically(">", 0))
}

// expectEarlierBackups recreates a deleted cluster empty, expects a warning about the backups of its predecessor, and deletes it.
func expectEarlierBackups(ctx context.Context, cluster *framework.Cluster, location v1alpha1.BackupPlace, lostID string) {
	framework.Step("apply a manifest without spec.restore")
	cluster.Apply(ctx, 0, oneNode, func(s *v1alpha1.KVClusterSpec) {
		s.Backup = &v1alpha1.BackupSpec{BackupPlace: location, Schedule: new(""), Log: &v1alpha1.BackupLogSpec{Disabled: true}}
	})
	message := cluster.WaitReason(ctx, framework.ConfigApplied, v1alpha1.ConditionEarlierBackups, "EarlierBackupsFound")
	Expect(message).To(ContainSubstring(lostID))
	cluster.Delete(ctx)
	expectRemainingObjects(ctx, cluster)
}

// expectPublicRoots checks that the image trusts the public root certificates.
func expectPublicRoots(ctx context.Context) {
	framework.Step("restore from a store with an untrusted certificate")
	location := env.StartUntrustedStore(ctx)
	probe := framework.NewCluster(env, "roots")
	probe.Apply(ctx, 0, oneNode, func(s *v1alpha1.KVClusterSpec) { s.Restore = &v1alpha1.RestoreSpec{BackupPlace: location} })
	Expect(probe.WaitReason(ctx, framework.ConfigApplied, v1alpha1.ConditionDegraded, "CertificateUntrusted")).
		To(ContainSubstring("unknown authority (possibly because of"), "Go adds this only if it has a root named %q", framework.PublicRoot)
	probe.Delete(ctx)
}

const foreground = client.PropagationPolicy(metav1.DeletePropagationForeground)

func oneNode(s *v1alpha1.KVClusterSpec) {
	s.Nodes, s.ReplicationFactor, s.Storage.WhenDeleted = 1, 1, v1alpha1.Delete
}

// tryRestore runs the trial restore that the manual recommends, then deletes the trial cluster with foreground
// propagation and retained volumes. It returns the memory limit of the trial's pod.
func tryRestore(ctx context.Context, location v1alpha1.BackupPlace) (memory string) {
	framework.Step("kubectl kv restore --to trial")
	out, err := env.Kvctl(ctx, "--namespace", framework.Namespace, "restore", "--from", location.URL+"?endpoint="+location.Endpoint,
		"--secret", location.SecretName, "--to", "trial", "--nodes", "1", "--storage", "2Gi")
	AddReportEntry("kubectl kv restore", out)
	Expect(err).NotTo(HaveOccurred())
	Expect(out).To(And(ContainSubstring("of %s/demo", framework.Namespace), ContainSubstring("Backups are not enabled")))
	trial := framework.NewCluster(env, "trial")
	trial.WaitRebalanced(ctx, framework.Rebalanced)
	expectNoRestart(ctx, trial)
	Expect(trial.MustGet(ctx).Spec.Backup).To(BeNil())
	pod, err := trial.Pod(ctx, trial.PodName(0))
	Expect(err).NotTo(HaveOccurred())

	trial.Delete(ctx, foreground)
	expectRemainingObjects(ctx, trial, "persistentvolumeclaim/data-trial-0", "configmap/trial-map", "secret/trial-retained-password")
	_, err = env.Kubectl(ctx, "--namespace", framework.Namespace, "delete", "pvc,configmap", "--selector=app.kubernetes.io/instance=trial")
	Expect(err).NotTo(HaveOccurred())
	expectRemainingObjects(ctx, trial)
	return pod.Spec.Containers[0].Resources.Limits.Memory().String()
}

// expectRemainingObjects waits until exactly the given objects of a deleted KVCluster remain.
func expectRemainingObjects(ctx context.Context, cluster *framework.Cluster, objects ...string) {
	GinkgoHelper()
	framework.Within(ctx, framework.Deleted, func(g Gomega) {
		left, err := env.Kubectl(ctx, "--namespace", framework.Namespace, "get",
			"kvclusters,statefulsets,pods,services,pvc,pdb,configmaps,serviceaccounts,secrets", "--output=name", "--ignore-not-found",
			"--selector=app.kubernetes.io/instance="+cluster.Name)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(strings.Fields(left)).To(ConsistOf(objects), "remaining objects")
	})
}

// expectNoRestart checks that a restored cluster runs the pods that loaded the backup: later ones would not mount its credentials.
func expectNoRestart(ctx context.Context, cluster *framework.Cluster) {
	GinkgoHelper()
	set, err := cluster.StatefulSet(ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(set.Spec.Template.Spec.Volumes).To(ContainElement(HaveField("Name", "restore-credentials")))
	Expect(cluster.Pods(ctx)).To(HaveEach(HaveField("Labels", HaveKeyWithValue("controller-revision-hash", set.Status.UpdateRevision))))
}
