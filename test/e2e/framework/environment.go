package framework

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// The namespaces that the suite creates, uses and deletes.
const (
	OperatorNamespace = "ringkv-system"
	Namespace         = "ringkv-e2e"
)

// Environment describes the Kubernetes cluster under test and the tools that the suite runs, as configured by `make
// e2e`.
type Environment struct {
	// Client reads and writes without a cache.
	Client client.WithWatch
	// Clientset is for logs and for the API server's proxy.
	Clientset kubernetes.Interface
	// Image is the repository:tag of the image with kvnode, manager and kvctl. It is present on every Kubernetes node.
	Image string
	// PreviousImage is like Image, but has an earlier kvnode. It may be empty.
	PreviousImage string
	// SupportImage has the programs test/e2e/s3, test/e2e/apps and test/e2e/prober.
	SupportImage string
	// Root is the repository root, and Artifacts the directory for diagnostics and reports.
	Root, Artifacts string

	kubeconfig, kubectl, helm, docker string
	config                            *rest.Config

	paused sync.Map // Kubernetes node name to *sync.RWMutex; see pauseLock
}

// NewEnvironment reads KUBECONFIG, RINGKV_IMAGE, RINGKV_PREVIOUS_IMAGE, RINGKV_SUPPORT_IMAGE, HELM,
// KUBECTL, DOCKER and RINGKV_ARTIFACTS. The programs default to those on the PATH.
func NewEnvironment() (*Environment, error) {
	e := &Environment{
		Image:      os.Getenv("RINGKV_IMAGE"),
		kubeconfig: os.Getenv("KUBECONFIG"),

		PreviousImage: os.Getenv("RINGKV_PREVIOUS_IMAGE"),
		SupportImage:  os.Getenv("RINGKV_SUPPORT_IMAGE"),
		kubectl:       envOr("KUBECTL", "kubectl"),
		helm:          envOr("HELM", "helm"),
		docker:        envOr("DOCKER", "docker"),
	}
	if e.kubeconfig == "" || e.Image == "" {
		return nil, fmt.Errorf("KUBECONFIG (%q) and RINGKV_IMAGE (%q) are required: `make e2e` sets them", e.kubeconfig, e.Image)
	}
	here, err := os.Getwd() // go test runs in the package directory
	if err != nil {
		return nil, err
	}
	e.Root = filepath.Dir(filepath.Dir(here))
	e.Artifacts = envOr("RINGKV_ARTIFACTS", filepath.Join(e.Root, "build", "e2e-artifacts"))

	config, err := clientcmd.BuildConfigFromFlags("", e.kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", e.kubeconfig, err)
	}
	// The suite makes many requests, and client-side throttling would look like a slow product.
	config.QPS, config.Burst = 200, 400
	e.config = config
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			return nil, err
		}
	}
	if e.Client, err = client.NewWithWatch(config, client.Options{Scheme: scheme}); err != nil {
		return nil, fmt.Errorf("connect to the cluster of %s: %w", e.kubeconfig, err)
	}
	if e.Clientset, err = kubernetes.NewForConfig(config); err != nil {
		return nil, fmt.Errorf("connect to the cluster of %s: %w", e.kubeconfig, err)
	}
	return e, nil
}

func envOr(name, fallback string) string {
	if v := os.Getenv(name); v != "" {
		return v
	}
	return fallback
}
