package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	link      = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	notInSlug = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

func TestLinksResolve(t *testing.T) {
	for _, p := range pages(t) {
		for _, m := range link.FindAllStringSubmatch(p.text, -1) {
			if !strings.Contains(m[1], "://") && !strings.HasPrefix(m[1], "mailto:") {
				target, anchor, _ := strings.Cut(m[1], "#")
				if target == "" {
					target = filepath.Base(p.name)
				}
				requireTarget(t, p.name, filepath.Join(filepath.Dir(p.name), target), anchor)
			}
		}
	}
}

// match is a piece of text in a file of the repository.
type match struct{ file, text string }

// grep returns the matches of a POSIX expression outside the tests and the changelog. There must be at least one.
func grep(t *testing.T, pattern string) (out []match) {
	t.Helper()
	found, err := exec.Command("git", "-C", root, "grep", "--untracked", "--no-line-number", "--no-color", "-IoE", pattern,
		"--", ":!*_test.go", ":!*/testdata/*", ":!CHANGELOG.md").Output()
	require.NoError(t, err, "git grep fails if it finds nothing")
	for line := range strings.Lines(string(found)) {
		file, text, _ := strings.Cut(strings.TrimSpace(line), ":")
		out = append(out, match{file, text})
	}
	return out
}

func TestPagesNamedInMessagesExist(t *testing.T) {
	for _, m := range grep(t, `docs/[[:alnum:]_/-]+\.md(#[[:alnum:]_-]+)?`) {
		name, anchor, _ := strings.Cut(m.text, "#")
		requireTarget(t, m.file, name, anchor)
	}
}

func TestNothingRefersToUnpublishedLocations(t *testing.T) {
	publishing := []string{"docs/inside/release.md", ".goreleaser.yaml"}
	for pattern, allowed := range map[string][]string{
		`(://|git@)(github\.com|raw\.githubusercontent\.com|pkg\.go\.dev/github\.com)[/:]ringkv|://([a-z]+\.)?ringkv\.(dev|io)|` +
			`ghcr\.io/ringkv/charts|go (get|install|run) github\.com/ringkv`: publishing,
		// These files only define the name of the image in a release's archive.
		`ghcr\.io/ringkv`: append(publishing, "hack/release/image.go", "internal/version/version.go", "docs/operate/flags.md",
			"charts/ringkv/values.yaml", "charts/ringkv/templates/NOTES.txt", "config/default/kustomization.yaml"),
	} {
		for _, m := range grep(t, pattern) {
			if !slices.Contains(allowed, m.file) {
				t.Errorf("%s: %q is not published: refer to a path or a make target of this repository", m.file, m.text)
			}
		}
	}
}

// requireTarget checks that the linked file exists and contains the anchor, if any.
func requireTarget(t *testing.T, from, name, anchor string) {
	t.Helper()
	path := filepath.Join(root, name)
	if _, err := os.Stat(path); !assert.NoError(t, err, "%s links to it", from) || anchor == "" {
		return
	}
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Contains(t, anchors(string(b)), anchor, "%s links to %s#%s", from, name, anchor)
}

// anchors returns the anchors that GitHub generates for the headings of a page.
func anchors(text string) (out []string) {
	code := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "```") {
			code = !code
		}
		if heading := strings.TrimLeft(line, "#"); !code && heading != line && strings.HasPrefix(heading, " ") {
			slug := notInSlug.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), "")
			out = append(out, strings.ReplaceAll(slug, " ", "-"))
		}
	}
	return out
}
