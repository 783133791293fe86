// Package local runs black-box tests against local clusters of real kvctl and kvnode processes.
package local

import (
	"flag"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringkv/ringkv/test/binaries"
)

// binDir is the directory of the binaries under test; empty with -short.
var binDir string

func TestMain(m *testing.M) {
	flag.Parse()
	if !testing.Short() {
		binDir = binaries.MustDir()
		binaries.UseSmallSegments()
	}
	m.Run()
}

// waitTimeout bounds any single wait.
const waitTimeout = time.Minute

func kvctl() string { return filepath.Join(binDir, "kvctl") }
