package framework

import (
	"context"
	"time"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
)

// WaitReplaced waits until old has been replaced by a ready pod of the same name.
func (kc *Cluster) WaitReplaced(ctx context.Context, b Budget, old *corev1.Pod) {
	Within(ctx, b, func(g gomega.Gomega) {
		p, err := kc.Pod(ctx, old.Name)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(p.UID).NotTo(gomega.Equal(old.UID), "the pod %s has not been replaced", p.Name)
		g.Expect(isPodReady(p)).To(gomega.BeTrue(), "the pod %s is not ready", p.Name)
	})
}

// WaitRestarted waits until the pod's container has restarted and is ready.
func (kc *Cluster) WaitRestarted(ctx context.Context, b Budget, old *corev1.Pod) {
	Within(ctx, b, func(g gomega.Gomega) {
		p, err := kc.Pod(ctx, old.Name)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(p.UID).To(gomega.Equal(old.UID), "the pod %s was replaced", p.Name)
		g.Expect(p.Status.ContainerStatuses[0].RestartCount).To(gomega.BeNumerically(">", old.Status.ContainerStatuses[0].RestartCount),
			"restarts of %s", p.Name)
		g.Expect(isPodReady(p)).To(gomega.BeTrue(), "the pod %s is not ready", p.Name)
	})
}

func isPodReady(p *corev1.Pod) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue && p.DeletionTimestamp == nil
		}
	}
	return false
}

// Wait sleeps for d or until ctx is done. Use it only if the passage of time is itself under test; use Within to wait
// for a condition.
func Wait(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
