package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	imageFile = "ringkv-image.tar"
	imageName = "ghcr.io/ringkv/ringkv"
)

// Patterns for quoted values in the Dockerfile.
var (
	quoted     = regexp.MustCompile(`"([^"]*)"`)
	quotedPair = regexp.MustCompile(`([\w.]+)="([^"]*)"`)
)

// imageIndex returns the multi-architecture image. It reproduces the Dockerfile's result without a container engine.
func (b *build) imageIndex() (v1.ImageIndex, error) {
	dockerfile, err := os.ReadFile(filepath.Join(b.source, "Dockerfile"))
	if err != nil {
		return nil, err
	}
	config, err := parseDockerfile(string(dockerfile))
	if err != nil {
		return nil, err
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, p := range b.platforms {
		if p.os != "linux" {
			continue
		}
		image, err := b.imageFor(p, config)
		if err != nil {
			return nil, err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{
			Platform: &v1.Platform{OS: p.os, Architecture: p.arch},
		}})
	}
	return index, nil
}

// image writes the multi-architecture image as an OCI archive.
func (r *release) image() error {
	index, err := r.imageIndex()
	if err != nil {
		return err
	}
	single, err := singleImages(index, imageName+":"+r.number())
	if err != nil {
		return err
	}
	dir := filepath.Join(r.work, "image")
	archive, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	// Container engines use these names when they load the archive.
	if err := archive.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": r.number(),
		"io.containerd.image.name":          imageName + ":" + r.number(),
	})); err != nil {
		return err
	}
	names, err := json.Marshal(single)
	if err != nil {
		return err
	}
	files, err := readFiles(dir)
	if err != nil {
		return err
	}
	files = append([]file{{name: "manifest.json", mode: 0o644, content: names}}, files...)
	out, err := os.Create(filepath.Join(r.out, imageFile))
	if err != nil {
		return err
	}
	return errors.Join(writeTar(out, r.commitTime, files), out.Close())
}

// singleImage describes a single-architecture image for `docker load`. Docker's classic image store does not support
// multi-architecture images.
type singleImage struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// singleImages describes each image of the index, and appends its architecture to the name.
func singleImages(index v1.ImageIndex, name string) ([]singleImage, error) {
	list, err := index.IndexManifest()
	if err != nil {
		return nil, err
	}
	path := func(d v1.Descriptor) string { return "blobs/" + d.Digest.Algorithm + "/" + d.Digest.Hex }
	var all []singleImage
	for _, entry := range list.Manifests {
		image, err := index.Image(entry.Digest)
		if err != nil {
			return nil, err
		}
		manifest, err := image.Manifest()
		if err != nil {
			return nil, err
		}
		one := singleImage{Config: path(manifest.Config), RepoTags: []string{name + "-" + entry.Platform.Architecture}}
		for _, layer := range manifest.Layers {
			one.Layers = append(one.Layers, path(layer))
		}
		all = append(all, one)
	}
	return all, nil
}

func (b *build) imageFor(p platform, config v1.Config) (v1.Image, error) {
	const user = 65532 // owner of the writable directories; see the Dockerfile
	files := []file{{name: "kvnode-data/", mode: 0o755, owner: user}, {name: "tmp/", mode: 0o755, owner: user}}
	for _, program := range programs {
		f, err := fromDisk(program, 0o755, b.binaries[p][program])
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	var content bytes.Buffer
	if err := writeTar(&content, b.commitTime, files); err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(content.Bytes())), nil
	}, tarball.WithCompressedCaching, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	configFile, err := image.ConfigFile()
	if err != nil {
		return nil, err
	}
	configFile = configFile.DeepCopy()
	configFile.OS, configFile.Architecture, configFile.Created, configFile.Config = p.os, p.arch, v1.Time{Time: b.commitTime}, config
	configFile.Config.Labels["org.opencontainers.image.version"] = b.number()
	if image, err = mutate.ConfigFile(image, configFile); err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{
		Layer: layer, History: v1.History{Created: v1.Time{Time: b.commitTime}, CreatedBy: "ringkv " + b.version},
	})
}

// parseDockerfile returns the image configuration of a Dockerfile. It supports only the instructions that the project's
// Dockerfile uses.
func parseDockerfile(dockerfile string) (v1.Config, error) {
	config := v1.Config{Labels: map[string]string{}}
	last := dockerfile[strings.LastIndex(dockerfile, "\nFROM ")+1:]
	for line := range strings.Lines(strings.ReplaceAll(last, "\\\n", " ")) {
		instruction, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch instruction {
		case "LABEL":
			for _, m := range quotedPair.FindAllStringSubmatch(rest, -1) {
				config.Labels[m[1]] = m[2]
			}
		case "ENV":
			config.Env = append(config.Env, rest)
		case "USER":
			config.User = rest
		case "CMD":
			for _, m := range quoted.FindAllStringSubmatch(rest, -1) {
				config.Cmd = append(config.Cmd, m[1])
			}
		case "", "FROM", "ARG", "COPY": // handled by imageFor
		default:
			if !strings.HasPrefix(instruction, "#") {
				return config, fmt.Errorf("hack/release does not support the Dockerfile instruction %s", instruction)
			}
		}
	}
	if config.User == "" || len(config.Cmd) == 0 {
		return config, errors.New("the Dockerfile has no USER or no CMD")
	}
	return config, nil
}

// push uploads the multi-architecture image to a registry, tagged with its version and, unless it is a prerelease, as
// latest.
func push(archive, repository string) error {
	if repository == "" {
		return errors.New("specify the repository: make release-push IMAGE=" + imageName)
	}
	dir, err := os.MkdirTemp("", "ringkv-push-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := unpack(archive, dir); err != nil {
		return fmt.Errorf("%w: `make release` writes it", err)
	}
	all, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return err
	}
	list, err := all.IndexManifest()
	if err != nil {
		return err
	}
	if len(list.Manifests) != 1 {
		return fmt.Errorf("%s has %d images, expected one", archive, len(list.Manifests))
	}
	index, err := all.ImageIndex(list.Manifests[0].Digest)
	if err != nil {
		return err
	}
	version := list.Manifests[0].Annotations["org.opencontainers.image.ref.name"]
	target, err := name.NewTag(repository + ":" + version)
	if err != nil {
		return err
	}
	login := remote.WithAuthFromKeychain(authn.DefaultKeychain)
	if err := remote.WriteIndex(target, index, login); err != nil {
		return err
	}
	if !strings.Contains(version, "-") { // latest is the newest stable release
		if err := remote.Tag(target.Context().Tag("latest"), index, login); err != nil {
			return err
		}
	}
	fmt.Printf("%s@%s\n", target, list.Manifests[0].Digest)
	return nil
}

// unpack extracts an archive written by image.
func unpack(archive, dir string) error {
	in, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer in.Close()
	var files []file
	for t := tar.NewReader(in); ; {
		header, err := t.Next()
		if errors.Is(err, io.EOF) {
			return writeFiles(dir, files)
		}
		if err != nil {
			return err
		}
		if !filepath.IsLocal(header.Name) {
			return fmt.Errorf("%s has a file %q", archive, header.Name)
		}
		content, err := io.ReadAll(t)
		if err != nil {
			return err
		}
		files = append(files, file{name: header.Name, mode: 0o644, content: content})
	}
}
