package compat

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
	"github.com/ringkv/ringkv/test/need"
)

// suiteUnits lists the files of Redis's test suite that concern clients. Some of their tests fail on any number of partitions, for
// example because they need DEBUG or the settings of Redis's encodings.
var suiteUnits = []string{
	"keyspace", "multi", "type/string", "sort", "tracking", "pubsub", "scripting", "type/set", "type/list", "type/zset", "type/stream",
	"type/stream-cgroups", "type/incr", "type/hash", "dump", "scan", "expire", "bitops", "bitfield", "geo", "hyperloglog", "functions",
}

// suiteSkips are regular expressions for the names of tests that do not run.
var suiteSkips = []string{
	"[Ff]uzz", "[Ss]tress", "does not leak in the Lua stack", // they send up to millions of commands, one at a time
}

var suitePassed = regexp.MustCompile(`(?m)^\[ok\]: (.*) \(\d+ ms\)$`)

// TestRedisSuitePassesAlikeOnAllPartitionCounts requires the tests that pass on one partition to pass on 16.
func TestRedisSuitePassesAlikeOnAllPartitionCounts(t *testing.T) {
	needLong(t)
	tclsh, dir := need.Program(t, "tclsh", "tcl"), copySuite(t)
	for _, unit := range suiteUnits {
		t.Run(unit, func(t *testing.T) {
			t.Parallel()
			one, _ := runSuite(t, tclsh, dir, unit, 1)
			many, output := runSuite(t, tclsh, dir, unit, 16)
			t.Logf("%d tests passed on one partition, and %d on 16", len(one), len(many))
			assert.NotEmpty(t, one)
			for name := range one {
				if !many[name] {
					_, why, _ := strings.Cut(output, "[err]: "+name)
					t.Errorf("%q passes only on one partition%.500s", name, why)
				}
			}
			if t.Failed() { // an exception ends a unit early
				t.Logf("the output on 16 partitions ends with:\n%s", output[max(0, len(output)-2000):])
			}
		})
	}
}

// copySuite returns a copy of the suite whose keys have no hash tags, so that commands span partitions.
func copySuite(t *testing.T) string {
	need.Program(t, "apt-get", "apt")
	fetch := exec.CommandContext(t.Context(), "../../hack/redis-suite")
	fetch.Stderr = t.Output()
	source, err := fetch.Output()
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(strings.TrimSpace(string(source)))))
	for _, unit := range suiteUnits {
		edit := strings.NewReplacer("{t}", ":t")
		if unit == "tracking" { // it keeps its tags: it expects one BCAST message for all keys of a command, and each partition sends its own
			edit = awaitInvalidations("set inv_msg [r PING]", "assert_equal [s 0 tracking_total_keys] 0")
		}
		file := filepath.Join(dir, "tests/unit", unit+".tcl")
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, []byte(edit.Replace(string(text))), 0o600))
	}
	return dir
}

// awaitInvalidations delays statements that expect another client's write to have been reported already. That may take tracking.Bound.
func awaitInvalidations(statements ...string) *strings.Replacer {
	var pairs []string
	for _, s := range statements {
		pairs = append(pairs, s, fmt.Sprintf("after %d; %s", tracking.Bound.Milliseconds(), s))
	}
	return strings.NewReplacer(pairs...)
}

// runSuite runs one unit on a new cluster, and returns the names of the tests that passed.
func runSuite(t *testing.T, tclsh, dir, unit string, partitions int) (passed map[string]bool, output string) {
	host, port, err := net.SplitHostPort(startSingleNode(t, partitions))
	require.NoError(t, err)
	args := []string{
		"tests/test_helper.tcl", "--host", host, "--port", port, "--baseport", unusedPort(t), "--single", "unit/" + unit, "--timeout", "600",
		"--singledb", "--durable", "--ignore-encoding", "--ignore-digest", "--tags", "-needs:repl -needs:debug -needs:save -slow",
	}
	for _, pattern := range suiteSkips {
		args = append(args, "--skiptest", "/"+pattern)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, tclsh, args...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = dir, append(os.Environ(), "TERM=dumb"), &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, _ := cmd.CombinedOutput() // it fails if any test does
	// Some tests send tens of thousands of writes one at a time, each with a sync.
	require.False(t, ctx.Err() != nil || bytes.Contains(out, []byte("[TIMEOUT]")),
		"timed out on %d partitions:\n%s", partitions, out[max(0, len(out)-2000):])
	passed = map[string]bool{}
	for _, match := range suitePassed.FindAllSubmatch(out, -1) {
		passed[string(match[1])] = true
	}
	return passed, string(out)
}
