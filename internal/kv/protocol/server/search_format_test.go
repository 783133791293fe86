package server_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestSearchWaitsUntilEveryNodeHasIt(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{EditMap: func(m *cluster.Map) { m.BatchFormat = formats.Documents - 1 }})[0]
	c := dial(t, n)
	for line := range strings.SplitSeq("FT.CREATE i SCHEMA f TAG,FT.ALTER i SCHEMA ADD g TAG,FT.DROPINDEX i,FT.ALIASADD a i,"+
		"FT.ALIASUPDATE a i,FT.ALIASDEL a,FT.SEARCH i *,FT.AGGREGATE i *,FT.CURSOR READ i 1,FT.CURSOR DEL i 1,FT.INFO i,FT.TAGVALS i f,"+
		"FT._LIST,FT.CONFIG GET *,JSON.SET d $ 1", ",") {
		require.Regexp(t, "is unavailable until every node runs a version that supports it.*finalize", c.do(strings.Fields(line)...), line)
	}
	for _, line := range []string{"MODULE LIST", "INFO modules", "HELLO 2", "COMMAND LIST", "ACL CAT"} {
		require.NotRegexp(t, `\bsearch\b|\bft\.`, c.do(strings.Fields(line)...), line)
	}
	nodetest.UpdateMap(t, func(m *cluster.Map) { m.BatchFormat = formats.Documents }, n)
	fixture.WaitFor(t, "the new format", func() bool { return c.do("FT.CREATE", "i", "SCHEMA", "f", "TAG") == "OK" })
	require.Regexp(t, `\bsearch\b`, c.do("MODULE", "LIST"))
}
