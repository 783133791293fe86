package indexes_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

var spread = nodetest.Options{Nodes: 2, Partitions: 4, Replicas: 1}

func TestConcurrentChangesOfACatalogAreAtomic(t *testing.T) {
	_, clients := start(t, spread)
	replies := make([][]string, len(clients))
	var creating sync.WaitGroup
	for i, c := range clients {
		creating.Go(func() {
			for n := range 10 {
				replies[i] = append(replies[i], c.do(fmt.Sprintf("FT.CREATE i%d PREFIX 1 doc:%[1]d SCHEMA n NUMERIC", n)))
			}
		})
	}
	creating.Wait()
	for n := range 10 {
		require.ElementsMatch(t, []string{"OK", "-Index already exists"}, []string{replies[0][n], replies[1][n]})
	}
	clients[0].write(10)
	for n := range 10 {
		clients[n%2].expect("OK", fmt.Sprint("FT.ALIASUPDATE current i", n))
		clients[1-n%2].expect(fmt.Sprintf("[1 doc:%d]", n), "FT.SEARCH current * NOCONTENT")
	}
}

func TestFlushDropsDefinitionsOnEveryNode(t *testing.T) {
	nodes, clients := start(t, spread)
	nodetest.Split(t, 0, nodes...)
	for _, f := range []struct {
		lines   []string
		dropped []int
	}{
		{[]string{"SELECT 0", "FLUSHDB"}, []int{0}},
		{[]string{"SELECT 1", "FLUSHDB"}, []int{1}},
		{[]string{"FLUSHALL"}, []int{0, 1}},
		{[]string{"MULTI", "SELECT 1", "FLUSHDB", "SELECT 0", "MSET a 1 b 2", "EXEC"}, []int{1}},
		{[]string{"MULTI", "FLUSHALL", "SET a 1", "EXEC"}, []int{0, 1}},
		{[]string{"SELECT 0", "EVAL return·redis.call('flushdb') 0"}, []int{0}},
		{[]string{"SELECT 1", "EVAL return·redis.call('flushdb') 0"}, []int{1}},
		{[]string{"SELECT 1", "EVAL return·redis.call('flushall') 0"}, []int{0, 1}},
	} {
		for database := range 2 {
			clients[0].do(fmt.Sprint("SELECT ", database), createIndex)
			clients[0].write(8)
			clients[1].expect("[8]", fmt.Sprint("SELECT ", database), countAll)
		}
		require.NotContains(t, clients[0].do(f.lines...), "-", f.lines)
		for database := range 2 {
			want := "[8]"
			if slices.Contains(f.dropped, database) {
				want = noIndex
			}
			for _, c := range slices.Backward(clients) {
				require.Equal(t, want, c.do(fmt.Sprint("SELECT ", database), countAll), "database %d after %q", database, f.lines)
			}
		}
	}
}

func TestFlushInAScriptThatIsRolledBackKeepsTheIndex(t *testing.T) {
	for _, partitions := range []int{1, 4} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			_, clients := start(t, nodetest.Options{Partitions: partitions})
			c := clients[0]
			for database, flush := range []string{"flushall", "flushdb"} {
				c.expect("OK", fmt.Sprint("SELECT ", database), createIndex)
				c.write(8)
				c.expect("[8]", countAll)
				c.expectError("memory", "EVAL redis.call('"+flush+"');local·s=string.rep('x',2^20);while·true·do·s=s..s·end 0")
				c.expect("8", "DBSIZE")
				c.expect("[8]", countAll)
			}
		})
	}
}

