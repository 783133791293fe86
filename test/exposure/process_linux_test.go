package exposure

import (
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/binaries"
	"github.com/ringkv/ringkv/test/exposure/probe"
)

// waitTimeout bounds any single wait.
const waitTimeout = time.Minute

// binDir is the directory of the binaries under test; empty with -short.
var binDir string

// The main thread must not become a machine, because /proc/self describes it.
func init() { runtime.LockOSThread() }

func TestMain(m *testing.M) {
	flag.Parse()
	if !testing.Short() {
		binDir = binaries.MustDir()
		binaries.UseSmallSegments()
	}
	m.Run()
}

// command returns a command for a line that starts with environment variables, as in a shell. The program is kvnode or kvctl.
func (m *machine) command(ctx context.Context, line string) *exec.Cmd {
	words, environment := strings.Fields(line), os.Environ()
	for strings.Contains(words[0], "=") {
		environment = append(environment, words[0])
		words = words[1:]
	}
	cmd := exec.CommandContext(ctx, filepath.Join(binDir, filepath.Base(words[0])), words[1:]...)
	cmd.Dir, cmd.Env = m.dir, environment
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// run runs a command to its end, and returns its output.
func (m *machine) run(line string) (string, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), waitTimeout)
	defer cancel()
	cmd := m.command(ctx, line)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(m.t, m.do(cmd.Start))
	err := cmd.Wait()
	return out.String(), err
}

func (m *machine) mustRun(line string) string {
	m.t.Helper()
	out, err := m.run(line)
	require.NoError(m.t, err, "%s: %s", line, out)
	return out
}

// process is a command that runs until it is stopped, or until the test ends.
type process struct {
	t   *testing.T
	cmd *exec.Cmd
	log string // the file with its output
}

func (m *machine) start(line string) *process {
	log, err := os.CreateTemp(m.t.TempDir(), "")
	require.NoError(m.t, err)
	defer log.Close()
	p := &process{t: m.t, cmd: m.command(context.Background(), line), log: log.Name()}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	require.NoError(m.t, m.do(p.cmd.Start))
	m.t.Cleanup(func() {
		p.stop()
		if m.t.Failed() {
			m.t.Logf("%s\n%s", line, p.output())
		}
	})
	return p
}

// serve starts a single server, a local cluster or a coordinator, and waits until it is ready.
func (m *machine) serve(line string) *process {
	p := m.start(line)
	isReady := func() bool {
		out := p.output()
		return strings.Contains(out, "Console:") || strings.Contains(out, `"ready":true`)
	}
	require.Eventually(m.t, isReady, waitTimeout, 10*time.Millisecond)
	return p
}

func (p *process) output() string {
	content, _ := os.ReadFile(p.log) // the test created it
	return string(content)
}

func (p *process) stop() {
	if p.cmd.ProcessState == nil {
		_ = p.cmd.Process.Signal(syscall.SIGTERM) // it may have exited
		_ = p.cmd.Wait()
	}
}

// client returns a Redis client on the machine, with the library's defaults unless options change them.
func (m *machine) client(address, password string, options ...func(*redis.Options)) *redis.Client {
	o := &redis.Options{Addr: address, Password: password, Dialer: m.dial}
	for _, change := range options {
		change(o)
	}
	c := redis.NewClient(o)
	m.t.Cleanup(func() { _ = c.Close() })
	return c
}

// read returns the content of a file without its line break. A relative name is in the machine's directory.
func (m *machine) read(name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(m.dir, name)
	}
	content, err := os.ReadFile(name)
	require.NoError(m.t, err)
	return strings.TrimSpace(string(content))
}

// awaitStart waits until a node that belongs to no cluster answers on its Redis port.
func awaitStart(t *testing.T, m *machine) {
	answers := func() bool {
		conn, err := m.dial(t.Context(), "tcp", loopback)
		if err != nil {
			return false
		}
		defer conn.Close()
		return probe.Ask(conn, "PING") != ""
	}
	require.Eventually(t, answers, waitTimeout, 10*time.Millisecond)
}
