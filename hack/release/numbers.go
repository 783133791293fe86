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

// written is a location in the source that contains the version.
type written struct {
	file string
	form *regexp.Regexp
}

// first is the authoritative location of the version.
var first = written{"internal/version/version.go", regexp.MustCompile(`const Number = "` + number + `"`)}

var numbers = []written{
	first,
	{"charts/ringkv/Chart.yaml", regexp.MustCompile(`(?m)^version: "?` + number)},
	{"charts/ringkv/Chart.yaml", regexp.MustCompile(`(?m)^appVersion: "?` + number)},
	{"config/default/kustomization.yaml", regexp.MustCompile(`newTag: "?` + number)},
}

// named matches the version in an image reference, module path or download URL.
var named = regexp.MustCompile(`ringkv/ringkv(?::|@v|/cmd/\w+@v|/releases/download/v)` + number)

// texts returns the required version locations, plus the documents and manifests that may mention a version.
func texts(top string) ([]written, error) {
	list, err := output(top, "git", "ls-files", "*.md", "*.yaml", "*.txt", "*.tpl")
	if err != nil {
		return nil, err
	}
	all := numbers
	for name := range strings.FieldsSeq(list) {
		if !strings.Contains(name, "testdata/") && name != "CHANGELOG.md" { // the changelog mentions earlier versions
			all = append(all, written{name, named})
		}
	}
	return all, nil
}

// numberIn returns the version recorded in the source tree.
func numberIn(top string) (string, error) {
	text, err := os.ReadFile(filepath.Join(top, first.file))
	if err != nil {
		return "", err
	}
	found := first.form.FindSubmatch(text)
	if found == nil {
		return "", fmt.Errorf("%s has no version", first.file)
	}
	return string(found[1]), nil
}

// checkNumbers returns an error that lists each location whose version differs from want.
func checkNumbers(top, want string) error {
	all, err := texts(top)
	if err != nil {
		return err
	}
	var wrong []error
	for _, w := range all {
		text, err := os.ReadFile(filepath.Join(top, w.file))
		if err != nil {
			return err
		}
		found := w.form.FindAllSubmatch(text, -1)
		if len(found) == 0 && w.form != named {
			wrong = append(wrong, fmt.Errorf("%s lacks the expected version field", w.file))
		}
		for _, f := range found {
			if string(f[1]) != want {
				wrong = append(wrong, fmt.Errorf("%s has version %s, expected %s", w.file, f[1], want))
			}
		}
	}
	if len(wrong) > 0 {
		wrong = append(wrong, fmt.Errorf("run `make version VERSION=v%s` and commit the result first", want))
	}
	return errors.Join(wrong...)
}

// setNumber sets the version at every location in the source tree.
func setNumber(top, want string) error {
	all, err := texts(top)
	if err != nil {
		return err
	}
	for _, w := range all {
		path := filepath.Join(top, w.file)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		changed := w.form.ReplaceAllStringFunc(string(text), func(match string) string {
			return strings.Replace(match, w.form.FindStringSubmatch(match)[1], want, 1)
		})
		if changed == string(text) {
			continue
		}
		if err := os.WriteFile(path, []byte(changed), 0o644); err != nil {
			return err
		}
		fmt.Println(w.file)
	}
	return nil
}
