package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Pages and comments name a source file by the end of its path.
func TestNamedSourceFilesExist(t *testing.T) {
	list, err := exec.Command("git", "-C", root, "ls-files", "--cached", "--others", "--exclude-standard", "*.go").Output()
	require.NoError(t, err)
	files := strings.Fields(string(list))
	for _, m := range grep(t, "(`|see |See |in |\\()[a-z][a-z0-9_/]*\\.go([^[:alnum:](]|$)") {
		name, _, _ := strings.Cut(m.text[strings.LastIndexAny(m.text[:len(m.text)-1], "` (")+1:], ".go")
		if !slices.ContainsFunc(files, func(file string) bool { return strings.HasSuffix("/"+file, "/"+name+".go") }) {
			t.Errorf("%s names %s.go, which does not exist", m.file, name)
		}
	}
}

func TestLayoutNamesEveryPackage(t *testing.T) {
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		return string(b)
	}
	layout, services := read("internal/kv/README.md"), read("docs/inside/architecture.md")
	sources, err := filepath.Glob(filepath.Join(root, "internal/kv/*/*/*.go"))
	require.NoError(t, err)
	require.NotEmpty(t, sources)
	seen := map[string]bool{}
	for _, source := range sources {
		dir := filepath.Dir(source)
		if seen[dir] {
			continue
		}
		seen[dir] = true
		layer := filepath.Base(filepath.Dir(dir))
		_, section, _ := strings.Cut(layout, "\n## "+layer+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if layer == "node" {
			section = services
		}
		assert.True(t, strings.Contains(section, "`"+filepath.Base(dir)+"`"), "describe %s/%s in its layer", layer, filepath.Base(dir))
	}
}
