package main

import (
	"bytes"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write creates the files in a new directory and returns its path.
func write(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
	return dir
}

func TestPushedImageMatchesDockerfile(t *testing.T) {
	dockerfile, err := os.ReadFile("../../Dockerfile")
	must(t, err)
	r := &release{version: "v1.2.3", made: noon, out: t.TempDir(), work: t.TempDir(),
		source:   write(t, map[string]string{"Dockerfile": string(dockerfile)}),
		programs: map[platform]string{}, platforms: []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "arm64"}}}
	for _, p := range r.platforms {
		r.programs[p] = write(t, map[string]string{"kvctl": "a", "kvnode": p.processor, "manager": "c"})
	}
	must(t, r.image())
	first, err := os.ReadFile(filepath.Join(r.out, imageFile))
	must(t, err)
	r.work = t.TempDir()
	must(t, r.image())
	second, err := os.ReadFile(filepath.Join(r.out, imageFile))
	must(t, err)
	if !bytes.Equal(first, second) {
		t.Error("the image is not reproducible")
	}

	for _, processor := range []string{"amd64", "arm64"} { // as `docker load` names them
		tag, err := name.NewTag(imageName + ":1.2.3-" + processor)
		must(t, err)
		image, err := tarball.ImageFromPath(filepath.Join(r.out, imageFile), &tag)
		must(t, err)
		config, err := image.ConfigFile()
		must(t, err)
		if config.Architecture != processor || len(config.RootFS.DiffIDs) != 1 {
			t.Errorf("%s: %+v", tag, config)
		}
	}

	server := httptest.NewServer(registry.New())
	defer server.Close()
	repository := strings.TrimPrefix(server.URL, "http://") + "/ours/ringkv"
	must(t, push(filepath.Join(r.out, imageFile), repository))
	numbered, err := name.NewTag(repository + ":1.2.3")
	must(t, err)
	for processor, tag := range map[string]name.Tag{"amd64": numbered, "arm64": numbered.Context().Tag("latest")} {
		image, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: processor}))
		must(t, err)
		config, err := image.ConfigFile()
		must(t, err)
		c := config.Config
		if config.Architecture != processor || c.User != "65532:65532" || strings.Join(c.Cmd, " ") != "/kvnode --bind=0.0.0.0" ||
			strings.Join(c.Env, " ") != "PATH=/" ||
			c.Labels["org.opencontainers.image.title"] != "ringkv" || c.Labels["org.opencontainers.image.version"] != "1.2.3" {
			t.Errorf("%s: %+v", processor, config)
		}
	}
	if err := push(filepath.Join(r.out, imageFile), ""); err == nil {
		t.Error("push without a destination succeeded")
	}
}

func TestVersionMismatchIsDetectedAndFixed(t *testing.T) {
	source := write(t, map[string]string{
		"internal/version/version.go":       `const Number = "0.1.0"`,
		"charts/ringkv/Chart.yaml":          "apiVersion: v2\nversion: 0.1.0\nappVersion: \"0.1.0\"\nkubeVersion: \">=1.29.0-0\"\n",
		"config/default/kustomization.yaml": "images:\n  - newTag: 0.1.0\n",
		"docs/install.md":                   "Take ghcr.io/ringkv/ringkv:0.1.0, or github.com/ringkv/ringkv/cmd/kvctl@v0.1.0.",
		"CHANGELOG.md":                      "ringkv/ringkv:0.0.1 was the first",
	})
	for _, arguments := range []string{"init --quiet", "add ."} {
		_, err := output(source, "git", strings.Fields(arguments)...)
		must(t, err)
	}
	must(t, checkNumbers(source, "0.1.0"))
	must(t, setNumber(source, "0.2.0-rc.1"))
	must(t, checkNumbers(source, "0.2.0-rc.1"))
	err := checkNumbers(source, "0.1.0")
	if err == nil {
		t.Fatal("the version mismatch was not detected")
	}
	for _, file := range []string{"version.go", "Chart.yaml", "kustomization.yaml", "install.md", "make version VERSION=v0.1.0"} {
		if !strings.Contains(err.Error(), file) {
			t.Errorf("%q does not name %s", err, file)
		}
	}
	if n, err := numberIn(source); n != "0.2.0-rc.1" {
		t.Errorf("source version: got %q, %v", n, err)
	}
	chart, err := os.ReadFile(filepath.Join(source, "charts/ringkv/Chart.yaml"))
	must(t, err)
	if want := "apiVersion: v2\nversion: 0.2.0-rc.1\nappVersion: \"0.2.0-rc.1\"\nkubeVersion: \">=1.29.0-0\"\n"; string(chart) != want {
		t.Errorf("unexpected chart: %s", chart)
	}
}

func TestDebianPackageContents(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("requires dpkg-deb")
	}
	source, err := filepath.Abs("../..")
	must(t, err)
	r := &release{version: "v0.2.0-rc.1", made: noon, out: t.TempDir(), source: source}
	made := filepath.Join(r.out, "ringkv_arm64.deb")
	var packages [2][]byte
	for i := range packages {
		r.work = t.TempDir()
		must(t, r.debian(platform{"linux", "arm64"}, []file{
			{name: "usr/bin/kvctl", mode: 0o755, content: []byte("a program")}, {name: "usr/bin/kubectl-kv", target: "kvctl"},
		}))
		packages[i], err = os.ReadFile(made)
		must(t, err)
	}
	if !bytes.Equal(packages[0], packages[1]) {
		t.Error("the package is not reproducible")
	}
	version, err := output(".", "dpkg-deb", "--field", made, "Version", "Architecture")
	must(t, err)
	if version != "Version: 0.2.0~rc.1\nArchitecture: arm64" {
		t.Errorf("unexpected version: %s", version)
	}
	list, err := output(".", "dpkg-deb", "--contents", made)
	must(t, err)
	for _, line := range []string{
		"-rwxr-xr-x root/root", "./usr/bin/kubectl-kv -> kvctl", "./lib/systemd/system/ringkv.service", "./etc/default/ringkv",
	} {
		if !strings.Contains(list, line) {
			t.Errorf("%s is not in\n%s", line, list)
		}
	}
}

func TestKubectlPluginComesFromRelease(t *testing.T) {
	source, err := filepath.Abs("../..")
	must(t, err)
	r := &release{version: "v1.2.3", made: noon, out: t.TempDir(), source: source, platforms: []platform{{"darwin", "arm64"}}}
	must(t, writeArchive(filepath.Join(r.out, "ringkv_darwin_arm64.tar.gz"), noon, []file{
		{name: "kvctl", mode: 0o755, content: []byte("a program")},
	}))
	must(t, r.plugin())
	manifest, err := os.ReadFile(filepath.Join(r.out, "kv.yaml"))
	must(t, err)
	for _, part := range []string{"version: v1.2.3\n", "{os: darwin, arch: arm64}", "/releases/download/v1.2.3/ringkv_darwin_arm64.tar.gz\n"} {
		if !strings.Contains(string(manifest), part) {
			t.Errorf("%q is not in\n%s", part, manifest)
		}
	}
}
