package main

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// goreleaserVersion is pinned because another version may write different archives.
const goreleaserVersion = "2.11.2"

// goreleaser builds the artifacts in .goreleaser.yaml.
func (r *release) goreleaser() error {
	program, err := findGoreleaser(r.root)
	if err != nil {
		return err
	}
	// Binaries are archived in the order in which their builds finish, so parallel builds are not reproducible.
	cmd := exec.Command(program, "release", "--skip=publish,announce", "--parallelism=1")
	cmd.Dir, cmd.Stdout, cmd.Stderr = r.source, os.Stderr, os.Stderr
	cmd.Env = append(os.Environ(), "GORELEASER_CURRENT_TAG="+r.version)
	if r.check {
		config, err := r.writeHostConfig()
		if err != nil {
			return err
		}
		cmd.Args = append(cmd.Args, "--skip=sbom", "--config="+config)
		if host.os != "linux" {
			cmd.Args = append(cmd.Args, "--skip=nfpm")
		}
	} else {
		cyclonedx, err := output(r.root, "hack/tool", "cyclonedx-gomod")
		if err != nil {
			return err
		}
		cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(cyclonedx)+":"+os.Getenv("PATH"))
	}
	if err := cmd.Run(); err != nil {
		return err
	}
	return r.collectArtifacts()
}

// findGoreleaser returns the goreleaser on PATH if it has the pinned version, and installs that version otherwise.
func findGoreleaser(root string) (string, error) {
	text, _ := output(root, "goreleaser", "--version")
	if words := strings.Fields(text); slices.Contains(words, goreleaserVersion) || slices.Contains(words, "v"+goreleaserVersion) {
		return "goreleaser", nil
	}
	return output(root, "hack/conda", "goreleaser="+goreleaserVersion)
}

// writeHostConfig writes a configuration that builds only for the host, and returns its path. `goreleaser release` has no
// --single-target flag.
func (r *release) writeHostConfig() (string, error) {
	text, err := os.ReadFile(filepath.Join(r.source, ".goreleaser.yaml"))
	if err != nil {
		return "", err
	}
	var config struct {
		Builds []map[string]any
		Rest   map[string]any `yaml:",inline"`
	}
	if err := yaml.Unmarshal(text, &config); err != nil {
		return "", err
	}
	for _, build := range config.Builds {
		targets, _ := build["targets"].([]any)
		build["skip"] = !slices.Contains(targets, any(host.String()))
		build["targets"] = []string{host.String()}
	}
	if text, err = yaml.Marshal(config); err != nil {
		return "", err
	}
	path := filepath.Join(r.work, "goreleaser.yaml")
	return path, os.WriteFile(path, text, 0o644)
}

// collectArtifacts verifies the version of each binary, and copies the files to publish into the output directory.
func (r *release) collectArtifacts() error {
	text, err := os.ReadFile(filepath.Join(r.source, "build", "dist", "artifacts.json"))
	if err != nil {
		return err
	}
	var artifacts []struct{ Name, Path, Type, Goos, Goarch string }
	if err := json.Unmarshal(text, &artifacts); err != nil {
		return err
	}
	r.binaries = map[platform]map[string]string{}
	for _, a := range artifacts {
		path := filepath.Join(r.source, a.Path)
		switch a.Type {
		case "Binary":
			p := platform{a.Goos, a.Goarch}
			info, err := buildinfo.ReadFile(path)
			if err != nil {
				return err
			}
			if info.Main.Version != r.version {
				return fmt.Errorf("%s for %s reports version %s, expected %s", a.Name, p, info.Main.Version, r.version)
			}
			if r.binaries[p] == nil {
				r.binaries[p] = map[string]string{}
			}
			r.binaries[p][a.Name] = path
		case "Archive", "Linux Package", "SBOM", "Krew Plugin Manifest":
			content, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			if err := os.WriteFile(filepath.Join(r.out, a.Name), content, 0o644); err != nil {
				return err
			}
		}
	}
	r.platforms = slices.SortedFunc(maps.Keys(r.binaries), func(a, b platform) int { return strings.Compare(a.String(), b.String()) })
	return nil
}
