package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// number matches a version without the leading v.
const number = `(\d+\.\d+\.\d+(?:-[0-9A-Za-z.-]*[0-9A-Za-z])?)`

// location is a place in the source that contains the version.
type location struct {
	file    string
	pattern *regexp.Regexp
}

// primaryLocation is the authoritative location of the version.
var primaryLocation = location{"internal/version/version.go", regexp.MustCompile(`const Number = "` + number + `"`)}

var requiredLocations = []location{
	primaryLocation,
	{"charts/ringkv/Chart.yaml", regexp.MustCompile(`(?m)^version: "?` + number)},
	{"charts/ringkv/Chart.yaml", regexp.MustCompile(`(?m)^appVersion: "?` + number)},
	{"config/default/kustomization.yaml", regexp.MustCompile(`newTag: "?` + number)},
}

// versionReference matches the version in an image reference, module path or download URL.
var versionReference = regexp.MustCompile(`ringkv/ringkv(?::|@v|/cmd/\w+@v|/releases/download/v)` + number)

// versionLocations returns the required version locations, plus the documents and manifests that may mention a version.
func versionLocations(root string) ([]location, error) {
	list, err := output(root, "git", "ls-files", "*.md", "*.yaml", "*.txt", "*.tpl")
	if err != nil {
		return nil, err
	}
	all := requiredLocations
	for name := range strings.FieldsSeq(list) {
		if !strings.Contains(name, "testdata/") && name != "CHANGELOG.md" { // the changelog mentions earlier versions
			all = append(all, location{name, versionReference})
		}
	}
	return all, nil
}

// sourceVersion returns the version recorded in the source tree.
func sourceVersion(root string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, primaryLocation.file))
	if err != nil {
		return "", err
	}
	found := primaryLocation.pattern.FindSubmatch(text)
	if found == nil {
		return "", fmt.Errorf("%s has no version", primaryLocation.file)
	}
	return string(found[1]), nil
}

// checkVersions returns an error that lists each location whose version differs from want.
func checkVersions(root, want string) error {
	all, err := versionLocations(root)
	if err != nil {
		return err
	}
	var errs []error
	for _, loc := range all {
		text, err := os.ReadFile(filepath.Join(root, loc.file))
		if err != nil {
			return err
		}
		found := loc.pattern.FindAllSubmatch(text, -1)
		if len(found) == 0 && loc.pattern != versionReference {
			errs = append(errs, fmt.Errorf("%s lacks the expected version field", loc.file))
		}
		for _, f := range found {
			if string(f[1]) != want {
				errs = append(errs, fmt.Errorf("%s has version %s, expected %s", loc.file, f[1], want))
			}
		}
	}
	if len(errs) > 0 {
		errs = append(errs, fmt.Errorf("run `make version VERSION=v%s` and commit the result first", want))
	}
	return errors.Join(errs...)
}

// setVersion sets the version at every location in the source tree.
func setVersion(root, want string) error {
	all, err := versionLocations(root)
	if err != nil {
		return err
	}
	for _, loc := range all {
		path := filepath.Join(root, loc.file)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		changed := loc.pattern.ReplaceAllStringFunc(string(text), func(match string) string {
			return strings.Replace(match, loc.pattern.FindStringSubmatch(match)[1], want, 1)
		})
		if changed == string(text) {
			continue
		}
		if err := os.WriteFile(path, []byte(changed), 0o644); err != nil {
			return err
		}
		fmt.Println(loc.file)
	}
	return nil
}
