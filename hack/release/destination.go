package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

const (
	exampleRegistry = "registry.example.com/team"
	connectTimeout  = 15 * time.Second
)

// addressPattern captures the host of a registry address. Container runtimes take a name without a dot or a port for an account on
// Docker Hub, so the pattern rejects it: a typing error must not publish an image.
var addressPattern = regexp.MustCompile(`^([\w-]+(?:\.[\w-]+)+(?::\d+)?|[\w-]+:\d+)(?:/[a-z0-9]+(?:[._-]+[a-z0-9]+)*)*$`)

// destination is the place in a user's registry that receives the image and the chart.
//
// Tags contain a hash of the content, so they never move. Kubernetes nodes therefore never run a stale image from their cache, a
// KVCluster keeps its binaries when its pods move, and the registry may enforce immutable tags.
type destination struct {
	host, image, chart string // the registry and the two repositories, as the user spells them
	registry           name.Registry
	plainHTTP          bool // the registry has no TLS; set by connect
}

func parseDestination(address string, allowHTTP bool) (*destination, error) {
	if address == "" {
		return nil, errors.New("specify a registry that your Kubernetes cluster can pull from, such as REGISTRY=" + exampleRegistry)
	}
	match := addressPattern.FindStringSubmatch(strings.TrimSuffix(address, "/"))
	if match == nil {
		return nil, fmt.Errorf("REGISTRY=%s: specify a host and an optional lowercase path, without a scheme or tag, "+
			"such as %s, localhost:5000 or docker.io/account", address, exampleRegistry)
	}
	var options []name.Option
	if allowHTTP {
		options = append(options, name.Insecure)
	}
	registry, err := name.NewRegistry(match[1], options...)
	if err != nil {
		return nil, err
	}
	d := &destination{host: match[1], image: match[0] + "/ringkv", chart: match[0] + "/charts/ringkv", registry: registry}
	if registry.Name() == name.DefaultRegistry { // Docker Hub has no nested repositories
		d.chart = d.image
	}
	return d, nil
}

// connect checks that the registry responds, and that the user may push to it.
func (d *destination) connect() error {
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	challenge, err := transport.Ping(ctx, d.registry, remote.DefaultTransport)
	if errors.Is(err, http.ErrSchemeMismatch) && d.registry.Scheme() == "https" {
		return fmt.Errorf("the registry %s has no TLS: to use it anyway, set PLAIN_HTTP=true", d.host)
	}
	if err != nil {
		return fmt.Errorf("cannot connect to the registry %s: %w", d.host, err)
	}
	d.plainHTTP = challenge.Insecure
	for _, repository := range []string{d.image, d.chart} {
		if err := remote.CheckPushPermission(d.reference(repository, "any"), authn.DefaultKeychain, remote.DefaultTransport); err != nil {
			return fmt.Errorf("cannot push to %s: run `docker login %s`, and create the repository if the registry requires that: %w",
				repository, d.host, err)
		}
	}
	return nil
}

// pushImage uploads the image of a build and returns its tag.
func (d *destination) pushImage(b *build) (string, error) {
	index, err := b.imageIndex()
	if err != nil {
		return "", err
	}
	digest, err := index.Digest()
	if err != nil {
		return "", err
	}
	tag := contentVersion(b.number(), digest.Hex)
	return tag, remote.WriteIndex(d.reference(d.image, tag), index, remote.WithAuthFromKeychain(authn.DefaultKeychain))
}

// pushChart uploads a chart that installs the image with the given tag, and returns the chart's version.
func (d *destination) pushChart(h helm, b *build, tag string) (string, error) {
	files, hash, err := chartFor(b.source, d.image, tag)
	if err != nil {
		return "", err
	}
	version := contentVersion(b.number(), hash)
	// Helm adds timestamps, so a second push of the same chart would move the tag.
	if _, err := remote.Head(d.reference(d.chart, version), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err == nil {
		return version, nil
	}
	dir, err := os.MkdirTemp("", "ringkv-chart-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	if err := writeFiles(dir, files); err != nil {
		return "", err
	}
	if _, err := h.run("package", dir, "--destination", dir, "--version", version, "--app-version", tag); err != nil {
		return "", err
	}
	_, err = h.run("push", dir+"/ringkv-"+version+".tgz", "oci://"+path.Dir(d.chart), d.helmFlag())
	return version, err
}

// isPrivate reports whether the registry withholds a pushed image from anonymous clients.
func (d *destination) isPrivate(tag string) bool {
	_, err := remote.Head(d.reference(d.image, tag))
	return err != nil
}

func (d *destination) helmFlag() string { return fmt.Sprint("--plain-http=", d.plainHTTP) }

func (d *destination) reference(repository, tag string) name.Tag {
	return d.registry.Repo(strings.TrimPrefix(repository, d.host+"/")).Tag(tag)
}

// contentVersion returns a semantic version that is also a valid tag. Without the h, a hash of digits that starts with 0 would be invalid.
func contentVersion(number, hash string) string { return fmt.Sprintf("%s-h%.12s", number, hash) }
