package docs

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/version"
	"github.com/ringkv/ringkv/test/releases"
)

func TestReleaseListEndsWithTheSource(t *testing.T) {
	for _, r := range releases.Past() {
		require.Regexp(t, `^[0-9a-f]{40}$`, r.Commit, "commit of %s", r.Version)
		require.Regexp(t, `^\d{4}-\d\d-\d\d$`, r.Date, "date of %s", r.Version)
	}
	const advice = "update the last line of test/releases/releases.txt, or add one if that version has been released"
	all := releases.All()
	current := all[len(all)-1]
	number, _, _ := strings.Cut(version.Number, "-") // a release candidate has no line of its own
	require.Equal(t, number, current.Version, advice)
	require.Empty(t, current.Commit, advice)
	require.Equal(t, formats.Latest, current.Format, advice)
	require.Equal(t, newestGoldenGeneration(t), current.Generation, advice)
}

func TestProgramsNameTheirRelease(t *testing.T) {
	for _, program := range []string{"kvnode", "kvctl"} {
		out, err := exec.Command(filepath.Join(binDir, program), "--version").Output()
		require.NoError(t, err)
		require.Regexp(t, ` v`+regexp.QuoteMeta(version.Number)+`[+\n]`, string(out))
	}
}

func newestGoldenGeneration(t *testing.T) int {
	t.Helper()
	files, err := exec.Command("git", "-C", root, "ls-files", "--cached", "--others", "--exclude-standard").Output()
	require.NoError(t, err)
	newest := 0
	for _, match := range regexp.MustCompile(`/testdata/golden/(\d+)\.`).FindAllStringSubmatch(string(files), -1) {
		generation, err := strconv.Atoi(match[1])
		require.NoError(t, err)
		newest = max(newest, generation)
	}
	return newest
}

func TestChangelogHasASectionPerRelease(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	require.NoError(t, err)
	sections := strings.Split(string(text), "\n## ")[1:]
	slices.Reverse(sections)
	all := releases.All()
	require.Equal(t, len(all), len(sections), "number of sections")
	for i, r := range all {
		heading, body, _ := strings.Cut(sections[i], "\n")
		require.Equal(t, fmt.Sprintf("%s (%s)", r.Version, cmp.Or(r.Date, "unreleased")), heading)
		opening, rest, _ := strings.Cut(body, "\n### ")
		highlights := strings.Count(opening, "\n- ")
		require.True(t, highlights >= 1 && highlights <= 5, "%s opens with %d highlights, want 1 to 5", r.Version, highlights)
		if i == 0 {
			continue
		}
		upgrade, _, _ := strings.Cut(rest, "\n### ")
		require.Regexp(t, "^Before you upgrade\n", upgrade, r.Version)
		if r.Format != all[i-1].Format {
			require.Contains(t, upgrade, fmt.Sprint("log format ", r.Format), r.Version)
		}
	}
}

func TestVersionPolicyListsTheReleases(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "docs/operate/versions.md"))
	require.NoError(t, err)
	var want []string
	for _, r := range slices.Backward(releases.All()) {
		want = append(want, fmt.Sprintf("| %s | %s | %d | %.12s |", r.Version, cmp.Or(r.Date, "unreleased"), r.Format, cmp.Or(r.Commit, "-")))
	}
	require.Equal(t, want, regexp.MustCompile(`(?m)^\| \d+\.\d+\.\d+ \|.*`).FindAllString(string(text), -1))
}
