package compat

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// program is a client in another language. Its arguments are the kind of port, the addresses and the key prefix. It
// runs its scenario, prints "ready", and then serves these requests from standard input:
//
//	set KEY VALUE   ok | error TEXT
//	get KEY         value VALUE | nil | error TEXT
//
// It exits at the end of its input.
type program struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Scanner
	stderr bytes.Buffer // read only after the process exits
}

func startProgram(t *testing.T, cmd *exec.Cmd) *program {
	c := &program{cmd: cmd}
	cmd.Stderr = &c.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that kill reaches its children
	var err error
	c.in, err = cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	c.out = bufio.NewScanner(out)
	return c
}

func openProgram(t *testing.T, cmd *exec.Cmd) client {
	c := startProgram(t, cmd)
	watchdog := time.AfterFunc(waitTimeout, c.kill)
	defer watchdog.Stop()
	if !c.out.Scan() || c.out.Text() != "ready" {
		c.close()
		require.Fail(t, "the scenario failed", "%s\n%s", c.out.Text(), &c.stderr)
	}
	return c
}

func (p *program) call(line string) (string, error) {
	watchdog := time.AfterFunc(waitTimeout, p.kill)
	defer watchdog.Stop()
	if _, err := io.WriteString(p.in, line+"\n"); err != nil {
		return "", fmt.Errorf("the program has exited: %w", err)
	}
	if !p.out.Scan() {
		return "", errors.New("the program exited without a response")
	}
	kind, rest, _ := strings.Cut(p.out.Text(), " ")
	if kind == "error" {
		return "", errors.New(rest)
	}
	return rest, nil
}

func (p *program) set(key, value string) error {
	_, err := p.call("set " + key + " " + value)
	return err
}

func (p *program) get(key string) (string, error) { return p.call("get " + key) }

// kill kills the program and its children.
func (p *program) kill() { _ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) }

func (p *program) close() {
	_ = p.in.Close()
	watchdog := time.AfterFunc(5*time.Second, p.kill)
	defer watchdog.Stop()
	_ = p.cmd.Wait()
}

// python runs redis-py with Debian's interpreter, which has the package installed.
func python(mode string) func(*testing.T, []string, string) client {
	return func(t *testing.T, addresses []string, prefix string) client {
		const interpreter = "/usr/bin/python3"
		if exec.Command(interpreter, "-c", "import redis").Run() != nil {
			skipMissing(t, "redis-py is not installed (Debian package python3-redis)")
		}
		return openProgram(t, exec.Command(interpreter, "clients/redis-py.py", mode, strings.Join(addresses, ","), prefix))
	}
}

// npmRoot returns the directory in which the packages in js/package-lock.json are installed.
func npmRoot(t *testing.T) string {
	root, err := filepath.Abs("../../build/compat")
	require.NoError(t, err)
	if _, err := os.Stat(filepath.Join(root, "node_modules")); err != nil {
		skipMissing(t, "the npm packages are not installed: run `make compat-packages`")
	}
	return root
}

// node runs a script with the packages of js/package-lock.json.
func node(script, mode string) func(*testing.T, []string, string) client {
	return func(t *testing.T, addresses []string, prefix string) client {
		root := npmRoot(t)
		interpreter, err := exec.LookPath("node")
		if err != nil {
			skipMissing(t, "node is not installed (Debian package nodejs)")
		}
		source, err := os.ReadFile(filepath.Join("js", script))
		require.NoError(t, err)
		// Imports resolve relative to the script.
		copied := filepath.Join(root, mode+"-"+script)
		require.NoError(t, os.WriteFile(copied, source, 0o600))
		serve, err := os.ReadFile(filepath.Join("js", "serve.js"))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(root, "serve.js"), serve, 0o600))
		return openProgram(t, exec.Command(interpreter, copied, mode, strings.Join(addresses, ","), prefix))
	}
}

// openHiredis compiles a program with hiredis.
func openHiredis(t *testing.T, addresses []string, prefix string) client {
	compiler, err := exec.LookPath("gcc")
	if err != nil {
		skipMissing(t, "gcc is not installed")
	}
	binary := filepath.Join(t.TempDir(), "hiredis")
	if _, err := os.Stat("/usr/include/hiredis/hiredis.h"); err != nil {
		skipMissing(t, "hiredis is not installed (Debian package libhiredis-dev)")
	}
	out, err := exec.Command(compiler, "-Wall", "-Werror", "-o", binary, "clients/hiredis.c", "-lhiredis").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return openProgram(t, exec.Command(binary, "plain", strings.Join(addresses, ","), prefix))
}
