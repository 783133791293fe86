package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/cli/keycmd"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/respclient"
)

func TestShellKeepsSelectedDatabase(t *testing.T) {
	s := new(session.Session)
	s.TrackReply([]string{"select", "3"}, new(respclient.Reply))
	require.Equal(t, 3, s.DatabaseOf(keycmd.Commands(s)[4]))
	get := keycmd.Commands(s)[1]
	require.Equal(t, 3, s.DatabaseOf(get))
	require.NoError(t, get.Flags().Set("db", "0"))
	require.Equal(t, 0, s.DatabaseOf(get))
	require.ErrorContains(t, get.Flags().Set("db", "16"), "from 0 to 15")
	s.TrackReply([]string{"RESET"}, new(respclient.Reply))
	require.Equal(t, 0, s.Database)
}

func TestParseInvocation(t *testing.T) {
	for program, want := range map[string]struct {
		plugin    bool
		arguments []string
	}{
		"/usr/bin/kvctl":      {false, []string{"get", ""}},
		"kubectl-kv":          {true, []string{"get", ""}},
		"kubectl_complete-kv": {true, []string{"__complete", "get", ""}},
	} {
		plugin, arguments := parseInvocation([]string{program, "get", ""})
		require.Equal(t, want.plugin, plugin, program)
		require.Equal(t, want.arguments, arguments, program)
	}
}

func TestValueCannotBeReadFromTheInputOfTheShell(t *testing.T) {
	_, err := session.ReadAll(unavailableStdin{})
	require.ErrorContains(t, err, "the shell is reading commands")
}
