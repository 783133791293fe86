package scripts_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// writeTransactions returns a batch with a tentative transaction, and the decision of a plan that has a common time.
func writeTransactions(t *testing.T) []byte {
	payload := batch.AppendHeader(nil, 1, 1, 1000)
	batch.SetFormat(payload, formats.TentativeTransactions)

	script := toArgs("eval", "return redis.call(ARGV[1] .. 'by', 'n', 7)", "0", "incr")
	spec, args := scripts.Command(catalog.Commands.Lookup(script[0]), script,
		&scripts.Caller{Format: formats.TentativeTransactions, Database: 1, Databases: ring.Spread, InTransaction: true})
	var tentative command.Transaction
	tentative.Add(spec, args, 2)
	spec, args = tentative.Command(nil)
	require.Contains(t, spec.Name, ".try")
	payload = batch.AppendCommand(payload, args)

	commands := twophase.AppendCommand(nil, [][]byte{[]byte("ringkv.clock"), binary.AppendUvarint(nil, 5000)})
	commands = twophase.AppendCommand(commands, toArgs("set", "k", "v", "px", "100"))
	commands = twophase.AppendCommand(commands, toArgs("pexpiretime", "k"))
	decide := [][]byte{[]byte("ringkv.decide"), []byte("12345678"), nil, command.EncodeProgram(nil, commands), []byte("k")}
	return batch.AppendCommand(payload, decide)
}

// applyBatch returns the replies to the commands of a batch.
func applyBatch(t *testing.T, content []byte) (replies []string) {
	b, err := batch.Decode(content)
	require.NoError(t, err)
	r := replica{t, catalogtest.NewContext()}
	r.c.Table = catalog.Commands
	r.c.Begin(&b)
	for args, ok := b.Next(nil); ok; args, ok = b.Next(nil) {
		replies = append(replies, r.apply(args))
	}
	return replies
}

func TestApplyTransactionsOfAllGenerations(t *testing.T) {
	golden.Read(t, "transactions", writeTransactions, func(t *testing.T, content []byte) {
		require.Equal(t, []string{"*1 :7", "*3 +OK +OK :5100"}, applyBatch(t, content))
	})
}

// appendTimeScripts appends two calls of a script that returns TIME.
func appendTimeScripts(payload []byte, format int) []byte {
	batch.SetFormat(payload, format)
	script := toArgs("eval", "return table.concat(redis.call('time'), '.')", "0")
	_, args := scripts.Command(catalog.Commands.Lookup(script[0]), script, &scripts.Caller{Format: format, Databases: ring.Spread})
	return batch.AppendCommand(batch.AppendCommand(payload, args), args)
}

func TestScriptTimeOfAllGenerations(t *testing.T) {
	write := func(*testing.T) []byte {
		payload := batch.AppendScriptTime(batch.AppendHeader(nil, 1, 1, 1234), 1234, 1_234_999)
		return appendTimeScripts(payload, formats.ScriptMicroseconds)
	}
	golden.Read(t, "time", write, func(t *testing.T, content []byte) {
		require.Equal(t, []string{"$8 1.234999", "$8 1.235000"}, applyBatch(t, content))
	})
}

func TestScriptsOfOlderBatchesSeeMilliseconds(t *testing.T) {
	for _, format := range []int{formats.Scripts, formats.StandardLua, formats.ScriptMicroseconds} {
		payload := appendTimeScripts(batch.AppendHeader(nil, 1, 1, 1234), format)
		require.Equal(t, []string{"$8 1.234000", "$8 1.234000"}, applyBatch(t, payload), "format %d", format)
	}
}
