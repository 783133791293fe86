package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/load"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func runKvctl(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	s := new(session)
	t.Cleanup(s.close)
	cmd := newCommand(s)
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func TestBadInputGetsAClearError(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "cluster")
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"nonsense"}, `unknown command "nonsense"`},
		{[]string{"load"}, `required flag(s) "addresses" not set`},
		{[]string{"load", "--addresses", "localhost"}, `address "localhost": must be host:port`},
		{[]string{"load", "--addresses", "h:1", "--read-fraction", "2"}, "read fraction 2: must be 0 to 1"},
		{[]string{"load", "--addresses", "h:1", "--keys", "many"}, `--keys "many": must be an integer`},
		{[]string{"load", "--addresses", "h:1", "--duration", "soon"}, `--duration "soon": must be a duration such as 30s`},
		{[]string{"plan", "--color", "green"}, `--color "green": must be one of auto, always, never`},
		{[]string{"put", "k", "v", "--tll", "5"}, "unknown flag --tll: did you mean --ttl?"},
		{[]string{"status", "-x"}, "unknown flag -x; see kvctl status --help"},
		{[]string{"put", "k", "v", "--file", "f"}, "specify either VALUE or --file"},
		{[]string{"put", "k", "--file", "/no/such/file"}, "/no/such/file"},
		{[]string{"local", "--kvnode", "/no/such/kvnode"}, "/no/such/kvnode"},
		{[]string{"local", "--nodes", "0"}, "--nodes 0: must be at least 1"},
		{
			[]string{"local", "--kvnode", "/bin/true", "--nodes", "2", "--replication-factor", "3"},
			"replication factor 3 exceeds the number of nodes (2)",
		},
		{[]string{"local", "--kvnode", "/bin/true", "--partitions", "48"}, "48 partitions: must be a power of two"},
		{[]string{"local", "--kvnode", "/bin/true", "--port", "99999"}, "port 99999"},
		{[]string{"local", "--kvnode", "/bin/true", "extra"}, `unexpected argument "extra"; usage: kvctl local [flags]`},
		{[]string{"addnode", "n4", "5003", "x"}, "wrong number of arguments: 3; usage: kvctl addnode [NAME"},
		{[]string{"addnode", "n4", "many"}, "no cluster is running in " + dir},
		{[]string{"addnode", "n4"}, "no cluster is running in " + dir},
		{[]string{"put", "counter", "-5"}, "unknown flag -5; if it is a value, put -- before it"},
		{[]string{"put", "--", "counter", "-5"}, "no cluster is running in " + dir},
		{[]string{"put", "counter"}, "missing value: specify VALUE, --file FILE, or - for standard input"},
		{[]string{"get"}, "wrong number of arguments: 0; usage: kvctl get KEY [flags]"},
		{[]string{"del"}, "wrong number of arguments: 0"},
		{[]string{"del", "--prefix", ""}, "--prefix must not be empty"},
		{[]string{"del", "k", "--prefix", ""}, "specify either KEY or --prefix"},
		{[]string{"del", "k", "--dry-run"}, "--dry-run requires --prefix"},
		{[]string{"usage", "--depth", "0"}, "--depth 0: must be 1 to 16"},
		{[]string{"watch", "--resume", "x"}, "specify either KEY or --prefix"},
		{[]string{"watch", "k", "--resume", "!"}, `--resume "!": must be a token`},
		{[]string{"watch", "--prefix", "k", "--after-version", "1"}, "--after-version requires KEY"},
		{[]string{"watch", "k"}, "no cluster is running in " + dir},
		{[]string{"restore", "--from", "file:///b", "--to", "c", "--db", "3"}, "--db applies only to a dump FILE"},
		{[]string{"get", "k", "--db", "16"}, `--db "16": must be a database number from 0 to 15`},
		{[]string{"setreplica", "3"}, "no cluster is running in " + dir},
		{[]string{"show"}, "no cluster is running in " + dir},
		{[]string{"status", "-o", "wide"}, "no cluster is running in " + dir},
		{[]string{"show", "-o", "xml"}, `--output "xml": must be one of text, wide, json, yaml`},
	} {
		_, err := runKvctl(t, append([]string{"--dir", dir}, test.args...)...)
		require.ErrorContains(t, err, test.want, "kvctl %v", test.args)
		require.NoDirExists(t, dir, "kvctl %v", test.args)
	}
}

