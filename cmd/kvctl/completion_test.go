package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
)

func TestPrefixesEndAtSeparators(t *testing.T) {
	keys := []string{"cart:1:items", "cart:1:sum", "cart:2:items", "cart:x", "plain"}
	require.Equal(t, []string{"cart:"}, prefixesOf(keys, ""))
	require.Equal(t, []string{"cart:1:", "cart:2:"}, prefixesOf(keys[:4], "cart:"))
	require.Empty(t, prefixesOf([]string{"plain"}, "pl"))
}

func TestShellKeepsSelectedDatabase(t *testing.T) {
	s := new(session)
	s.trackReply([]string{"select", "3"}, new(respclient.Reply))
	require.Equal(t, 3, s.databaseOf(newDumpCommand(s)))
	get := newDataCommands(s)[1]
	require.Equal(t, 3, s.databaseOf(get))
	require.NoError(t, get.Flags().Set("db", "0"))
	require.Equal(t, 0, s.databaseOf(get))
	require.ErrorContains(t, get.Flags().Set("db", "16"), "from 0 to 15")
	s.trackReply([]string{"RESET"}, new(respclient.Reply))
	require.Equal(t, 0, s.database)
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
