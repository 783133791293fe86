package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
	"github.com/ringkv/ringkv/internal/respclient"
)

// runAsDefault runs kvctl against a server that accepts every command, and returns the standard error.
func runAsDefault(t *testing.T, server *authServer, line string) string {
	o := targettest.Observe(1, 1, 1)
	o.Nodes[0].Addresses[target.RESP] = server.start(t)
	var out, errOut bytes.Buffer
	cmd := newCommand(&session.Session{Target: &targettest.Target{Observation: o, StoredLogin: respclient.Login{Password: "default!"}}})
	cmd.SetOut(&out)
	cmd.SetErr(&errOut)
	cmd.SetArgs(strings.Fields(line))
	require.NoError(t, cmd.ExecuteContext(t.Context()), line)
	return errOut.String()
}

func TestDisruptiveRulesPrintWarning(t *testing.T) {
	server := new(authServer)
	require.Contains(t, runAsDefault(t, server, "user set joe ~cart:* +@read +@connection"),
		"joe can run CLIENT KILL, CLIENT PAUSE, CLIENT LIST,")
	require.Contains(t, runAsDefault(t, server, "user set joe +@all"), "ACL SETUSER")
	for _, rules := range []string{
		"+@connection -@admin", "+@all -@dangerous --color never", "+@admin", "+client|kill", "-- +@read -get", "-@all +@read -@slow +get",
	} {
		require.Empty(t, runAsDefault(t, server, "user set joe "+rules), rules)
	}
	require.Contains(t, server.commands, []string{"ACL", "SETUSER", "joe", "+@all", "-@dangerous"})
	require.Contains(t, server.commands, []string{"ACL", "SETUSER", "joe", "-@all", "+@read", "-@slow", "+get"})
}

func TestUnusedUserFlagPrintsNote(t *testing.T) {
	require.Contains(t, runAsDefault(t, new(authServer), "--user joe show"), "the ACL rules of user joe do not apply to show")
	require.Empty(t, runAsDefault(t, new(authServer), "show"))
	require.Empty(t, runAsDefault(t, new(authServer), "--user default redis PING"))
}

func TestRepliesCannotSendEscapeSequencesToTheTerminal(t *testing.T) {
	text := []byte("x\x1b[2J\u009b\u202e")
	for _, reply := range []respclient.Reply{
		{Kind: respclient.Failure, Text: text}, {Kind: '+', Text: text}, {Kind: respclient.Bulk, Text: text},
		{Kind: respclient.Array, Elements: []respclient.Reply{{Kind: respclient.Failure, Text: text}}},
	} {
		for _, command := range []string{"EVAL", "INFO"} {
			var out bytes.Buffer
			session.PrintReply(&out, []string{command}, &reply)
			require.Contains(t, out.String(), `x\x1b[2J\u009b\u202e`)
		}
	}
}
