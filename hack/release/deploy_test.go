package main

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// startRegistry starts a registry with a password and immutable tags, logs in as Docker does, and returns an address in it.
func startRegistry(t *testing.T) string {
	t.Helper()
	var tags sync.Map
	handler := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "user" || password != "pass" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/manifests/0.") {
			if _, exists := tags.LoadOrStore(r.URL.Path, true); exists {
				http.Error(w, "the tag is immutable", http.StatusBadRequest)
				return
			}
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	host := server.Listener.Addr().String()
	t.Setenv("DOCKER_CONFIG", write(t, map[string]string{"config.json": `{"auths": {"` + host + `": {"auth": "dXNlcjpwYXNz"}}}`}))
	t.Setenv("HELM_CONFIG_HOME", t.TempDir())
	t.Setenv("HELM_CACHE_HOME", t.TempDir())
	return host + "/team"
}

// deployed is the output of deploy, with the image and the Helm arguments for the chart that it names.
type deployed struct{ output, image, chart string }

func mustDeploy(t *testing.T, root string, arguments ...string) deployed {
	t.Helper()
	var out strings.Builder
	must(t, deploy(root, arguments, &out))
	m := regexp.MustCompile(`image: (.*)\n +chart: (.*)`).FindStringSubmatch(out.String())
	if m == nil {
		t.Fatalf("no image and chart in\n%s", &out)
	}
	return deployed{out.String(), m[1], m[2]}
}

func contains(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("%q is not in\n%v", part, got)
		}
	}
}

func edit(t *testing.T, root, file, from, to string) {
	t.Helper()
	path := filepath.Join(root, file)
	text, err := os.ReadFile(path)
	must(t, err)
	contains(t, string(text), from)
	must(t, os.WriteFile(path, bytes.Replace(text, []byte(from), []byte(to), 1), 0o644))
}

// machineOf returns the CPU type of the kvnode that a Kubernetes node with the given architecture pulls.
func machineOf(t *testing.T, reference, arch string) elf.Machine {
	t.Helper()
	tag, err := name.NewTag(reference)
	must(t, err)
	image, err := remote.Image(tag, remote.WithAuthFromKeychain(authn.DefaultKeychain),
		remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
	must(t, err)
	content := mutate.Extract(image)
	defer content.Close()
	for files := tar.NewReader(content); ; {
		header, err := files.Next()
		if must(t, err); header.Name == "kvnode" {
			program, err := io.ReadAll(files)
			must(t, err)
			binary, err := elf.NewFile(bytes.NewReader(program))
			must(t, err)
			return binary.Machine
		}
	}
}

func TestPushedChartInstallsThePushedImage(t *testing.T) {
	root, address := stubRepository(t), startRegistry(t)
	must(t, os.RemoveAll(filepath.Join(root, ".git"))) // as in a source archive
	push := func() deployed { return mustDeploy(t, root, "-push-only", "-registry", address) }
	first := push()
	for arch, want := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		if got := machineOf(t, first.image, arch); got != want {
			t.Errorf("the image for %s has binaries for %s", arch, got)
		}
	}
	h, err := findHelm(root, t.Output())
	must(t, err)
	manifests, err := h.run(strings.Fields("template --plain-http " + first.chart)...)
	must(t, err)
	contains(t, manifests, "image: "+first.image+"\n", "--default-image="+first.image+"\n")

	if again := push(); again.image != first.image || again.chart != first.chart {
		t.Errorf("the same source got new tags:\n%s%s", first.output, again.output)
	}
	edit(t, root, "charts/ringkv/values.yaml", "replicas: 2", "replicas: 3")
	second := push()
	if second.image != first.image || second.chart == first.chart {
		t.Errorf("only the chart must get a new tag:\n%s%s", first.output, second.output)
	}
	edit(t, root, "cmd/kvnode/main.go", "{}", "{ println() }")
	if third := push(); third.image == second.image || third.chart == second.chart {
		t.Errorf("the image and the chart must get new tags:\n%s%s", second.output, third.output)
	}
}

func TestDeployInstallsAndUpgrades(t *testing.T) {
	root, address := stubRepository(t), startRegistry(t)
	startCluster(t)
	expect := func(command string, parts ...string) {
		t.Helper()
		text, err := kubectl(command)
		must(t, err)
		contains(t, text, parts...)
	}
	arguments := []string{"-registry", address, "-pull-secret", "pull", "-values", "values.yaml"}
	contains(t, deploy(root, append(arguments, "-context", "other"), io.Discard), "KUBE_CONTEXT", "other")
	contains(t, deploy(root, arguments, io.Discard), "create secret docker-registry pull")
	expect("create namespace " + namespace)
	expect("create secret docker-registry pull --docker-username=user --docker-password=pass --docker-server=" + address)
	must(t, os.WriteFile(filepath.Join(root, "values.yaml"), []byte("{logLevel: loud, image: {tag: old}}"), 0o644))
	contains(t, deploy(root, arguments, io.Discard), "VALUES=values.yaml", "logLevel")

	edit(t, root, "values.yaml", "loud", "debug")
	first := mustDeploy(t, root, arguments...)
	contains(t, first.output, `imagePullSecrets: [{"name":"pull"}]`) // in the example of a KVCluster
	expect("get deployment/ringkv -o=yaml", "image: "+first.image, "- name: pull", "--log-level=debug")

	edit(t, root, "cmd/manager/main.go", "{}", "{ println() }")
	edit(t, root, "charts/ringkv/crds/ringkv.dev_kvusers.yaml", "  annotations:\n", "  annotations:\n    edition: second\n")
	second := mustDeploy(t, root, "-registry", address)
	contains(t, second.output, "The image is private")
	expect("get deployment/ringkv -o=yaml", "image: "+second.image, "- name: pull", "--log-level=debug")
	expect("get crd/kvusers.ringkv.dev -o=jsonpath={.metadata.annotations.edition}", "second")
}

func TestDeployReportsMistakesBeforeCompiling(t *testing.T) {
	address := startRegistry(t)
	t.Setenv("DOCKER_CONFIG", write(t, map[string]string{"config.json": "{}"}))
	for arguments, want := range map[string]string{
		"":                                   "REGISTRY=",
		"-archs x86_64 -registry " + address: "amd64, arm64 or both",
		"-registry " + address:               "docker login",
		fmt.Sprint("-registry 127.0.0.1:", freePort(t)): "cannot connect to the registry",
	} {
		contains(t, deploy(t.TempDir(), strings.Fields("-push-only "+arguments), io.Discard), want)
	}
}

func TestParseDestination(t *testing.T) {
	for address, want := range map[string]string{
		"localhost:5000":          "localhost:5000/ringkv localhost:5000/charts/ringkv",
		"example.com:8443/a/b-c/": "example.com:8443/a/b-c/ringkv example.com:8443/a/b-c/charts/ringkv",
		"docker.io/me":            "docker.io/me/ringkv docker.io/me/ringkv",
	} {
		d, err := parseDestination(address, false)
		must(t, err)
		contains(t, d.image+" "+d.chart, want)
	}
	for _, address := range []string{"me", "me/team", "https://example.com", "example.com/Team", "example.com/ringkv:v1", "example.com//a"} {
		_, err := parseDestination(address, false)
		contains(t, err, "REGISTRY="+address)
	}
}
