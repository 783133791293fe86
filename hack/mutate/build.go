package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// build is the source tree with some files replaced, and the test binaries that have been compiled from it.
type build struct {
	overlay  *overlay
	binaries map[string]string // by package directory
}

// newBuild replaces the given files, whose paths are relative to the working directory. The caller must remove the overlay.
func newBuild(files map[string]string) (*build, error) {
	o, err := newOverlay()
	if err != nil {
		return nil, err
	}
	for file, content := range files {
		if err := o.replace(file, content); err != nil {
			o.remove()
			return nil, err
		}
	}
	return &build{overlay: o, binaries: map[string]string{}}, nil
}

// switchedFiles returns the files of the mutants with their switches, and the mutants that need a build of their own.
func switchedFiles(root string, all []*mutant) (files map[string]string, rest []*mutant, err error) {
	byFile := map[string][]*mutant{}
	for _, m := range all {
		byFile[m.file] = append(byFile[m.file], m)
	}
	files = map[string]string{}
	for i, m := range all {
		if files[m.file] != "" {
			continue
		}
		source, err := os.ReadFile(filepath.Join(root, m.file))
		if err != nil {
			return nil, nil, err
		}
		switched, unswitched, err := withSwitches(string(source), byFile[m.file], i*len(all))
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", m.file, err)
		}
		files[m.file], rest = switched, append(rest, unswitched...)
	}
	return files, rest, nil
}

// testBinary compiles the tests of a package, unless it has already.
func (b *build) testBinary(ctx context.Context, dir string) (string, error) {
	if b.binaries[dir] != "" {
		return b.binaries[dir], nil
	}
	overlayFlag, err := b.overlay.flag()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(b.overlay.dir, strings.ReplaceAll(dir, "/", "_")+".test")
	out, err := exec.CommandContext(ctx, "go", "test", overlayFlag, "-vet=off", "-c", "-o", binary, dir).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("compile the tests of %s: %w\n%s", dir, err, out)
	}
	b.binaries[dir] = binary
	return binary, nil
}