// TestReadValue checks that values are read byte for byte, and that a dash means standard input unless it follows --.
func TestReadValue(t *testing.T) {
	const input = "\xff\x00 in\n"
	file := filepath.Join(t.TempDir(), "photo")
	require.NoError(t, os.WriteFile(file, []byte("\xff\x00 file\n"), 0o600))
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"k", "v"}, "v"},
		{[]string{"k", ""}, ""},
		{[]string{"k", "-"}, input},
		{[]string{"k", "--file", "-"}, input},
		{[]string{"k", "--", "-"}, "-"},
		{[]string{"--", "k", "-"}, "-"},
		{[]string{"--", "k", "-5"}, "-5"},
		{[]string{"k", "-f", file}, "\xff\x00 file\n"},
	} {
		cmd := newPutCommand(new(session))
		cmd.SetContext(t.Context())
		cmd.SetIn(strings.NewReader(input))
		require.NoError(t, cmd.ParseFlags(test.args))
		got, err := readValue(cmd, cmd.Flags().Args(), cmd.Flag("file").Value.String())
		require.NoError(t, err, test.args)
		require.Equal(t, test.want, got, test.args)
	}
	_, err := readAll(io.LimitReader(zeros{}, command.MaxValueBytes+1))
	require.ErrorContains(t, err, "exceeds the maximum size of 64.0 MiB")
	_, err = readAll(unavailableStdin{})
	require.ErrorContains(t, err, "the shell is reading commands")
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

func TestDurationDefaultsToSeconds(t *testing.T) {
	for text, want := range map[string]time.Duration{"30": 30 * time.Second, "0.5": time.Second / 2, "5m": 5 * time.Minute, "0": 0} {
		var d durationValue
		require.NoError(t, d.Set(text))
		require.Equal(t, want, time.Duration(d))
	}
	for _, text := range []string{"", "x", "NaN", "Inf", "1e300", "5 m"} {
		require.Error(t, new(durationValue).Set(text), text)
	}
}

func TestHelpFitsIntoATerminal(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		var help strings.Builder
		cmd.SetOut(&help)
		require.NoError(t, cmd.Help())
		for line := range strings.Lines(help.String()) {
			require.LessOrEqual(t, utf8.RuneCountInString(line), helpColumns+1, "%s: %s", cmd.CommandPath(), line)
		}
		for _, c := range cmd.Commands() {
			visit(c)
		}
	}
	for _, c := range newCommand(new(session)).Commands() {
		visit(c)
	}
}

func TestWideTableIsSplit(t *testing.T) {
	table := &table{alignRight: true}
	table.add("NODE", "READS", "WRITES", "DATA")
	table.add("n1", "1,234", "5", "1.5 MiB")
	for columns, want := range map[int]string{
		0:  "NODE  READS  WRITES     DATA\nn1    1,234       5  1.5 MiB\n",
		28: "NODE  READS  WRITES     DATA\nn1    1,234       5  1.5 MiB\n",
		27: "NODE  READS  WRITES\nn1    1,234       5\n\nNODE     DATA\nn1    1.5 MiB\n",
		5:  "NODE  READS\nn1    1,234\n\nNODE  WRITES\nn1         5\n\nNODE     DATA\nn1    1.5 MiB\n",
	} {
		var b strings.Builder
		require.NoError(t, table.print(&b, columns))
		require.Equal(t, want, b.String(), columns)
	}
}

