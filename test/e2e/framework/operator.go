package framework

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// release is the name of the Helm release and of the manager's objects.
const release = "ringkv"

// InstallOperator installs or upgrades the operator from charts/ringkv and returns Helm's output. Each of values is
// passed with --set.
func (e *Environment) InstallOperator(ctx context.Context, image string, values ...string) (string, error) {
	repository, tag, ok := strings.Cut(image, ":")
	if !ok {
		return "", fmt.Errorf("image %q: want repository:tag", image)
	}
	args := []string{
		"upgrade", "--install", release, filepath.Join(e.Root, "charts", "ringkv"),
		"--namespace", OperatorNamespace, "--create-namespace",
		"--set", "image.repository=" + repository, "--set", "image.tag=" + tag,
		"--wait", "--timeout", OperatorInstalled.Limit.String(),
	}
	for _, v := range values {
		args = append(args, "--set", v)
	}
	return e.Helm(ctx, args...)
}

// OperatorInstalled reports whether the Helm release exists.
func (e *Environment) OperatorInstalled(ctx context.Context) bool {
	_, err := e.Helm(ctx, "status", release, "--namespace", OperatorNamespace)
	return err == nil
}

// ScaleOperator sets the number of managers and waits for it to take effect. Unless replicas is 0, it also waits for a
// leader.
func (e *Environment) ScaleOperator(ctx context.Context, replicas int32) {
	d, err := e.manager(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	patch := client.MergeFrom(d.DeepCopy())
	d.Spec.Replicas = ptr.To(replicas)
	gomega.Expect(e.Client.Patch(ctx, d, patch)).To(gomega.Succeed(), "scale the manager to %d", replicas)
	if replicas == 0 {
		Within(ctx, OperatorGone, func(g gomega.Gomega) {
			pods, err := e.ManagerPods(ctx)
			g.Expect(err).NotTo(gomega.HaveOccurred())
			g.Expect(pods).To(gomega.BeEmpty())
		})
		return
	}
	e.WaitForOperator(ctx)
}

// WaitForOperator waits until all managers are ready and one of them leads.
func (e *Environment) WaitForOperator(ctx context.Context) {
	Within(ctx, OperatorLeads, func(g gomega.Gomega) {
		d, err := e.manager(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(d.Status.ReadyReplicas).To(gomega.Equal(ptr.Deref(d.Spec.Replicas, 1)), "ready managers")
		leader, err := e.Leader(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(leader).NotTo(gomega.BeNil(), "the leader")
	})
}

// manager returns the Deployment of the Helm release.
func (e *Environment) manager(ctx context.Context) (*appsv1.Deployment, error) {
	var list appsv1.DeploymentList
	if err := e.Client.List(ctx, &list, client.InNamespace(OperatorNamespace),
		client.MatchingLabels{"app.kubernetes.io/instance": release}); err != nil {
		return nil, err
	}
	if len(list.Items) != 1 {
		return nil, fmt.Errorf("%d deployments of the helm release %s in %s: want 1", len(list.Items), release, OperatorNamespace)
	}
	return &list.Items[0], nil
}

// ManagerPods returns the manager pods, including terminating ones.
func (e *Environment) ManagerPods(ctx context.Context) ([]corev1.Pod, error) {
	d, err := e.manager(ctx)
	if err != nil {
		return nil, err
	}
	var list corev1.PodList
	err = e.Client.List(ctx, &list, client.InNamespace(OperatorNamespace), client.MatchingLabels(d.Spec.Selector.MatchLabels))
	return list.Items, err
}

// Leader returns the manager pod that holds the lease, or nil if the holder has no live pod.
func (e *Environment) Leader(ctx context.Context) (*corev1.Pod, error) {
	var leases coordinationv1.LeaseList
	if err := e.Client.List(ctx, &leases, client.InNamespace(OperatorNamespace)); err != nil {
		return nil, err
	}
	pods, err := e.ManagerPods(ctx)
	if err != nil {
		return nil, err
	}
	for _, lease := range leases.Items {
		holder, _, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_")
		for i := range pods {
			if pods[i].Name == holder && pods[i].DeletionTimestamp == nil {
				return &pods[i], nil
			}
		}
	}
	return nil, nil
}

// KillLeader kills the leading manager with SIGKILL, so that it cannot release its lease. It then deletes the pod,
// because the kubelet would restart the container with increasing backoff. It returns the pod's name, or "" if there is
// no leader.
func (e *Environment) KillLeader(ctx context.Context) (string, error) {
	leader, err := e.Leader(ctx)
	if err != nil || leader == nil {
		return "", err
	}
	if err := e.Signal(ctx, leader, "SIGKILL"); err != nil {
		return "", err
	}
	return leader.Name, client.IgnoreNotFound(e.Client.Delete(ctx, leader, client.GracePeriodSeconds(0)))
}
