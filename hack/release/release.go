package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// release holds the state of a release build.
type release struct {
	build // from a clone of the last commit, inside work

	root     string // repository root
	work     string // temporary directory
	out, key string
	check    bool
}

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
	steps := []struct {
		name string
		run  func() error
	}{
		{"clone", r.clone},
		{"version check", func() error { return checkVersions(r.source, r.number()) }},
		{"GoReleaser", r.goreleaser},
		{"container image", r.image},
		{"operator manifests", r.manifests},
		{"checksums", r.checksums},
	}
	for _, step := range steps {
		fmt.Fprintln(os.Stderr, step.name)
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	fmt.Printf("%s is in %s\n", r.version, r.out)
	return nil
}

// clone clones the last commit and tags it if necessary, because GoReleaser needs the tag.
func (r *release) clone() error {
	r.source = filepath.Join(r.work, "source")
	commit, err := output(r.root, "git", "rev-parse", "HEAD")
	if err != nil {
		return err
	}
	tagged, err := output(r.root, "git", "rev-parse", "--verify", "--quiet", r.version+"^{commit}")
	if err == nil && tagged != commit && !r.check {
		return fmt.Errorf("%s is the tag of another commit, %s: check that one out, or choose a new version", r.version, tagged[:12])
	}
	if _, err := output(r.root, "git", "clone", "--quiet", "--no-tags", r.root, r.source); err != nil {
		return err
	}
	for _, arguments := range [][]string{{"checkout", "--quiet", "--detach", commit}, {"-c", "tag.gpgSign=false", "tag", r.version}} {
		if _, err := output(r.source, "git", arguments...); err != nil {
			return err
		}
	}
	r.commitTime, err = commitTime(r.source)
	return err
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
