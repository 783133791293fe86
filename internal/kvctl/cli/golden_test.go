package cli

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

var elapsedPattern = regexp.MustCompile(`after [0-9a-zµ.]+\n`)

var update = flag.Bool("update", false, "rewrite the golden files")

// degradedCluster returns a cluster with one node down, another leaving, and moves in progress.
func degradedCluster() *target.Observation {
	o := targettest.Observe(4, 16, 3)
	targettest.SetDown(o, "n2")
	targettest.ElectLeaders(o)
	o.Nodes[3].Leaving = true
	o.Desired.Nodes = 3
	o.Settled, o.Available = false, true
	o.Progress = target.Progress{MovesDone: 3, MovesTotal: 12, BytesDone: 19_392, BytesTotal: 77_568, ETA: 9e9}
	o.Notes = []string{"n4 leaves: its copies move to the other nodes"}
	o.Blocked = []health.Finding{health.FromLine("Waiting: n2 does not answer")}
	return o
}

func clusterWithBackups() *target.Observation {
	o := targettest.Observe(3, 16, 3)
	o.Backups = &targettest.NewBackups().Status
	return o
}

func clusterWithMissingBucket() *target.Observation {
	o := clusterWithBackups()
	o.Backups.Problem = &cluster.BackupProblem{Reason: cluster.BackupBucketNotFound, Message: "no bucket acme-backups at s3.example"}
	return o
}

// TestOutputs compares command output with the golden files in testdata. Run it with -update to regenerate them.
func TestOutputs(t *testing.T) {
	for _, test := range []struct {
		name string
		seen *target.Observation
		args []string
		code int
	}{
		{"show", targettest.Observe(3, 16, 3), []string{"show"}, 0},
		{"show-wide", degradedCluster(), []string{"show", "-o", "wide"}, 0},
		{"show-json", targettest.Observe(1, 1, 1), []string{"show", "-o", "json"}, 0},
		{"show-yaml", targettest.Observe(1, 1, 1), []string{"show", "-o", "yaml"}, 0},
		{"stats", degradedCluster(), []string{"stats"}, 0},
		{"status", targettest.Observe(3, 16, 3), []string{"status"}, 0},
		{"status-trouble", degradedCluster(), []string{"status"}, 0},
		{"doctor", targettest.Observe(3, 16, 3), []string{"doctor"}, 0},
		{"doctor-trouble", degradedCluster(), []string{"doctor"}, exitFailed},
		{"doctor-json", degradedCluster(), []string{"doctor", "-o", "json"}, exitFailed},
		{"plan-shrink", targettest.Observe(5, 16, 3), []string{"plan", "--nodes", "4", "-o", "wide"}, 0},
		{"plan-copies", targettest.Observe(5, 16, 3), []string{"plan", "--replication-factor", "2"}, 0},
		{"plan-refused", targettest.Observe(3, 16, 3), []string{"plan", "--nodes", "2"}, exitFailed},
		{"ring", degradedCluster(), []string{"ring"}, 0},
		{"addnode", targettest.Observe(3, 16, 3), []string{"addnode"}, 0},
		{"status-backups", clusterWithBackups(), []string{"status"}, 0},
		{"doctor-backups", clusterWithMissingBucket(), []string{"doctor"}, exitFailed},
		{"backup-ls", clusterWithBackups(), []string{"backup", "ls"}, 0},
		{"backup-ls-all", clusterWithBackups(), []string{"backup", "ls", "--all", "-o", "wide"}, 0},
		{"backup-now", clusterWithBackups(), []string{"backup", "now", "--name", "n"}, 0},
		{"backup-verify", clusterWithBackups(), []string{"backup", "verify"}, 0},
		{"backup-rm", clusterWithBackups(), []string{"backup", "rm", "nightly"}, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := &session.Session{Target: &targettest.Target{Observation: test.seen, BackupAdmin: targettest.NewBackups()}}
			var out bytes.Buffer
			cmd := newCommand(s)
			cmd.SetOut(&out)
			cmd.SetErr(&out)
			cmd.SetArgs(test.args)
			require.Equal(t, test.code, exitCode(cmd.ExecuteContext(t.Context())), "%s", &out)
			file := filepath.Join("testdata", test.name+".txt")
			// Mask elapsed times, which vary between runs.
			got := strings.ReplaceAll(elapsedPattern.ReplaceAllString(out.String(), "after TIME\n"), " \n", "\n")
			if *update {
				require.NoError(t, os.MkdirAll("testdata", 0o755))
				require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
			}
			want, err := os.ReadFile(file)
			require.NoError(t, err)
			require.Equal(t, string(want), got)
		})
	}
}

