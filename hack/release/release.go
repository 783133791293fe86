package main

import (
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// platform is a target operating system and architecture.
type platform struct{ system, processor string }

func (p platform) String() string { return p.system + "_" + p.processor }

// platforms lists the targets of a full release.
var platforms = []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}}

var own = platform{runtime.GOOS, runtime.GOARCH}

// release holds the state of a release build.
type release struct {
	version   string // the tag, such as v0.1.0
	top       string // repository root
	out, key  string
	platforms []platform
	check     bool

	work     string    // temporary directory
	source   string    // clone of the last commit, inside work
	made     time.Time // commit time, used as the timestamp of all files
	programs map[platform]string
}

func (r *release) number() string { return strings.TrimPrefix(r.version, "v") }

// make builds all artifacts. It works in a clone of the last commit, so that uncommitted and untracked files are
// excluded and the output is reproducible.
func (r *release) make() (err error) {
	if r.work, err = os.MkdirTemp("", "ringkv-release-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.work)
	if err := os.RemoveAll(r.out); err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	if r.check {
		r.platforms = []platform{own}
	}
	steps := []struct {
		what string
		do   func() error
	}{
		{"the last commit", r.clone},
		{"versions in the source", func() error { return checkNumbers(r.source, r.number()) }},
		{"programs", r.build},
		{"archives and packages", r.pack},
		{"kubectl plugin", r.plugin},
		{"container image", r.image},
		{"chart and manifests", r.manifests},
		{"bundle for the Operator Lifecycle Manager", r.bundle},
		{"SBOMs", r.consistsOf},
		{"checksums", r.checksums},
	}
	for _, step := range steps {
		fmt.Fprintln(os.Stderr, step.what)
		if err := step.do(); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
	}
	fmt.Printf("%s is in %s\n", r.version, r.out)
	return nil
}

// clone clones the last commit and tags it if necessary, because the binaries derive their version from the tag.
func (r *release) clone() error {
	r.source = filepath.Join(r.work, "source")
	commit, err := output(r.top, "git", "rev-parse", "HEAD")
	if err != nil {
		return err
	}
	tagged, err := output(r.top, "git", "rev-parse", "--verify", "--quiet", r.version+"^{commit}")
	if err == nil && tagged != commit && !r.check {
		return fmt.Errorf("%s is the tag of another commit, %s: check that one out, or choose a new version", r.version, tagged[:12])
	}
	if _, err := output(r.top, "git", "clone", "--quiet", "--no-tags", r.top, r.source); err != nil {
		return err
	}
	for _, arguments := range [][]string{{"checkout", "--quiet", "--detach", commit}, {"-c", "tag.gpgSign=false", "tag", r.version}} {
		if _, err := output(r.source, "git", arguments...); err != nil {
			return err
		}
	}
	seconds, err := output(r.source, "git", "log", "-1", "--format=%ct")
	if err != nil {
		return err
	}
	unix, err := strconv.ParseInt(seconds, 10, 64)
	r.made = time.Unix(unix, 0).UTC()
	return err
}

// build compiles the binaries for every platform and verifies their embedded version.
func (r *release) build() error {
	r.programs = map[platform]string{}
	for _, p := range r.platforms {
		dir := filepath.Join(r.work, p.String())
		names := []string{"kvctl", "kvnode"}
		if p.system == "linux" {
			names = append(names, "manager") // for the image
		}
		arguments := []string{"build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o", dir + "/"}
		for _, name := range names {
			arguments = append(arguments, "./cmd/"+name)
		}
		cmd := exec.Command("go", arguments...)
		cmd.Dir, cmd.Stderr = r.source, os.Stderr
		cmd.Env = append(os.Environ(), "GOOS="+p.system, "GOARCH="+p.processor, "CGO_ENABLED=0",
			"GOFLAGS=", "GOWORK=off", "GOEXPERIMENT=", "GOAMD64=v1", "GOARM64=v8.0") // ignore local settings
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		for _, name := range names {
			info, err := buildinfo.ReadFile(filepath.Join(dir, name))
			if err != nil {
				return err
			}
			if info.Main.Version != r.version {
				return fmt.Errorf("%s for %s reports version %s, expected %s", name, p, info.Main.Version, r.version)
			}
		}
		r.programs[p] = dir
	}
	return nil
}

// consistsOf writes a CycloneDX bill of materials for every binary.
func (r *release) consistsOf() error {
	if r.check {
		return nil
	}
	find := exec.Command(filepath.Join(r.top, "hack", "tool"), "cyclonedx-gomod")
	find.Stderr = os.Stderr // shows progress if the tool must be built
	path, err := find.Output()
	if err != nil {
		return fmt.Errorf("%s: %w", find, err)
	}
	tool := strings.TrimSpace(string(path))
	for _, p := range r.platforms {
		programs, err := os.ReadDir(r.programs[p])
		if err != nil {
			return err
		}
		for _, program := range programs {
			list := filepath.Join(r.out, program.Name()+"_"+p.String()+".cdx.json")
			if _, err := output(r.work, tool, "bin", "-json", "-std", "-noserial", "-notimestamp", "-output", list,
				filepath.Join(r.programs[p], program.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}

// checksums writes the checksum file, and signs it if a key is set. It must run last.
func (r *release) checksums() error {
	entries, err := os.ReadDir(r.out)
	if err != nil {
		return err
	}
	var sums strings.Builder
	for _, e := range entries {
		content, err := os.ReadFile(filepath.Join(r.out, e.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), e.Name())
	}
	if err := os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(sums.String()), 0o644); err != nil || r.key == "" {
		return err
	}
	key, err := filepath.Abs(r.key)
	if err != nil {
		return err
	}
	_, err = output(r.out, "ssh-keygen", "-Y", "sign", "-f", key, "-n", "file", "SHA256SUMS")
	return err
}

func (r *release) builds(p platform) bool { return slices.Contains(r.platforms, p) }
