package standby_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/respclient"
)

func TestStandbyAnswersSearchesOnlyAsStaleReads(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 2)
	connect := func(s *site) func(line string) string {
		conn, err := respclient.Dial(t.Context(), s.nodes[0].Options.RESPAddress)
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
		return func(line string) string {
			reply, err := conn.Do(t.Context(), strings.Fields(line)...)
			switch {
			case err != nil:
				return err.Error()
			case reply.Kind == respclient.Array:
				return string(reply.Elements[0].Text)
			}
			return string(reply.Text)
		}
	}
	primary, standby := connect(east), connect(west)
	require.Equal(t, "OK", primary("FT.CREATE i SCHEMA n NUMERIC"))
	for i := range 8 {
		east.do("HSET", "doc:"+strconv.Itoa(i), "n", "1")
	}
	west.act(cluster.ActionWait, 0)
	require.Equal(t, command.ErrStandbyRead, standby("FT.SEARCH i *"))
	require.Equal(t, "OK", standby("READONLY"))
	require.Equal(t, "8", standby("FT.SEARCH i *"))
	withoutStaleReads := connect(west)
	for _, line := range []string{
		"FT.CREATE other SCHEMA n NUMERIC", "FT.ALTER i SCHEMA ADD m TAG", "FT.DROPINDEX i", "FT.DROPINDEX i DD",
		"FT.ALIASADD a i", "FT.ALIASUPDATE a i", "FT.ALIASDEL a",
	} {
		require.Equal(t, command.ErrStandbyWrite, standby(line), line)
		require.Equal(t, command.ErrStandbyWrite, withoutStaleReads(line), line)
	}

	east.do("DEL", "doc:1")
	west.act(cluster.ActionWait, 0)
	require.Equal(t, "7", standby("FT.SEARCH i *"))
	require.Equal(t, "OK", primary("FT.DROPINDEX i"))
	west.act(cluster.ActionWait, 0)
	require.Equal(t, "i: no such index", standby("FT.SEARCH i *"))
}
