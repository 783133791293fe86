package scripts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// corrections lists commands whose results format 8 has changed, with their replies in formats 7 and 8.
var corrections = []struct {
	args        []string
	before, now string
}{
	{[]string{"json.set", "n", "$", "9223372036854775807"}, "+OK", "+OK"},
	{[]string{"json.numincrby", "n", "$", "1"}, "[9.223372036854776e18]", "-ERR numeric overflow"},
	{[]string{"json.set", "d", "$", `[{"s":"x"},{"s":"y"},{}]`}, "+OK", "+OK"},
	{[]string{"json.del", "d", `$[?(@.s!="x")]`}, ":1", ":2"},
	{[]string{"eval", `redis.call('json.set', 'd', '$', '[{}]') return redis.call('json.del', 'd', '$[?(@.s!=1)]')`, "0"}, ":0", ":1"},
	{[]string{"eval", "return redis.call('object', 'idletime', 'n')", "0"}, ":0", "-ERR idle time not tracked"},
	{[]string{"eval", "return redis.call('restore', 'r', 0, ARGV[1])", "0", cborDocument}, "-ERR Bad data format", "+OK"},
	{[]string{"eval", "redis.call('publish', 'c', 'm') return 7", "0"}, ":7", ":7"},
	{[]string{"eval", "local function p() return redis.call('publish', 'c', 'm') end p() return 7", "0"}, ":7", ":7"},
	{[]string{"eval", "return redis.call('publish', 'c', 'm')", "0"}, ":0", command.ErrNeedsServer},
	{[]string{"eval", "pcall(redis.call, 'publish', 'c', 'm') return 7", "0"}, ":7", command.ErrNeedsServer},
}

// cborDocument is what DUMP returns for {"a":1} in Redis 8.8.
var cborDocument = string(rdb.End([]byte("\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04\x05\x04\xa1\x61\x61\x01\x00"), 0))

func correctionsIn(format int) []byte {
	payload := batch.AppendHeader(nil, 1, 1, 1000)
	batch.SetFormat(payload, format)
	for _, c := range corrections {
		args := toArgs(c.args...)
		if spec := catalog.Commands.Lookup(args[0]); scripts.IsScriptCall(spec) {
			_, args = scripts.Command(spec, args, &scripts.Caller{Format: format, Databases: ring.Spread, AsWrite: true})
		}
		payload = batch.AppendCommand(payload, args)
	}
	return payload
}

func TestCorrectionsOfAllGenerations(t *testing.T) {
	write := func(*testing.T) []byte { return correctionsIn(formats.ScriptReplies) }
	golden.Read(t, "corrections", write, func(t *testing.T, content []byte) {
		replies := applyBatch(t, content)
		for i, c := range corrections {
			require.Contains(t, replies[i], c.now, c.args)
		}
	})
}

func TestEntriesBeforeTheCorrectionsReplayAsTheyRan(t *testing.T) {
	replies := applyBatch(t, correctionsIn(formats.Documents))
	for i, c := range corrections {
		require.Contains(t, replies[i], c.before, c.args)
	}
}
