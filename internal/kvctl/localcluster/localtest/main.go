// Package localtest runs a package's tests against a cluster of real kvnode processes.
package localtest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/binaries"
)

// startTimeout is how long a cluster may take to become ready.
const startTimeout = time.Minute

// Main implements a package's TestMain. It builds kvnode, starts a cluster shared by all tests, passes it to use once
// it is ready, runs the tests and exits. options may create files in dir, which exists as long as the cluster; Main
// overrides the fields Dir, Port and Binary. With -short, no cluster starts and use is not called.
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

// withCluster starts a cluster, calls fn once it is ready, and stops it.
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
	bin, err := binaries.Dir()
	if err != nil {
		return 0, err
	}
	o.Dir, o.Binary = filepath.Join(dir, "cluster"), filepath.Join(bin, "kvnode")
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
	for end := time.Now().Add(startTimeout); ; {
		s := c.Status(context.Background())
		switch {
		case s.Ready():
			return nil
		case time.Now().After(end):
			return fmt.Errorf("the cluster is not ready after %s: %+v", startTimeout, s)
		}
		time.Sleep(20 * time.Millisecond) // poll interval
	}
}
