package width

import (
	"bufio"
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
)

// exempt has the commands that need no case; see catalogtest.AssertAllCovered.
var exempt = map[string]string{
	"it ends the connection, or changes it for good": "quit monitor readonly readwrite asking",
	"operators send it, and rarely": `acl| client| cluster| command| config| function| latency| memory| module| object| pubsub| script|
		sentinel| slowlog| waitaof xcfgset xidmprecord ft.create ft.alter ft.dropindex ft.aliasadd ft.aliasdel ft.aliasupdate ft.aliaslist
		ft.config| ft.cursor|`,
	"it is refused, or has no work of its own": `save bgsave bgrewriteaof shutdown replicaof slaveof failover sync psync replconf migrate`,
	"it is for tests":                          "debug| pfdebug pfselftest",
}

// smallest returns an input of the suite's first size, with few keys.
func smallest(s *Suite) *Input {
	size := s.Sizes[0]
	size.Keys = min(size.Keys, 2*Clients)
	return s.Draw(size, 1)
}

// commandsOf returns one repetition of a case.
func commandsOf(t *testing.T, in *Input, c Case) (commands [][]string) {
	encoded, count := in.NewGenerator(1).Append(nil, c.Parse())
	reader := bufio.NewReader(bytes.NewReader(encoded))
	for range count {
		var command respclient.Reply
		require.NoError(t, command.Read(reader))
		var words []string
		for _, word := range command.Elements {
			words = append(words, string(word.Text))
		}
		commands = append(commands, words)
	}
	require.Zero(t, reader.Buffered())
	return commands
}

func TestNotationsExpand(t *testing.T) {
	in := new(Suite).Draw(Size{Min: 2, Max: 2, Keys: Clients}, 1)
	require.Equal(t, [][]string{{"A", "k:1", "0", "m1000000", "1", "m1000001"}, {"B", "d:1 2", "<x>", "return 1", "3"}},
		commandsOf(t, in, "A <k> [ <i> <m> ] ; B <d>·<n> <x> <lua:one> <u>"))
	pair := commandsOf(t, new(Suite).Draw(Size{Min: 50, Max: 99}, 1), "A ( <k> <m> ) ; A ( <k> <m> )")
	require.Len(t, pair[0], 21)
	require.Equal(t, pair[0], pair[1], "a case can put back what it has removed")
}

func TestEveryCommandHasACaseOrAReason(t *testing.T) {
	var all [][]string
	for _, s := range Suites() {
		for _, c := range s.Cases {
			all = append(all, commandsOf(t, smallest(s), c)...)
		}
	}
	catalogtest.AssertAllCovered(t, all, exempt)
}

func TestEveryCaseCanBeRepeated(t *testing.T) {
	address := nodetest.Start(t, nodetest.Options{})[0].Options.RESPAddress
	for _, s := range Suites() {
		session, err := smallest(s).Open(t.Context(), address)
		require.NoError(t, err)
		require.NoError(t, session.Run(AddUser))
		for _, c := range s.Cases {
			require.NoError(t, session.Run(Clean))
			assert.NoError(t, session.Clients[0].Run(c.Parse(), 3), "%s: %s", s.Name, c)
		}
		session.Close()
	}
}
