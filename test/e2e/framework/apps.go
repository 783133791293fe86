package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Apps is a pod that runs test/e2e/apps: a plain, a Sentinel and a cluster client.
type Apps struct {
	env *Environment
	pod string
}

// appReport is the JSON of a report of test/e2e/apps.
type appReport struct {
	Writes, Lost, Errors int
	Pause                time.Duration
	LastError            string
}

// StartApps starts the clients and waits until each has written. They stop when the KVClusters are deleted.
func (kc *Cluster) StartApps(ctx context.Context) *Apps {
	a := &Apps{env: kc.env, pod: kc.Name + "-apps"}
	pod := supportPod(metav1.ObjectMeta{Namespace: Namespace, Name: a.pod, Labels: maps.Clone(loadLabels)}, corev1.Container{
		Name: "apps", Image: kc.env.SupportImage, Command: []string{"/apps", kc.Name + "." + Namespace + ".svc"}, Resources: clientResources(),
	})
	gomega.Expect(kc.env.Client.Create(ctx, pod)).To(gomega.Succeed(), "start the applications")
	Within(ctx, LoadReady, func(g gomega.Gomega) {
		g.Expect(a.reports(ctx)).To(gomega.HaveEach(gomega.HaveField("Writes", gomega.BeNumerically(">", 0))))
	})
	return a
}

// ExpectUndisturbed asserts that no client has lost a write, or paused for longer than MaxPause.
func (a *Apps) ExpectUndisturbed(ctx context.Context) {
	ginkgo.GinkgoHelper()
	reports, err := a.reports(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	Step("the applications report %+v", reports)
	gomega.Expect(reports).To(gomega.HaveLen(3))
	for name, r := range reports {
		gomega.Expect(r.Lost).To(gomega.BeZero(), "lost writes of the %s client", name)
		gomega.Expect(r.Pause).To(gomega.BeNumerically("<=", MaxPause.Limit), "the longest pause of the %s client: %+v", name, r)
	}
}

func (a *Apps) reports(ctx context.Context) (reports map[string]appReport, _ error) {
	body, err := a.env.proxy(ctx, "GET", a.pod, controlPort, "report", nil)
	if err != nil {
		return nil, fmt.Errorf("request the applications' report: %w", err)
	}
	err = json.Unmarshal(body, &reports)
	return reports, err
}
