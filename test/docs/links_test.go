package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	link = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	// manualURL matches links to the manual in messages. git grep uses it too, so it must be a valid POSIX expression.
	manualURL = regexp.MustCompile(`https://github\.com/ringkv/ringkv/blob/main/([[:alnum:]_./-]+\.md)(#[[:alnum:]_-]+)?`)
	anchorTag = regexp.MustCompile(`<a id="([^"]+)">`)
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

func TestLinksInMessagesResolve(t *testing.T) {
	found, err := exec.Command("git", "-C", root, "grep", "--untracked", "-hoE", manualURL.String(), "--", "*.go", "*.yaml", "*.txt", "*.tpl").
		Output()
	require.NoError(t, err, "git grep fails if it finds no link")
	for _, m := range manualURL.FindAllStringSubmatch(string(found), -1) {
		requireTarget(t, "a message", m[1], strings.TrimPrefix(m[2], "#"))
	}
}

// TestLinksInReleasesResolve covers the links that released binaries print and the current code does not.
func TestLinksInReleasesResolve(t *testing.T) {
	for _, target := range []string{
		"docs/operate/backup.md#switch-it-on",
		"docs/operate/recover.md#the-record-is-gone",
		"docs/operate/secure.md#tls-for-clients",
		"docs/security.md#a-cluster-that-runs-already",
		"docs/security.md#enable-authentication-on-a-running-cluster",
	} {
		name, anchor, _ := strings.Cut(target, "#")
		requireTarget(t, "a released binary", name, anchor)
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

// anchors returns the anchors that GitHub generates for the headings of a page, and the explicit ones.
func anchors(text string) (out []string) {
	for _, m := range anchorTag.FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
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
