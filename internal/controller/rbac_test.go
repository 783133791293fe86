package controller

import (
	"testing"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestPermissions(t *testing.T) {
	t.Parallel()
	// The other specs run the operator with these permissions, which shows that they are sufficient.
	t.Run("are limited to what it needs", func(t *testing.T) {
		ctx, b := newAPITest(t)
		operator, err := client.NewWithWatch(operatorConfig, client.Options{Scheme: scheme})
		b.Expect(err).NotTo(HaveOccurred())
		meta := metav1.ObjectMeta{Namespace: b.ns, Name: "x"}
		for name, attempt := range map[string]func() error{
			"list secrets":            func() error { return operator.List(ctx, &corev1.SecretList{}) },
			"delete secrets":          func() error { return operator.Delete(ctx, &corev1.Secret{ObjectMeta: meta}) },
			"watch secrets":           func() error { _, err := operator.Watch(ctx, &corev1.SecretList{}); return err },
			"replace secrets":         func() error { return operator.Update(ctx, &corev1.Secret{ObjectMeta: meta}) },
			"list config maps":        func() error { return operator.List(ctx, &corev1.ConfigMapList{}) },
			"create quotas":           func() error { return operator.Create(ctx, &corev1.ResourceQuota{ObjectMeta: meta}) },
			"make deployments":        func() error { return operator.Create(ctx, &appsv1.Deployment{ObjectMeta: meta}) },
			"create volume claims":    func() error { return operator.Create(ctx, &corev1.PersistentVolumeClaim{ObjectMeta: meta}) },
			"delete service accounts": func() error { return operator.Delete(ctx, &corev1.ServiceAccount{ObjectMeta: meta}) },
			"delete Kubernetes nodes": func() error {
				return operator.Delete(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: workerOf(0)}})
			},
		} {
			b.Expect(apierrors.IsForbidden(attempt())).To(BeTrue(), name)
		}
	})
}
