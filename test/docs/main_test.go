// Package docs tests the documentation: links resolve, commands and flags exist, and terminal sessions (console code
// blocks) produce the output shown.
package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/binaries"
)

// root is the repository root, and binDir the directory of the binaries built from it.
var root, binDir string

func TestMain(m *testing.M) {
	var err error
	if root, err = filepath.Abs(filepath.Join("..", "..")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	binDir = binaries.MustDir()
	binaries.UseSmallSegments()
	m.Run()
}

// page is a Markdown file, named by its path relative to root.
type page struct{ name, text string }

// pages returns all pages of the repository.
func pages(t *testing.T) []page {
	t.Helper()
	list, err := exec.Command("git", "-C", root, "ls-files", "--cached", "--others", "--exclude-standard", "*.md").Output()
	require.NoError(t, err)
	var out []page
	for name := range strings.FieldsSeq(string(list)) {
		b, err := os.ReadFile(filepath.Join(root, name))
		if os.IsNotExist(err) {
			continue // deleted but not yet committed
		}
		require.NoError(t, err)
		out = append(out, page{name, string(b)})
	}
	require.NotEmpty(t, out)
	return out
}

// block is a code block in a page.
type block struct {
	language string
	lines    []string
}

// blocks returns the page's fenced and indented code blocks.
func (p page) blocks() []block {
	var out []block
	var fenced, indented *block
	for line := range strings.Lines(p.text) {
		line = strings.TrimRight(line, "\n")
		language, fence := strings.CutPrefix(strings.TrimSpace(line), "```")
		switch {
		case fence && fenced == nil:
			fenced = &block{language: language}
		case fence:
			out, fenced = append(out, *fenced), nil
		case fenced != nil:
			fenced.lines = append(fenced.lines, line)
		case strings.HasPrefix(line, "    "):
			if indented == nil {
				indented = &block{}
			}
			indented.lines = append(indented.lines, strings.TrimSpace(line))
			continue
		}
		if indented != nil {
			out, indented = append(out, *indented), nil
		}
	}
	return out
}
