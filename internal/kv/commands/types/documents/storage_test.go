package documents_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/valuetest"
)

var key = []byte("k")

// setInventory returns the command that stores an inventory. Its padding keeps it large enough for tiering, even without items.
func setInventory(n int) string {
	return `JSON.SET k $ {"padding":"` + strings.Repeat("x", 128) + `",` + inventory(n)[1:]
}

// randomCommand returns a command for the key that holds an inventory. Its size moves between small and large.
func randomCommand(random *rand.Rand) string {
	i, j := random.IntN(300), random.IntN(600)
	commands := []string{
		setInventory(j),
		fmt.Sprintf("JSON.SET k $.items[%d].name %s", i, inventory(i/10)),
		fmt.Sprintf("JSON.GET k $.items[%d:%d] $.last", i, j),
		fmt.Sprintf("JSON.DEL k $.items[%d:%d]", i, j),
		fmt.Sprintf("JSON.NUMINCRBY k $.items[?(@.id>%d)].count 1000", j),
		fmt.Sprintf(`JSON.MERGE k $.items[%d,%d] {"tags":null,"note":"%s"}`, i, j, strings.Repeat("x", 10*j)),
		fmt.Sprintf("JSON.ARRINSERT k $.items %d %s", i/10, inventory(j/2)),
		fmt.Sprintf("JSON.ARRPOP k $.items %d", i),
		fmt.Sprintf("JSON.ARRTRIM k $.items %d %d", i/10, j),
		fmt.Sprintf("JSON.MSET k $.items[%d].sold true k $.last %d", i, j),
		"JSON.GET k",
	}
	return commands[random.IntN(len(commands))]
}

func TestReplicasAgreeHoweverTheyKeepADocument(t *testing.T) {
	valuetest.RequireReplicasAgree(t, setInventory(400), randomCommand)
}

func TestOnlySnapshotsWithDocumentsNeedANewerVersion(t *testing.T) {
	c := catalogtest.NewContext()
	addedKinds := func() []byte {
		return []byte{valuetest.SnapshotOf(t, c.Store)[10], c.Store.Export([][]byte{key})[10]}
	}
	run(c, "JSON.SET k $ 1", 2)
	require.Equal(t, []byte{1, 1}, addedKinds())
	run(c, "SET k v", 2)
	require.Equal(t, []byte{0, 0}, addedKinds())
}

func TestDocumentsTakeLittleMoreMemoryThanTheirText(t *testing.T) {
	for _, test := range []struct{ keys, items int }{{16_000, 13}, {16, 13_000}} {
		c, text := catalogtest.NewContext(), inventory(test.items)
		for i := range test.keys {
			run(c, fmt.Sprint("JSON.SET key:", i, " $ ", text), 2)
		}
		require.Less(t, float64(c.Store.MemoryBytes())/float64(test.keys*len(text)), 1.15, "%d bytes each", len(text))
	}
}

// modulePayload is the DUMP payload of {"a":[1,"é"]} in the encoding of ReJSON-RL, without the version and the checksum.
const modulePayload = "\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x0e" + `{"a":[1,"é"]}` + "\x00"

func TestPayloads(t *testing.T) {
	c, descriptor := catalogtest.NewContext(), valuetype.Of(store.Document)
	require.True(t, descriptor.Restore(c, key, []byte(modulePayload), c.Now+5000))
	require.Equal(t, []string{`{"a":[1,"é"]}`, ":5"}, []string{run(c, "JSON.GET k", 2), run(c, "TTL k", 2)})
	require.Equal(t, modulePayload, string(descriptor.AppendRDB(nil, c, key, c.Item(key), command.MaxReplyBytes)))

	for _, damaged := range []string{
		modulePayload[:20], strings.Replace(modulePayload, "[1,", "[1;", 1), strings.Replace(modulePayload, "\x2c\x03", "\x2c\x02", 1),
	} {
		require.False(t, descriptor.Restore(c, key, []byte(damaged), 0))
	}

	restore := callOf([][]byte{[]byte("RESTORE"), []byte("copy"), []byte("0"), rdb.End([]byte(modulePayload), 0)}, 2)
	require.Equal(t, formats.Documents, restore.Spec.NeededFormat(restore.Args))
	restore.Run(c)
	require.Equal(t, []string{"+ReJSON-RL", run(c, "DUMP k", 2)}, []string{run(c, "TYPE copy", 2), run(c, "DUMP copy", 2)})

	large := inventory(2000)
	run(c, "JSON.SET k $ "+large, 2)
	payload := descriptor.AppendRDB(nil, c, key, c.Item(key), command.MaxReplyBytes)
	require.True(t, descriptor.Restore(c, key, payload, 0))
	require.Equal(t, []string{large, ":-1"}, []string{run(c, "JSON.GET k", 2), run(c, "TTL k", 2)})

	var file bytes.Buffer
	w := rdb.NewWriter(&file)
	require.NoError(t, store.EachRecord(bytes.NewReader(valuetest.SnapshotOf(t, c.Store)), w.Add))
	require.NoError(t, w.Close())
	require.True(t, bytes.Contains(file.Bytes(), append([]byte("\x07\x01k"), payload[1:]...)), "a file has the key before the same value")
}
