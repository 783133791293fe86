package framework

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// Versions returns the resource versions of all objects in the namespace that belong to or derive from a KVCluster,
// keyed by kind and name.
func (e *Environment) Versions(ctx context.Context) (map[string]string, error) {
	versions := map[string]string{}
	for _, list := range []client.ObjectList{
		&v1alpha1.KVClusterList{}, &appsv1.StatefulSetList{}, &corev1.PodList{}, &corev1.ServiceList{},
		&corev1.ServiceAccountList{}, &corev1.ConfigMapList{}, &corev1.PersistentVolumeClaimList{},
		&policyv1.PodDisruptionBudgetList{}, &discoveryv1.EndpointSliceList{}, &corev1.EventList{},
	} {
		if err := e.Client.List(ctx, list, client.InNamespace(Namespace)); err != nil {
			return nil, fmt.Errorf("list %T: %w", list, err)
		}
		if err := meta.EachListItem(list, func(o runtime.Object) error {
			item := o.(client.Object)
			versions[fmt.Sprintf("%T %s", item, item.GetName())] = item.GetResourceVersion()
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return versions, nil
}

// watchedResources are written only by the operator or in reaction to its writes. Leases, nodes and tokens are excluded
// because they are renewed periodically.
var watchedResources = []string{
	"kvclusters", "statefulsets", "deployments", "pods", "services", "serviceaccounts", "configmaps", "secrets",
	"persistentvolumeclaims", "persistentvolumes", "poddisruptionbudgets", "endpointslices", "events",
}

var (
	requestLine = regexp.MustCompile(`^apiserver_request_total\{(.*)\} ([0-9.e+]+)$`)
	labelPair   = regexp.MustCompile(`([a-z_]+)="([^"]*)"`)
)

// Writes returns the API server's cumulative write counts by verb and resource. Unlike resource versions, they include
// no-op writes.
func (e *Environment) Writes(ctx context.Context) (map[string]int, error) {
	body, err := e.Clientset.CoreV1().RESTClient().Get().AbsPath("/metrics").Do(ctx).Raw()
	if err != nil {
		return nil, fmt.Errorf("read the API server's metrics: %w", err)
	}
	writes := map[string]int{}
	lines := bufio.NewScanner(bytes.NewReader(body))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		match := requestLine.FindStringSubmatch(lines.Text())
		if match == nil {
			continue
		}
		labels := map[string]string{}
		for _, pair := range labelPair.FindAllStringSubmatch(match[1], -1) {
			labels[pair[1]] = pair[2]
		}
		if !slices.Contains([]string{"APPLY", "PATCH", "PUT", "POST", "DELETE", "DELETECOLLECTION"}, labels["verb"]) ||
			!slices.Contains(watchedResources, labels["resource"]) || slices.Contains([]string{"token", "proxy"}, labels["subresource"]) {
			continue
		}
		n, err := strconv.ParseFloat(match[2], 64)
		if err != nil {
			return nil, fmt.Errorf("read %q: %w", lines.Text(), err)
		}
		what := labels["verb"] + " " + labels["resource"]
		if s := labels["subresource"]; s != "" {
			what += "/" + s
		}
		writes[what] += int(n)
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if len(writes) == 0 {
		return nil, fmt.Errorf("apiserver_request_total counts no writes: the metric may have changed")
	}
	return writes, nil
}

// Changes lists the entries that were added, changed or removed between before and after.
func Changes[T comparable](before, after map[string]T) []string {
	var changes []string
	for k, v := range after {
		if old, ok := before[k]; !ok || old != v {
			changes = append(changes, fmt.Sprintf("%s: %v -> %v", k, old, v))
		}
	}
	for k := range before {
		if _, ok := after[k]; !ok {
			changes = append(changes, k+": removed")
		}
	}
	slices.Sort(changes)
	return changes
}

// firstPodSync is the age by which a kubelet has done the first periodic sync of a pod, which may patch its status: the
// period is a minute, with up to half as much jitter, and begins when the pod has started.
const firstPodSync = 110 * time.Second

// WaitSettled waits for work left over from earlier scenarios, such as volume deletion, to finish. It requires ten
// seconds without an API write, and a ready status on every pod: a kubelet may update the status a minute after the pod
// starts serving.
//
// The API server's counts cover all namespaces, so no other KVCluster may exist.
func (e *Environment) WaitSettled(ctx context.Context) {
	var all v1alpha1.KVClusterList
	gomega.Expect(e.Client.List(ctx, &all)).To(gomega.Succeed())
	for _, c := range all.Items {
		gomega.Expect(c.Namespace).To(gomega.Equal(Namespace), "namespace of %s: another KVCluster would also cause writes", c.Name)
	}
	var before map[string]int
	settled := Settled
	settled.Poll, settled.Limit = 10*time.Second, settled.Limit+firstPodSync
	Within(ctx, settled, func(g gomega.Gomega) {
		last := before
		now, err := e.Writes(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		before = now
		g.Expect(last).NotTo(gomega.BeNil(), "two samples are needed")
		g.Expect(Changes(last, now)).To(gomega.BeEmpty(), "writes in ten seconds")
		for _, namespace := range []string{Namespace, OperatorNamespace} {
			var pods corev1.PodList
			g.Expect(e.Client.List(ctx, &pods, client.InNamespace(namespace))).To(gomega.Succeed())
			for _, p := range pods.Items {
				g.Expect(isPodReady(&p)).To(gomega.BeTrue(), "the kubelet reports %s as ready", p.Name)
				g.Expect(time.Since(p.CreationTimestamp.Time)).To(gomega.BeNumerically(">", firstPodSync), "age of %s", p.Name)
			}
		}
	})
}
