package docs

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/need"
)

// commandTimeout bounds the wait for a documented command and its output.
const commandTimeout = time.Minute

// TestConsoleSessions replays the console blocks of each page in a separate terminal and directory. Only the lines
// shown are compared, and "…" matches any text.
func TestConsoleSessions(t *testing.T) {
	if testing.Short() {
		t.Skip("starts clusters")
	}
	for _, p := range pages(t) {
		var lines []string
		for _, b := range p.blocks() {
			if b.language == "console" {
				lines = append(lines, b.lines...)
			}
		}
		if len(lines) == 0 {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			path := needPrograms(t, lines)
			s := startSession(t, filepath.Join(root, filepath.Dir(p.name)), path)
			for i := 0; i < len(lines); {
				command, ok := strings.CutPrefix(lines[i], "$ ")
				require.True(t, ok, "%q is not preceded by a command", lines[i])
				var shown []string
				for i++; i < len(lines) && !strings.HasPrefix(lines[i], "$ "); i++ {
					shown = append(shown, lines[i])
				}
				s.run(command, shown)
			}
		})
	}
}

// needPrograms skips a session if a program that it runs is not installed, and returns the PATH for it.
func needPrograms(t *testing.T, lines []string) (path string) {
	t.Helper()
	runs := func(pattern string) bool {
		return slices.ContainsFunc(lines, regexp.MustCompile(`^\$ (.*[ (|])?`+pattern+`\b`).MatchString)
	}
	need.Program(t, "bash", "bash")
	for name, debianPackage := range map[string]string{"redis-cli": "redis-tools", "curl": "curl", "pgrep": "procps", "jq": "jq"} {
		if runs(name) {
			need.Program(t, name, debianPackage)
		}
	}
	if runs("curl .*--json") && exec.Command("curl", "--json", "{}", "--version").Run() != nil {
		need.Missing(t, "this curl has no --json: install curl 7.82 or later")
	}
	path = os.Getenv("PATH")
	if runs("python3") {
		path = filepath.Dir(need.Python(t, "redis", "python3-redis")) + ":" + path
	}
	return binDir + ":" + path
}

// session is a shell on a terminal.
type session struct {
	t      *testing.T
	input  io.Writer
	mu     sync.Mutex
	output strings.Builder // all terminal output; guarded by mu
	count  int
}

// startSession starts a shell in a temporary directory with a copy of the Python files in pageDir. The shell and its
// children are stopped when the test ends.
func startSession(t *testing.T, pageDir, path string) *session {
	t.Helper()
	dir := t.TempDir()
	files, err := filepath.Glob(filepath.Join(pageDir, "*.py"))
	require.NoError(t, err)
	for _, name := range files {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(name)), b, 0o644))
	}
	screen, tty, err := pty.Open()
	require.NoError(t, err)
	require.NoError(t, pty.Setsize(tty, &pty.Winsize{Rows: 40, Cols: 120}))
	shell := exec.Command("bash", "--norc")
	shell.Dir, shell.Stdout, shell.Stderr = dir, tty, tty
	shell.Env = append(os.Environ(), "PATH="+path, "HOME="+dir, "NO_COLOR=1")
	if home, err := os.UserHomeDir(); err == nil && os.Getenv("PYTHONUSERBASE") == "" {
		shell.Env = append(shell.Env, "PYTHONUSERBASE="+filepath.Join(home, ".local")) // modules from pip install --user
	}
	shell.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := shell.StdinPipe()
	require.NoError(t, err)
	require.NoError(t, shell.Start())
	tty.Close()
	s := &session{t: t, input: input}
	closed := make(chan struct{}) // closed when the last process using the terminal exits
	go func() {
		defer close(closed)
		buffer := make([]byte, 4096)
		for {
			n, err := screen.Read(buffer)
			s.mu.Lock()
			s.output.Write(buffer[:n])
			s.mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGTERM)
		input.Close()
		// A background cluster outlives the shell and holds ports that the next page needs.
		select {
		case <-closed:
		case <-time.After(commandTimeout):
			t.Errorf("this page's processes are still running %s after the stop signal", commandTimeout)
		}
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
		screen.Close()
		if t.Failed() {
			t.Logf("the terminal showed:\n%s", s.since(0))
		}
	})
	return s
}

func (s *session) since(at int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.ReplaceAll(s.output.String()[at:], "\r\n", "\n")
}

func (s *session) length() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.output.Len()
}

// run enters a command and waits until it has succeeded and printed the expected lines in order.
func (s *session) run(command string, shown []string) {
	s.t.Helper()
	offset := s.length()
	s.count++
	_, err := fmt.Fprintf(s.input, "%s\nprintf '<%%s>\\n' %d-$?\n", command, s.count)
	require.NoError(s.t, err)
	s.wait(offset, regexp.MustCompile(fmt.Sprintf(`<%d-\d+>`, s.count)), command)
	require.Contains(s.t, s.since(offset), fmt.Sprintf("<%d-0>", s.count), "%q failed", command)
	var pattern []string
	for _, line := range shown {
		if line = strings.TrimSpace(line); line != "" && line != "…" {
			pattern = append(pattern, strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*"))
		}
	}
	if len(pattern) > 0 {
		s.wait(offset, regexp.MustCompile(`(?s)`+strings.Join(pattern, `.*\n\s*`)), command)
	}
}

func (s *session) wait(offset int, pattern *regexp.Regexp, command string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool { return pattern.MatchString(s.since(offset)) }, commandTimeout, 20*time.Millisecond,
		"the output of %q differs from the page", command)
}
