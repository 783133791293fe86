package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const chartDir = "charts/ringkv"

// chartFor returns the files of the chart with another default image repository, and a hash of them and of the image's tag.
func chartFor(root, repository, tag string) (files []file, hash string, err error) {
	if files, err = readFiles(filepath.Join(root, chartDir)); err != nil {
		return nil, "", err
	}
	for i, f := range files {
		if f.name == "values.yaml" {
			files[i].content = bytes.ReplaceAll(f.content, []byte(imageName), []byte(repository))
		}
	}
	sum := sha256.New()
	sum.Write([]byte(tag))
	err = writeTar(sum, time.Time{}, files)
	return files, hex.EncodeToString(sum.Sum(nil)), err
}

// helm runs the pinned version of Helm in the repository root.
type helm struct{ root, program string }

func findHelm(root string, progress io.Writer) (helm, error) {
	cmd := exec.Command(filepath.Join(root, "hack", "tool"), "helm")
	cmd.Stderr = progress
	program, err := cmd.Output()
	if err != nil {
		return helm{}, fmt.Errorf("%s: %w", cmd, err)
	}
	return helm{root, strings.TrimSpace(string(program))}, nil
}

func (h helm) run(arguments ...string) (string, error) {
	return output(h.root, h.program, arguments...)
}

// checkValues checks that the chart accepts a file of values, if one is given.
func (h helm) checkValues(file string) error {
	if file == "" {
		return nil
	}
	if _, err := h.run("template", chartDir, "--values", file); err != nil {
		return fmt.Errorf("VALUES=%s: %w", file, err)
	}
	return nil
}
