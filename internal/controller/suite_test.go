package controller

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/go-logr/logr"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// The tests share one API server with the CRDs installed, and run in parallel, each in its own namespace. The API server has no
// kubelet and no StatefulSet controller; fakeKube simulates them.
var (
	scheme    = runtime.NewScheme()
	apiConfig *rest.Config
	api       client.Client // uncached
	// informers reads without a request to the API server, for polling. It can lag behind api.
	informers cache.Cache
	// operatorConfig has exactly the permissions that config/rbac grants the manager.
	operatorConfig *rest.Config
)

func TestMain(m *testing.M) {
	// The tests mostly wait for timers, so more of them can run at once than there are CPUs. -parallel overrides this.
	if err := errors.Join(flag.Set("test.parallel", "8"), run(m)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run runs the tests with an API server.
func run(m *testing.M) (err error) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		return errors.New("KUBEBUILDER_ASSETS is not set: run this suite with `make test`, or set it to the output of hack/envtest")
	}
	SetDefaultEventuallyTimeout(3 * time.Minute)
	SetDefaultEventuallyPollingInterval(100 * time.Millisecond)
	ctrl.SetLogger(logr.Discard()) // each operator has its own logger
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		return err
	}
	// The API server and etcd inherit these. With the default, they spend much of their CPU time collecting garbage.
	if err := errors.Join(os.Setenv("GOGC", "600"), os.Setenv("GOMEMLIMIT", "1GiB")); err != nil {
		return err
	}
	debug.SetGCPercent(600)
	env := &envtest.Environment{
		CRDDirectoryPaths:     []string{"../../config/crd/bases"},
		ErrorIfCRDPathMissing: true,
		Scheme:                scheme,

		// Other tests keep the machine busy.
		ControlPlaneStartTimeout: 2 * time.Minute,
		ControlPlaneStopTimeout:  time.Minute,
		CRDInstallOptions:        envtest.CRDInstallOptions{MaxTime: time.Minute},
	}
	// With this plugin, setting blockOwnerDeletion requires a separate permission.
	env.ControlPlane.GetAPIServer().Configure().Append("enable-admission-plugins", "OwnerReferencesPermissionEnforcement").
		Set("enable-priority-and-fairness", "false")
	defer func() { err = errors.Join(err, env.Stop()) }()
	if apiConfig, err = env.Start(); err != nil {
		return fmt.Errorf("start the API server: %w", err)
	}
	apiConfig.QPS = -1 // no client-side rate limit
	operatorConfig = rest.CopyConfig(apiConfig)
	operatorConfig.Impersonate = rest.ImpersonationConfig{UserName: "operator"}
	if api, err = client.New(apiConfig, client.Options{Scheme: scheme}); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	if err := errors.Join(createClusterObjects(ctx), watchForFakeKubes(ctx)); err != nil {
		return err
	}
	m.Run() // its result becomes the exit status when TestMain returns
	return nil
}

// createClusterObjects grants the operator its role and creates the Kubernetes nodes.
func createClusterObjects(ctx context.Context) error {
	raw, err := os.ReadFile("../../config/rbac/role.yaml")
	if err != nil {
		return err
	}
	role := &rbacv1.ClusterRole{}
	if err := yaml.UnmarshalStrict(raw, role); err != nil {
		return err
	}
	all := []client.Object{role, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: role.Name},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role.Name},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: "operator"}},
	}}
	for i := range workers {
		labels := map[string]string{corev1.LabelTopologyZone: zones[i%len(zones)]}
		all = append(all, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: workerOf(i), Labels: labels}})
	}
	for _, o := range all {
		if err := api.Create(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// apiTest is a test with its own namespace. It has Gomega's Expect, Eventually and Consistently.
type apiTest struct {
	*WithT
	t  *testing.T
	ns string
}

// newAPITest makes t parallel and creates its namespace.
func newAPITest(t *testing.T) (context.Context, *apiTest) {
	t.Helper()
	t.Parallel()
	b := &apiTest{WithT: NewWithT(t), t: t}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "test-"}}
	b.Expect(api.Create(t.Context(), ns)).To(Succeed())
	b.ns = ns.Name
	return t.Context(), b
}

// key returns the key of an object in the test's namespace.
func (a *apiTest) key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: a.ns, Name: name}
}

// deleteOnCleanup deletes a cluster-scoped object when the test ends.
func (a *apiTest) deleteOnCleanup(o client.Object) {
	a.t.Cleanup(func() { a.Expect(api.Delete(context.Background(), o)).To(Succeed()) })
}
