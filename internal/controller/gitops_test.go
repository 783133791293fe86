package controller

import (
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kubeyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

var gitopsTools = flag.Bool("gitops", false, "check config/gitops with the argocd and flux programs in PATH, as `make gitops` does")

// runTool runs a program that has no access to a Kubernetes cluster, and returns its standard output.
func (a *apiTest) runTool(ctx context.Context, program string, args ...string) string {
	a.t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stderr = []string{"HOME=" + a.t.TempDir()}, &stderr
	out, err := cmd.Output()
	a.Expect(err).NotTo(HaveOccurred(), "%s: %s", cmd, &stderr)
	return string(out)
}

// writeYAML writes an object to a temporary file and returns its path.
func (a *apiTest) writeYAML(object any) string {
	a.t.Helper()
	raw, err := yaml.Marshal(object)
	a.Expect(err).NotTo(HaveOccurred())
	path := filepath.Join(a.t.TempDir(), "object.yaml")
	a.Expect(os.WriteFile(path, raw, 0o600)).To(Succeed())
	return path
}

// parseManifests returns the objects in a stream of YAML documents.
func (a *apiTest) parseManifests(text string) (out []*unstructured.Unstructured) {
	a.t.Helper()
	decoder := kubeyaml.NewYAMLToJSONDecoder(strings.NewReader(text))
	for {
		var o *unstructured.Unstructured
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			a.Expect(out).NotTo(BeEmpty())
			return out
		}
		a.Expect(err).NotTo(HaveOccurred())
		if o != nil {
			out = append(out, o)
		}
	}
}

func TestFluxExample(t *testing.T) {
	if !*gitopsTools {
		t.Skip("needs the flux program: run `make gitops`")
	}
	ctx, b := newAPITest(t)
	for _, o := range b.parseManifests(b.runTool(ctx, "flux", "install", "--export")) {
		if o.GetKind() == "CustomResourceDefinition" {
			b.Expect(api.Create(ctx, o)).To(Succeed())
		}
	}
	expectValid := func(o *unstructured.Unstructured) {
		o.SetNamespace(b.ns)
		b.Eventually(func() error { // a new CRD is served after a moment
			return api.Create(ctx, o, client.DryRunAll, client.FieldValidation("Strict"))
		}).WithTimeout(time.Minute).Should(Succeed(), o.GetKind())
	}

	const example = "../../config/gitops/flux.yaml"
	raw, err := os.ReadFile(example)
	b.Expect(err).NotTo(HaveOccurred())
	for _, o := range b.parseManifests(string(raw)) {
		expectValid(o)
	}

	data := t.TempDir()
	for _, name := range []string{"production.yaml", "user.yaml"} {
		raw, err := os.ReadFile("../../config/samples/" + name)
		b.Expect(err).NotTo(HaveOccurred())
		b.Expect(os.WriteFile(filepath.Join(data, name), raw, 0o600)).To(Succeed())
	}
	built := b.parseManifests(b.runTool(ctx, "flux", "build", "kustomization", "shop-data", "--dry-run",
		"--kustomization-file", example, "--path", data))
	b.Expect(built).To(ContainElements(HaveField("GetKind()", "KVCluster"), HaveField("GetKind()", "KVUser")))
	for _, o := range built {
		b.Expect(o.GetNamespace()).To(Equal("shop"))
		expectValid(o)
	}
}
