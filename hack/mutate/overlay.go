package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

// overlay is a directory of modified source files for the go command's -overlay flag.
type overlay struct {
	dir      string
	replaced map[string]string // keyed by the original's absolute path
}

func newOverlay() (*overlay, error) {
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, fmt.Errorf("create the overlay directory: %w", err)
	}
	return &overlay{dir: dir, replaced: map[string]string{}}, nil
}

// replace overlays file with content.
func (o *overlay) replace(file, content string) error {
	original, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	changed := filepath.Join(o.dir, fmt.Sprintf("%d.go", len(o.replaced)))
	o.replaced[original] = changed
	return os.WriteFile(changed, []byte(content), 0o644)
}

// flag returns the argument for the go command.
func (o *overlay) flag() (string, error) {
	b, err := json.Marshal(map[string]any{"Replace": o.replaced})
	if err != nil {
		return "", err
	}
	name := filepath.Join(o.dir, "overlay.json")
	return "-overlay=" + name, os.WriteFile(name, b, 0o644)
}

func (o *overlay) remove() { _ = os.RemoveAll(o.dir) } // best effort: it is a temporary directory
