package compat

import (
	"errors"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/need"
)

// release is a past release, which tests build from the Git history.
type release struct {
	commit string
	format int // the highest batch format that it supports
}

var (
	releaseOfFormat1 = release{"888013c73e2f98c918e18bd03956e3c1a47baa62", 1}
	releaseOfFormat4 = release{"6a91b5a2febed52f01bdeda8ae7734f3a2f748a4", 4}
	releaseOfFormat5 = release{"d9b74371d4cfec36d7ad8fcfbb95c088305e1580", 5}
)

// eachRelease runs a parallel subtest for each release that has collections, scripts and backups.
func eachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range []release{releaseOfFormat4, releaseOfFormat5} {
		t.Run(r.commit[:8], func(t *testing.T) {
			t.Parallel()
			test(t, r)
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
	out, err := exec.Command("../../hack/previous", file, r.commit, program).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 {
		need.Missing(t, "this clone does not have the release commit %s: run git fetch --unshallow", r.commit)
	}
	require.NoError(t, err, "%s", out)
	return file
}
