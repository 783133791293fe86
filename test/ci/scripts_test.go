// Package ci tests the scripts that run tests and explain their failures.
package ci

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// run runs a command in the module testdata/probe, whose tests pass or fail as their names say.
func run(t *testing.T, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = "testdata/probe"
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func script(t *testing.T, path string) string {
	path, err := filepath.Abs(filepath.Join("..", "..", path))
	require.NoError(t, err)
	_, err = os.ReadFile(path) // Go's test cache tracks the files that a test reads
	require.NoError(t, err)
	return path
}

func TestSummaryShowsWhyATestFailed(t *testing.T) {
	for _, name := range []string{"TestFailsAmongLogs", "TestFailsBesideNoisySibling", "TestFailsByExiting", "TestFailsByPanic"} {
		for _, verbosity := range []string{"-v=false", "-v"} {
			t.Run(name+verbosity, func(t *testing.T) {
				t.Parallel()
				out, err := run(t, "go", "test", "-vet=off", verbosity, "-run", name)
				require.Error(t, err)
				log := filepath.Join(t.TempDir(), "test.log")
				require.NoError(t, os.WriteFile(log, []byte(out), 0o600))
				summary, err := run(t, script(t, ".ci/why"), log)
				require.NoError(t, err, summary)
				require.Contains(t, summary, "the cause")
				require.NotContains(t, summary, "noise 20")
			})
		}
	}
}

func TestPatternMustSelectEveryName(t *testing.T) {
	for pattern, unmatched := range map[string]string{
		"TestPasses":            "",
		"^TestPas+es$/sub":      "",
		"(?i)testpasses":        "",
		"TestMissing":           "TestMissing",
		"TestPasses/missing":    "missing",
		"TestPasses|Missing.*":  "Missing.*",
		"TestPasses|testpasses": "testpasses",
	} {
		t.Run(pattern, func(t *testing.T) {
			t.Parallel()
			out, err := run(t, script(t, "hack/go-test"), "-vet=off", "-run", pattern)
			if unmatched == "" {
				require.NoError(t, err, out)
				return
			}
			require.Error(t, err, out)
			require.Contains(t, out, unmatched+`"; `)
		})
	}
}
