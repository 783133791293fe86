package main

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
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
	"github.com/google/go-containerregistry/pkg/v1/mutate"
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

func writableDirectories(t *testing.T, image v1.Image) string {
	content := mutate.Extract(image)
	defer content.Close()
	var names []string
	for files := tar.NewReader(content); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return strings.Join(names, " ")
		}
		if must(t, err); header.Typeflag == tar.TypeDir && header.Uid == 65532 {
			names = append(names, strings.Trim(header.Name, "/"))
		}
	}
}

func TestPushedImageMatchesDockerfile(t *testing.T) {
	dockerfile, err := os.ReadFile("../../Dockerfile")
	must(t, err)
	r := &release{out: t.TempDir(), work: t.TempDir(), build: build{version: "v1.2.3", commitTime: noon,
		source:   write(t, map[string]string{"Dockerfile": string(dockerfile)}),
		binaries: map[platform]map[string]string{}, platforms: []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "arm64"}}}}
	for _, p := range r.platforms {
		dir := write(t, map[string]string{"kvctl": "a", "kvnode": p.arch, "manager": "c"})
		r.binaries[p] = map[string]string{"kvctl": dir + "/kvctl", "kvnode": dir + "/kvnode", "manager": dir + "/manager"}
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

	for _, arch := range []string{"amd64", "arm64"} { // as `docker load` names them
		tag, err := name.NewTag(imageName + ":1.2.3-" + arch)
		must(t, err)
		image, err := tarball.ImageFromPath(filepath.Join(r.out, imageFile), &tag)
		must(t, err)
		config, err := image.ConfigFile()
		must(t, err)
		if config.Architecture != arch || len(config.RootFS.DiffIDs) != 1 {
			t.Errorf("%s: %+v", tag, config)
		}
		if got := writableDirectories(t, image); got != "kvnode-data tmp" {
			t.Errorf("%s can write to %q", tag, got)
		}
	}

	server := httptest.NewServer(registry.New())
	defer server.Close()
	repository := strings.TrimPrefix(server.URL, "http://") + "/ours/ringkv"
	must(t, push(filepath.Join(r.out, imageFile), repository))
	numbered, err := name.NewTag(repository + ":1.2.3")
	must(t, err)
	for arch, tag := range map[string]name.Tag{"amd64": numbered, "arm64": numbered.Context().Tag("latest")} {
		image, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		must(t, err)
		config, err := image.ConfigFile()
		must(t, err)
		c := config.Config
		if config.Architecture != arch || c.User != "65532:65532" || strings.Join(c.Cmd, " ") != "/kvnode --bind=0.0.0.0" ||
			strings.Join(c.Env, " ") != "PATH=/" ||
			c.Labels["org.opencontainers.image.title"] != "ringkv" || c.Labels["org.opencontainers.image.version"] != "1.2.3" {
			t.Errorf("%s: %+v", arch, config)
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
	must(t, checkVersions(source, "0.1.0"))
	must(t, setVersion(source, "0.2.0-rc.1"))
	must(t, checkVersions(source, "0.2.0-rc.1"))
	err := checkVersions(source, "0.1.0")
	if err == nil {
		t.Fatal("the version mismatch was not detected")
	}
	for _, file := range []string{"version.go", "Chart.yaml", "kustomization.yaml", "install.md", "make version VERSION=v0.1.0"} {
		if !strings.Contains(err.Error(), file) {
			t.Errorf("%q does not name %s", err, file)
		}
	}
	if n, err := sourceVersion(source); n != "0.2.0-rc.1" {
		t.Errorf("source version: got %q, %v", n, err)
	}
	chart, err := os.ReadFile(filepath.Join(source, "charts/ringkv/Chart.yaml"))
	must(t, err)
	if want := "apiVersion: v2\nversion: 0.2.0-rc.1\nappVersion: \"0.2.0-rc.1\"\nkubeVersion: \">=1.29.0-0\"\n"; string(chart) != want {
		t.Errorf("unexpected chart: %s", chart)
	}
}

// stubRepository returns a repository with the real release configuration and stub programs, at version 0.2.0-rc.1.
func stubRepository(t *testing.T) string {
	t.Helper()
	const program = "package main\nfunc main() {}"
	root := write(t, map[string]string{
		"go.mod":                      "module example.com/stub\ngo 1.26",
		"cmd/kvctl/main.go":           program,
		"cmd/kvnode/main.go":          program,
		"cmd/manager/main.go":         program,
		"hack/bundle/main.go":         `package main; import "os"; func main() { os.CopyFS(os.Args[3], os.DirFS("config/crd")) }`,
		"internal/version/version.go": `package version; const Number = "0.1.0"`,
	})
	_, err := output("../..", "sh", "-c", `tar -cf - "$@" | tar -xof - -C "$0"`, root,
		".gitignore", ".goreleaser.yaml", "Dockerfile", "LICENSE", "charts", "config",
		"hack/conda", "hack/tool", "hack/tools/helm", "hack/release/deb")
	must(t, err)
	_, err = output(root, "sh", "-c", "git init && git add .")
	must(t, err)
	must(t, setVersion(root, "0.2.0-rc.1"))
	_, err = output(root, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-am", "Stub")
	must(t, err)
	return root
}

func TestReleaseContentsAndReproducibility(t *testing.T) {
	r := &release{build: build{version: "v0.2.0-rc.1"}, root: stubRepository(t), out: t.TempDir(), check: true}
	expect := func(command string, parts ...string) string {
		t.Helper()
		text, err := output(r.out, "sh", "-c", command)
		must(t, err)
		for _, part := range parts {
			if !strings.Contains(text, part) {
				t.Errorf("%s: %q is not in\n%s", command, part, text)
			}
		}
		return text
	}
	archive := "ringkv_" + host.String() + ".tar.gz"
	must(t, r.make())
	checksums := expect("cat SHA256SUMS", archive, imageFile, "install.yaml", "kv.yaml", "ringkv-bundle.tar.gz")

	// Uncommitted changes and the time of the build must not affect the result.
	must(t, os.WriteFile(filepath.Join(r.root, "LICENSE"), nil, 0o644))
	time.Sleep(time.Second) // the resolution of timestamps in archives
	must(t, r.make())
	expect("cat SHA256SUMS", checksums)

	expect("tar -tvf "+archive, " kvnode", " kubectl-kv -> kvctl", " LICENSE", " completions/_kvctl")
	expect("tar -tvf ringkv-0.2.0-rc.1.tgz", " ringkv/Chart.yaml")
	expect("grep -m1 ^kind: install.yaml", "kind: Namespace")
	plugin := "kubectl-kv_" + host.String() + ".tar.gz"
	expect("cat kv.yaml", "version: v0.2.0-rc.1\n", "bin: kvctl", "os: "+host.os, "arch: "+host.arch, "/download/v0.2.0-rc.1/"+plugin)
	if files := expect("tar -tvf "+plugin, " kvctl", " LICENSE"); strings.Contains(files, "->") {
		t.Errorf("krew rejects symbolic links:\n%s", files)
	}
	if _, err := exec.LookPath("dpkg-deb"); err != nil || host.os != "linux" {
		t.Skip("checking the Debian package requires Linux and dpkg-deb")
	}
	deb := "ringkv_" + host.arch + ".deb"
	expect("dpkg-deb --info "+deb, "Version: 0.2.0~rc.1\n", "Architecture: "+host.arch, "postinst", "prerm", "postrm")
	expect("dpkg-deb --info "+deb+" conffiles", "/etc/default/ringkv")
	expect("dpkg-deb --contents "+deb, "-rwxr-xr-x root/root", "./usr/bin/kubectl-kv -> kvctl", "./lib/systemd/system/ringkv.service")
}
