// Package redistest runs real Redis and Valkey servers for tests that compare ringkv with them or import from them.
package redistest

import (
	"bufio"
	"cmp"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringkv/ringkv/test/need"
	"github.com/ringkv/ringkv/test/ports"
)

const startTimeout = time.Minute

// Options describes a server.
type Options struct {
	// Program is the server's executable. The default is redis-server in PATH; see need.Program.
	Program string
	// Dir is the data directory. The default is an empty one.
	Dir string
	// Config, if set, is the path of the configuration file.
	Config string
	// Flags are added to the command line.
	Flags []string
	// Sentinel, if set, is the configuration with which the server runs as a Sentinel.
	Sentinel string
}

// Start runs redis-server until the test ends, and returns its address.
func Start(t testing.TB, flags ...string) (address string) {
	t.Helper()
	return StartWith(t, Options{Flags: flags})
}

// StartWith runs a server until the test ends. It returns the address once the server has loaded its data.
func StartWith(t testing.TB, o Options) (address string) {
	t.Helper()
	if o.Program == "" {
		o.Program = need.Program(t, "redis-server", "redis-server")
	}
	dir := cmp.Or(o.Dir, t.TempDir())
	reserved, err := ports.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(reserved.Release)
	host, port, _ := net.SplitHostPort(reserved.Address)
	mode := []string{"--save", "", "--repl-diskless-sync-delay", "0"}
	if o.Config != "" {
		mode = slices.Insert(mode, 0, o.Config)
	}
	if o.Sentinel != "" {
		mode = []string{filepath.Join(dir, "sentinel.conf"), "--sentinel"}
		if err := os.WriteFile(mode[0], []byte(o.Sentinel), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(o.Program, slices.Concat(mode, []string{"--bind", host, "--port", port, "--dir", dir, "--logfile", "server.log"},
		o.Flags)...)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // strings compare by their bytes
	// With a pipe as output, Wait also waits for the children that Redis forks to save, which write to the directory.
	cmd.Stdout, cmd.WaitDelay = io.Discard, startTimeout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // the test may have shut it down
		_ = cmd.Wait()
		if log, err := os.ReadFile(filepath.Join(dir, "server.log")); err == nil && t.Failed() {
			t.Logf("end of the log of %s:\n%s", o.Program, log[max(len(log)-1000, 0):])
		}
	})
	for deadline := time.Now().Add(startTimeout); !responds(reserved.Address); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s did not start within %s", o.Program, startTimeout)
		}
	}
	return reserved.Address
}

func responds(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(startTimeout))
	if _, err := conn.Write([]byte("PING\r\n")); err != nil {
		return false
	}
	reply, _ := bufio.NewReader(conn).ReadString('\n')
	return reply == "+PONG\r\n" || strings.HasPrefix(reply, "-NOAUTH")
}
