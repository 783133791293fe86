package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// mutant is a source change that violates an invariant.
type mutant struct {
	name   string
	breaks string // the violated invariant
	file   string
	// in is the start of the declaration to change, such as "func (w *writer) sync(". The text old must occur exactly
	// once between it and the next "\n}\n". If in is empty, the whole file is searched.
	in       string
	old, new string
	killers  []killer // tried in order until one fails
}

// killer selects the tests that should detect a mutant.
type killer struct {
	dir   string // package directory, such as ./internal/kv/storage/wal
	tests string // pattern for go test -run
}

// locate returns the byte range of the text to replace in content.
func (m *mutant) locate(content string) (from, to int, err error) {
	part, start := content, 0
	if m.in != "" {
		if strings.Count(content, "\n"+m.in) != 1 {
			return 0, 0, fmt.Errorf("%s must contain %q exactly once", m.file, m.in)
		}
		start = strings.Index(content, "\n"+m.in) + 1
		end := strings.Index(content[start:], "\n}\n")
		if end < 0 {
			return 0, 0, fmt.Errorf("%s: %q has no end", m.file, m.in)
		}
		part = content[start : start+end]
	}
	if n := strings.Count(part, m.old); n != 1 {
		return 0, 0, fmt.Errorf("%s contains the text to replace %d times instead of once in %q; update the mutant:\n%s", m.file, n, m.in, m.old)
	}
	from = start + strings.Index(part, m.old)
	return from, from + len(m.old), nil
}

// apply returns the mutated content of the file, whose path is relative to root.
func (m *mutant) apply(root string) (string, error) {
	b, err := os.ReadFile(filepath.Join(root, m.file))
	if err != nil {
		return "", err
	}
	content := string(b)
	from, to, err := m.locate(content)
	if err != nil {
		return "", err
	}
	return content[:from] + m.new + content[to:], nil
}
