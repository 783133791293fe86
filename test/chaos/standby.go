//go:build linux

package chaos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

const standbyNodes = 3

// standby is a second cluster, which kvctl local runs outside the network namespaces of the machines.
type standby struct {
	process
	kvctl, dir string
}

// startStandby starts kvctl local with the given flags. It reports an unexpected exit to problem.
func startStandby(kvctl, dir string, problem func(format string, args ...any), flags ...string) (*standby, error) {
	port, err := localcluster.FreePort(standbyNodes)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	s := &standby{kvctl: kvctl, dir: filepath.Join(dir, "cluster")}
	s.name, s.logFile, s.launch = "standby", filepath.Join(dir, "output.log"), func(start func() error) error { return start() }
	s.args = append([]string{kvctl, "local", "--dir", s.dir, "--nodes", strconv.Itoa(standbyNodes), "--port", strconv.Itoa(port)}, flags...)
	s.onUnexpectedExit = func(how string) { problem("the standby exited unexpectedly (%s): %s", how, lastLines(s.logFile, 3)) }
	return s, s.run()
}

func (s *standby) stop() error { return s.close(syscall.SIGTERM) }

// nodes returns the standby's nodes, or an error if one has exited since the start.
func (s *standby) nodes(ctx context.Context) ([]localcluster.Node, error) {
	control, err := localcluster.Connect(s.dir)
	if err != nil {
		return nil, err
	}
	status, err := control.Status(ctx)
	if err != nil {
		return nil, fmt.Errorf("status of the standby: %w", err)
	}
	for _, n := range status.Nodes {
		if n.Restarts > 0 || n.PID == 0 {
			return nil, fmt.Errorf("the standby's %s has exited: %s", n.Name, n.LastExit)
		}
	}
	return status.Nodes, nil
}

// command runs a subcommand of kvctl standby.
func (s *standby) command(name string) error {
	return command(s.kvctl, "--dir", s.dir, "standby", name, "--timeout", recoveryTimeout.String())
}

// awaitCaughtUp waits until the standby has every acknowledged write. It retries, because the standby may still be starting.
func (s *standby) awaitCaughtUp() error {
	deadline := time.Now().Add(recoveryTimeout)
	for {
		err := s.command("wait")
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(time.Second)
	}
}

// measure sums the resource usage of the standby's nodes.
func (s *standby) measure(ctx context.Context) (u usage, err error) {
	members, err := s.nodes(ctx)
	if err != nil {
		return u, err
	}
	for _, n := range members {
		disk, err := dirSize(filepath.Join(s.dir, n.Name, "data"))
		if err != nil {
			return u, err
		}
		if err := u.addNode(ctx, n.Metrics, disk); err != nil {
			return u, err
		}
	}
	return u, nil
}