func TestDefinitionsStayWithTheirDatabaseWhenKeysMove(t *testing.T) {
	nodes, clients := start(t, spread)
	for database, count := range []int{20, 3, 5} {
		clients[0].do(fmt.Sprint("SELECT ", database))
		clients[0].write(count)
		if database < 2 {
			clients[0].expect(fmt.Sprintf("[%d]", count), createIndex, countAll)
		}
	}
	expect := func(want ...string) {
		t.Helper()
		for _, c := range clients {
			for database := range want {
				c.expect(want[database], fmt.Sprint("SELECT ", database), countAll)
			}
		}
	}
	clients[0].expect("OK", "SWAPDB 1 2")
	expect("[20]", "[5]", noIndex)
	for _, layout := range []ring.Layout{ring.Whole, fixture.Grouped("doc:1"), ring.Spread, ring.Whole} {
		nodes[0].ChangeLayout(layout)
		expect("[20]", "[5]", noIndex)
		clients[1].expect("[1 doc:12 [n 12]]", "SELECT 0", "FT.SEARCH i @n:[12·12]")
	}
	clients[0].expect("OK", "SWAPDB 0 2")
	expect("[3]", "[5]", noIndex)
}

func TestNothingRunsOnceTheLastIndexIsGone(t *testing.T) {
	nodes, clients := start(t, nodetest.Options{Nodes: 2, Partitions: 2})
	clients[0].write(20)
	clients[0].expect("[20]", createIndex, countAll)
	for _, n := range nodes {
		fixture.WaitFor(t, "every replica to build its index", func() bool {
			return n.Node.Replicas()[0].State().Derived.Live.Load() > 0 && n.Node.Replicas()[1].State().Derived.Live.Load() > 0
		})
	}
	clients[1].expect("OK", "FT.DROPINDEX i")
	for _, n := range nodes {
		waitFor(t, "the service to become idle", nodes, n.Node.Indexes().IsIdle)
		clients[0].write(40)
		require.Zero(t, indexBytes(n))
	}
}

func TestPermissionsCoverThePrefixesAndTheDatabase(t *testing.T) {
	nodes, clients := start(t, nodetest.Options{Partitions: 2})
	admin := clients[0]
	admin.write(4)
	admin.expect("OK", createIndex, "FT.CREATE wide PREFIX 2 doc: secret: SCHEMA n NUMERIC", "FT.ALIASADD alias wide")
	login := func(name, rules string) *client {
		const password = "a-password-that-is-long-enough"
		admin.expect("OK", "ACL SETUSER "+name+" on >"+password+" "+rules)
		c := connect(t, nodes[0])
		c.expect("OK", "AUTH "+name+" "+password)
		return c
	}

	owner := login("owner", "~doc:* +@all")
	owner.expect("[4]", countAll)
	owner.expect("[i]", "FT._LIST")
	for _, line := range []string{
		"FT.SEARCH wide *", "FT.SEARCH alias *", "FT.AGGREGATE wide *", "FT.INFO wide", "FT.DROPINDEX wide", "FT.ALIASDEL alias",
		"FT.ALIASUPDATE alias i", "FT.ALTER wide SCHEMA ADD t TAG", "FT.CURSOR READ wide 1", "FT.CREATE all SCHEMA n NUMERIC",
	} {
		owner.expectError("NOPERM", line)
	}
	require.Regexp(t, "reason key .*object wide username owner", admin.do("ACL LOG 20"))

	login("narrow", "~doc:1* +@all").expectError("NOPERM", countAll)
	login("category", "~* +@all -@search").expectError("NOPERM", countAll)
	login("searcher", "~* +@search").expect("[4]", countAll)
	careful := login("careful", "~* +@all -@dangerous")
	careful.expect("[4]", countAll)
	careful.expectError("NOPERM", "FT.DROPINDEX i DD")
	careful.expectError("NOPERM", "FT.TAGVALS i t")
	elsewhere := login("elsewhere", "~* +@all db=1")
	elsewhere.expectError("NOPERM", countAll)
	elsewhere.expect(noIndex, "SELECT 1", countAll)

	reader := login("reader", "%R~doc:* +@all")
	reader.expect("[4]", countAll)
	reader.expectError("NOPERM", "FT.DROPINDEX i DD")
	admin.expect("[4]", countAll)
	owner.expect("OK", "FT.DROPINDEX i DD")
	admin.expect("0", "DBSIZE")
	admin.expect("[wide]", "FT._LIST")
}
