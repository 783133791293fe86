package compat

import (
	"errors"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/test/need"
	"github.com/ringkv/ringkv/test/releases"
)

// release is a past release, which tests build from the Git history.
type release releases.Release

// oldestRolling is the oldest release from which an upgrade can roll.
var oldestRolling = release(releases.MustGet(formats.MinimumRelease))

// eachRelease runs a parallel subtest for each release that has a format or a later one.
func eachRelease(t *testing.T, format int, test func(*testing.T, release)) {
	for _, r := range releases.Past() {
		if r.Format < format {
			continue
		}
		t.Run(r.Version, func(t *testing.T) {
			t.Parallel()
			test(t, release(r))
		})
	}
}

// build returns the path of one of the release's programs.
func (r release) build(t *testing.T, program string) string {
	t.Helper()
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	file := filepath.Join(t.TempDir(), program)
	out, err := exec.Command("../../hack/previous", file, r.Commit, program).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 {
		need.Missing(t, "this clone does not have the release commit %s: run git fetch --unshallow", r.Commit)
	}
	require.NoError(t, err, "%s", out)
	return file
}
