package redistest

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringkv/ringkv/test/need"
)

// Release returns the path of a server that hack/redis-servers installs. If it is missing, the test is skipped, or fails in CI.
func Release(t testing.TB, program, version string) string {
	t.Helper()
	userCache := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache"))
	cache := cmp.Or(os.Getenv("RINGKV_CACHE"), filepath.Join(userCache, "ringkv"))
	path := filepath.Join(cache, "conda", program+"-"+version, "bin", program)
	if _, err := os.Stat(path); err != nil {
		need.Missing(t, "%s %s is not installed: install micromamba and run hack/redis-servers", program, version)
	}
	return path
}
