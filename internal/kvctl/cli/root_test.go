package cli

import (
	"bytes"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func runKvctl(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	s := new(session.Session)
	t.Cleanup(s.Close)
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
	for _, c := range newCommand(new(session.Session)).Commands() {
		visit(c)
	}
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
	s := &session.Session{Target: &targettest.Target{Observation: targettest.Observe(1, 1, 1)}}
	for line, want := range map[string][]string{
		"ST":             {"STRLEN "},
		"pl":             {"plan "},
		"STRLEN ":        {"STRLEN ", "STRLEN key"},
		"CONFIG RES":     {"CONFIG RESETSTAT "},
		"STRLEN apple x": nil,
		"nonsense ":      nil,
	} {
		require.Equal(t, want, completeLine(t.Context(), s, line), line)
	}
	var out strings.Builder
	require.NoError(t, newLineRunner(s, &out, io.Discard).run(t.Context(), []string{"help"}))
	require.Contains(t, out.String(), "doctor", "help is a shell command")
}

func TestCommandCompletion(t *testing.T) {
	out, err := runKvctl(t, "__complete", "add")
	require.NoError(t, err)
	require.Contains(t, out, "addnode\tAdd a node")
}