func TestAddNodeArguments(t *testing.T) {
	for args, want := range map[string]string{
		"":                     "add {Name:n4 Zone: Port:0 Address:}",
		"n9 --zone b":          "add {Name:n9 Zone:b Port:0 Address:}",
		"n4 5003":              "add {Name:n4 Zone: Port:5003 Address:}",
		"n4 10.0.0.4:7000":     "add {Name:n4 Zone: Port:0 Address:10.0.0.4:7000}",
		"n4 [::1]:7000":        "add {Name:n4 Zone: Port:0 Address:[::1]:7000}",
		"n4 5003 --no-wait":    "add {Name:n4 Zone: Port:5003 Address:}",
		"n4 fifty":             "",
		"n4 -o json --no-wait": "",
	} {
		fake := &targettest.Target{Observation: targettest.Observe(3, 16, 3)}
		cmd := newCommand(&session.Session{Target: fake})
		cmd.SetOut(new(bytes.Buffer))
		cmd.SetArgs(append([]string{"addnode"}, strings.Fields(args)...))
		err := cmd.ExecuteContext(t.Context())
		if want == "" {
			require.Equal(t, exitUsage, exitCode(err), args)
			require.Empty(t, fake.Requests)
			continue
		}
		require.NoError(t, err, args)
		require.Equal(t, []string{want}, fake.Requests, args)
	}
}

func TestRejectedChangeFailsWithoutWaiting(t *testing.T) {
	fake := &targettest.Target{Observation: targettest.Observe(3, 16, 3), Err: target.ErrRefused}
	for _, args := range [][]string{{"removenode", "n1"}, {"setreplica", "9"}, {"addnode", "n4"}, {"rebalance"}} {
		var out bytes.Buffer
		cmd := newCommand(&session.Session{Target: fake})
		cmd.SetOut(&out)
		cmd.SetArgs(args)
		require.Equal(t, exitFailed, exitCode(cmd.ExecuteContext(t.Context())), args)
		require.Empty(t, out.String())
	}
}

func TestLocalAndKubernetesFlagsExcludeEachOther(t *testing.T) {
	_, err := runKvctl(t, "status", "--dir", "x", "--cluster", "demo")
	require.Equal(t, exitUsage, exitCode(err))
	_, err = runKvctl(t, "status", "--kubeconfig", "/no/such/file", "-n", "shop")
	require.Equal(t, exitUnreachable, exitCode(err))
}

func TestBenchUnreachableServer(t *testing.T) {
	_, err := runKvctl(t, "bench", "127.0.0.1:1", "--quiet")
	require.Equal(t, exitUnreachable, exitCode(err), "%v", err)
	require.ErrorContains(t, err, "127.0.0.1:1")
}

func TestBackupCommandsReportADamagedLog(t *testing.T) {
	for command, code := range map[string]int{"verify": exitFailed, "ls": 0} {
		backups := targettest.NewBackups()
		backups.Status.Backups[1].LogDamage = "the archived log has a gap"
		var out bytes.Buffer
		cmd := newCommand(&session.Session{Target: &targettest.Target{Observation: clusterWithBackups(), BackupAdmin: backups}})
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		cmd.SetArgs([]string{"backup", command})
		err := cmd.ExecuteContext(t.Context())
		require.Equal(t, code, exitCode(err))
		require.Contains(t, fmt.Sprint(&out, err), "the archived log has a gap")
	}
}
