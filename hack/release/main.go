// Command release builds the release artifacts from the last commit. It runs GoReleaser, and adds the image, the manifests
// and the checksums. It also installs the working tree through a registry of the user's.
//
//	release make   -version v0.1.0 -out DIR   # binaries, packages, image, chart, manifests, checksums
//	release set    -version v0.2.0            # writes the next version into the source
//	release push   -out DIR -image REPOSITORY # uploads the image to a registry
//	release deploy -registry HOST/PATH        # builds the working tree, pushes its image and chart, and installs them
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const usage = "usage: release make|set|push|deploy [flags]; use --help after a subcommand to list its flags"

// versionPattern matches a semantic version tag.
var versionPattern = regexp.MustCompile(`^v\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$`)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(arguments []string) error {
	if len(arguments) == 0 {
		return errors.New(usage)
	}
	root, err := filepath.Abs("../..") // this module runs with go -C hack/release
	if err != nil {
		return err
	}
	if arguments[0] == "deploy" {
		return deploy(root, arguments[1:], os.Stdout)
	}
	var (
		flags   = flag.NewFlagSet("release "+arguments[0], flag.ContinueOnError)
		version = flags.String("version", "", "the version, such as v0.1.0 (default: the tag of the last commit)")
		out     = flags.String("out", filepath.Join(root, "build", "release"), "output directory")
		key     = flags.String("key", "", "file with an SSH key that signs the checksums")
		image   = flags.String("image", "", "repository for the image, such as "+imageName)
		check   = flags.Bool("check", false,
			"build only for this platform, with the version in the source, and skip the SBOMs")
	)
	if err := flags.Parse(arguments[1:]); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q; %s", flags.Arg(0), usage)
	}
	if arguments[0] == "push" {
		return push(filepath.Join(*out, imageFile), *image)
	}
	if *version == "" && *check {
		number, err := sourceVersion(root)
		if err != nil {
			return err
		}
		*version = "v" + number
	}
	if *version == "" && arguments[0] == "make" {
		if *version, err = output(root, "git", "describe", "--exact-match", "--tags", "HEAD"); err != nil {
			return errors.New("the last commit has no tag: specify a version, such as make release VERSION=v0.1.0")
		}
	}
	if !versionPattern.MatchString(*version) {
		return fmt.Errorf("version %q: must look like v0.1.0 or v0.2.0-rc.1", *version)
	}
	switch arguments[0] {
	case "make":
		r := &release{build: build{version: *version}, root: root, out: *out, key: *key, check: *check}
		return r.make()
	case "set":
		return setVersion(root, strings.TrimPrefix(*version, "v"))
	}
	return errors.New(usage)
}

// output runs a program in dir and returns its output.
func output(dir, program string, arguments ...string) (string, error) {
	cmd := exec.Command(program, arguments...)
	cmd.Dir = dir
	var stderr strings.Builder
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, stderr.String())
	}
	return strings.TrimSpace(string(text)), nil
}