func TestPrintReady(t *testing.T) {
	s := &localcluster.Status{
		ClusterID: "c1", ReplicationFactor: 1, Nodes: []localcluster.Node{{Name: "n1", Addresses: localcluster.AddressesOf(7000, 0)}},
	}
	var b strings.Builder
	require.NoError(t, printReady(&b, "text", "data", s))
	for _, want := range []string{
		"The cluster in data is ready: 1 node, 1 replica per partition.\n", "n1    127.0.0.1:7000  127.0.0.1:7004",
		"  redis-cli -p 7000 set apple 123\n", " --dir data shell\n", "Web console: http://127.0.0.1:7003\n",
	} {
		require.Contains(t, b.String(), want)
	}
	b.Reset()
	require.NoError(t, printReady(&b, "", "data", s))
	require.True(t, strings.HasPrefix(b.String(),
		`{"ready":true,"dir":"data","clusterID":"c1","nodes":[{"name":"n1","resp":"127.0.0.1:7000",`), b.String())
	require.NotContains(t, b.String(), "password")

	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "secure"), 0o700))
	file := filepath.Join(dir, "secure", "password")
	require.NoError(t, os.WriteFile(file, []byte("sesame\n"), 0o600))
	b.Reset()
	require.NoError(t, printReady(&b, "json", dir, s))
	require.Contains(t, b.String(), `"passwordFile":"`+file+`"`)
	require.NoError(t, printReady(&b, "text", dir, s))
	require.Contains(t, b.String(), "  REDISCLI_AUTH=$(cat "+file+") redis-cli -p 7000 set apple 123\n")
	require.NotContains(t, b.String(), "sesame")
}

func TestPasswordsAreNotKeptInTheHistory(t *testing.T) {
	for line, secret := range map[string]bool{
		"AUTH hunter2": true, "redis --node n1 auth user hunter2": true, "HELLO 2 AUTH u p": true, "config set requirepass p": true,
		"ACL SETUSER u >p": true, "MIGRATE h 1 k 0 1 AUTH2 u p": true, "put apple 123": false, "SET authority 1": false,
	} {
		require.Equal(t, secret, hasPassword(strings.Fields(line)), line)
	}
}

func TestShellCompletesRedisCommands(t *testing.T) {
	s := &session{open: &targettest.Target{Observation: targettest.Observe(1, 1, 1)}}
	for line, want := range map[string][]string{
		"ST":             {"STRLEN "},
		"pl":             {"plan "},
		"STRLEN ":        {"STRLEN ", "STRLEN key"},
		"CONFIG RES":     {"CONFIG RESETSTAT "},
		"STRLEN apple x": nil,
		"nonsense ":      nil,
	} {
		require.Equal(t, want, s.completeLine(t.Context(), line), line)
	}
	var out strings.Builder
	require.NoError(t, s.runLine(t.Context(), []string{"help"}, &out, io.Discard))
	require.Contains(t, out.String(), "doctor", "help is a shell command")
}

func TestCommandCompletion(t *testing.T) {
	out, err := runKvctl(t, "__complete", "add")
	require.NoError(t, err)
	require.Contains(t, out, "addnode\tAdd a node")
}

func TestLoadReportDescribesFailures(t *testing.T) {
	stats := load.Stats{Keys: 10}
	stats.Total.Writes = load.OperationStats{
		Succeeded: 50, Unknown: 2, Pause: load.Pause{Millis: 1234, At: time.Unix(0, 0).UTC(), Failures: "after 1s: h:1: EOF"},
	}
	lost := load.Violation{Fault: load.FaultOlder, Key: "k1", Address: "h:1", Expected: []uint64{4, 5}, Found: "(none)"}
	v := &load.Verification{Acknowledged: 10, Read: 10, Keys: 10, Lost: 1, Samples: []load.Violation{lost}}
	text := describeAccount(load.NewReport(stats, v))
	require.Contains(t, text, "lost          1\n")
	require.Contains(t, text, "longest pause 1.23s, from 00:00:00.000\n  failures: after 1s: h:1: EOF\n")
	require.Contains(t, text, "k1 at h:1: expected write 4 or write 5, found (none) (older)")
	require.Contains(t, text, "VERIFICATION FAILED")

	v.Lost, v.Samples = 0, nil
	require.Contains(t, describeAccount(load.NewReport(stats, v)), "no acknowledged write was lost")
	v.Read, v.LastError = 9, "h:1: CLUSTERDOWN"
	text = describeAccount(load.NewReport(stats, v))
	require.Contains(t, text, "some keys could not be read: h:1: CLUSTERDOWN")
	require.Contains(t, text, "VERIFICATION FAILED")
}
