package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/kvctl/load"
)

// The load is light, so that pauses are caused by the product and not by the machine. It still touches every partition
// several times a second.
const (
	loadKeys    = 2000
	loadWorkers = 8
	loadRate    = 300 // operations per second
	controlPort = 8080
)

var loadLabels = map[string]string{"app.kubernetes.io/name": "ringkv-load"}

// Load is a pod that runs `kvctl load` against the Service of a Cluster.
type Load struct {
	env *Environment
	pod string
}

// StartLoad starts the load against the KVCluster's Service and waits until every key is written.
func (kc *Cluster) StartLoad(ctx context.Context) {
	l := &Load{env: kc.env, pod: kc.Name + "-load"}
	pod := supportPod(metav1.ObjectMeta{Namespace: Namespace, Name: l.pod, Labels: maps.Clone(loadLabels)}, corev1.Container{
		Name: "load", Image: kc.env.Image, Command: []string{"/kvctl"}, Resources: clientResources(),
		Args: []string{
			"load",
			// The trailing dot avoids the DNS search list: one query instead of four.
			fmt.Sprintf("--addresses=%s.%s.svc.cluster.local.:6379", kc.Name, Namespace),
			fmt.Sprintf("--keys=%d", loadKeys),
			fmt.Sprintf("--workers=%d", loadWorkers),
			fmt.Sprintf("--rate=%d", loadRate),
			"--read-fraction=0.5",
			"--value-bytes=128",
			// A connection to a vanished address hangs, so the timeout must be below the 2s pause guarantee.
			"--timeout=1s",
			fmt.Sprintf("--control-port=%d", controlPort), "--control-bind=0.0.0.0",
		},
		// A cluster without authentication accepts any password.
		Env: []corev1.EnvVar{{Name: "RINGKV_PASSWORD", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: &corev1.SecretKeySelector{
			LocalObjectReference: corev1.LocalObjectReference{Name: kc.Name + "-access"}, Key: "password", Optional: ptr.To(true),
		}}}},
	})
	gomega.Expect(kc.env.Client.Create(ctx, pod)).To(gomega.Succeed(), "start the load")
	kc.Load = l
	Within(ctx, LoadReady, func(g gomega.Gomega) {
		_, err := kc.env.proxy(ctx, "GET", l.pod, controlPort, "ready", nil)
		g.Expect(err).NotTo(gomega.HaveOccurred())
	})
}

// StopLoad stops the load and discards its record of writes.
func (kc *Cluster) StopLoad(ctx context.Context) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: Namespace, Name: kc.Name + "-load"}}
	gomega.Expect(client.IgnoreNotFound(kc.env.Client.Delete(ctx, pod))).To(gomega.Succeed())
	Within(ctx, Deleted, func(g gomega.Gomega) {
		err := kc.env.Client.Get(ctx, client.ObjectKeyFromObject(pod), pod)
		g.Expect(apierrors.IsNotFound(err)).To(gomega.BeTrue(), "the load pod: %v", err)
	})
	kc.Load = nil
}

// Phase starts a new phase with the given name.
func (l *Load) Phase(ctx context.Context, name string) error {
	_, err := l.env.proxy(ctx, "POST", l.pod, controlPort, "phase", map[string]string{"name": name})
	return err
}

// Stats returns the load's statistics so far.
func (l *Load) Stats(ctx context.Context) (load.Stats, error) {
	var s load.Stats
	return s, l.call(ctx, "GET", "stats", &s)
}

// Verify reads every key back.
func (l *Load) Verify(ctx context.Context) (load.Verification, error) {
	var v load.Verification
	return v, l.call(ctx, "POST", "verify", &v)
}

// call sends a request to the load's control port. It fails if the load has exited, in which case the record of
// acknowledged writes is lost.
func (l *Load) call(ctx context.Context, method, path string, into any) error {
	// The slowest request is a verification, which times out after a minute.
	ctx, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()
	body, err := l.env.proxy(ctx, method, l.pod, controlPort, path, nil)
	if err != nil {
		return fmt.Errorf("request the load's %s: %w", path, err)
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("read the load's %s: %w", path, err)
	}
	return nil
}
