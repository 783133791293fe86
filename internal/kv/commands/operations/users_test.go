package operations

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestSetUsersComparesRevisions(t *testing.T) {
	c := newContext()
	set := func(before, revision uint64, list string) string {
		var r command.Reply
		_, args := SetUsers(before, revision, []byte(list))
		require.NoError(t, table.Apply(c, args, &r))
		return string(r.Buf)
	}
	get := func(revision uint64) string {
		spec, args := GetUsers(revision)
		call := command.NewCall(spec, args, 2)
		call.Run(c)
		return string(call.Out.Buf)
	}
	require.Equal(t, "$-1\r\n", get(0))
	require.Equal(t, ":0\r\n", set(1, 2, "unknown base revision"))
	require.Equal(t, ":1\r\n", set(0, 1, "first"))
	require.Equal(t, ":1\r\n", set(0, 1, "first"), "a retry succeeds")
	require.Equal(t, ":0\r\n", set(0, 1, "another first"))
	require.Equal(t, ":1\r\n", set(1, 3, "third, after others were lost"))
	require.Equal(t, ":0\r\n", set(0, 1, "first"))
	require.Equal(t, "-ERR syntax error\r\n", set(3, 3, "none"))
	c.Store.Clear()
	require.Equal(t, "$29\r\nthird, after others were lost\r\n", get(3))
	require.Equal(t, "-NOTINFORCE\r\n", get(1), "the leader has confirmed only an earlier revision")
}
