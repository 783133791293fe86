// Package localtest gives the tests of a package a cluster of real kvnode processes.
package localtest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// readyWithin is how long a cluster may take to start.
const readyWithin = time.Minute

// Main is a package's TestMain: it builds kvnode, starts a cluster that all tests share,
// hands it to use when all of it serves, and ends the process with the result of the tests.
// options may put files into dir, which is there as long as the cluster; the fields Dir, Port
// and Binary are Main's. With -short there is no cluster, and use is not called.
func Main(m *testing.M, options func(dir string) (localcluster.Options, error), use func(*localcluster.Cluster)) {
	flag.Parse()
	if testing.Short() {
		os.Exit(m.Run())
	}
	code, err := withCluster(options, func(c *localcluster.Cluster) int {
		use(c)
		return m.Run()
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// withCluster runs fn while there is a cluster that serves.
func withCluster(options func(dir string) (localcluster.Options, error), fn func(*localcluster.Cluster) int) (code int, err error) {
	dir, err := os.MkdirTemp("", "ringkv-test-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	o, err := options(dir)
	if err != nil {
		return 0, err
	}
	o.Dir, o.Binary = filepath.Join(dir, "cluster"), filepath.Join(dir, "kvnode")
	build := exec.Command("go", "build", "-o", o.Binary, "github.com/ringkv/ringkv/cmd/kvnode")
	if out, err := build.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", build, err, out)
	}
	if o.Port, err = localcluster.FreePort(o.Nodes); err != nil {
		return 0, err
	}
	c, err := localcluster.Open(o)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	if err = waitReady(c); err == nil {
		code = fn(c)
	}
	cancel()
	return code, errors.Join(err, <-ended, c.Close())
}

func waitReady(c *localcluster.Cluster) error {
	for end := time.Now().Add(readyWithin); ; {
		s := c.Status(context.Background())
		switch {
		case s.Ready():
			return nil
		case time.Now().After(end):
			return fmt.Errorf("the cluster is not ready after %s: %+v", readyWithin, s)
		}
		time.Sleep(20 * time.Millisecond) // between two looks
	}
}
