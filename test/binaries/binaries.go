// Package binaries builds kvnode and kvctl for tests that run them as processes.
package binaries

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
)

// Dir returns the absolute path of a directory with kvnode and kvctl, built from the current source. Tests must not
// write to it.
//
// The tests of all packages share build/test/bin. The first caller links the binaries, and for the others the go command
// finds them up to date.
func Dir() (string, error) { return build() }

var build = sync.OnceValues(func() (string, error) {
	goMod, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("find the module root: %w", err)
	}
	root := filepath.Dir(strings.TrimSpace(string(goMod)))
	dir := filepath.Join(root, "build", "test", "bin")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Create(dir + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	cmd := exec.Command("go", "build", "-tags=disable_grpc_modules", "-ldflags=-w", "-o", dir, "./cmd/kvnode", "./cmd/kvctl")
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return dir, nil
})

// MustDir is Dir for TestMain. If the build fails, it prints the error and exits.
func MustDir() string {
	dir, err := Dir()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return dir
}

// UseSmallSegments makes the nodes that this process starts, directly or through kvctl, use small log segments. A new
// node otherwise writes 128 MiB, which takes longer than most tests.
func UseSmallSegments() {
	_ = os.Setenv("RINGKV_LOG_SEGMENT_SIZE", "2Mi") // the name is valid
}
