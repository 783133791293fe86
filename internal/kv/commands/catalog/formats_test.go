package catalog_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

const invalidID = "-ERR Invalid stream ID specified as stream command argument"

// rejectedBeforeFormat6 maps calls with newer options to the replies of the last version with format 5.
var rejectedBeforeFormat6 = map[string]string{
	"SET a 2 IFNE 0":                           "-ERR syntax error",
	"SET a 2 IFEQ 1 XX":                        "-ERR syntax error",
	"SET a 2 IFEQ 0 IFEQ 1":                    "-ERR syntax error",
	"BITOP ONE b a":                            "-ERR syntax error",
	"ZUNIONSTORE u 1 z AGGREGATE COUNT":        "-ERR syntax error",
	"HSETEX h FIELDS 1 f v NX":                 "-ERR unknown argument: NX",
	"XADD s MAXLEN ~ 5 LIMIT 1 ACKED * f v":    invalidID,
	"XADD s NOMKSTREAM IDMP p 1 * f v":         invalidID,
	"XTRIM s MINID 9 DELREF":                   "-ERR syntax error",
	"XREADGROUP GROUP g c CLAIM 0 STREAMS s >": "-ERR syntax error",
}

func contextOfFormat(t *testing.T, format int) *command.Context {
	c := catalogtest.NewContext()
	for _, line := range []string{"SET a 1", "ZADD z 1 m", "XADD s 1 f v", "XGROUP CREATE s g 0"} {
		require.NoError(t, catalog.Commands.Apply(c, catalogtest.Args(line), new(command.Reply)))
	}
	payload := batch.AppendHeader(nil, 1, 1, c.Now)
	batch.SetFormat(payload, format)
	b, err := batch.Decode(payload)
	require.NoError(t, err)
	c.Begin(&b)
	return c
}

// The log of an earlier version has the calls that it rejected, and replaying them must not execute them.
func TestNewOptionsFailInOldBatches(t *testing.T) {
	for line, want := range rejectedBeforeFormat6 {
		args := catalogtest.Args(line)
		require.Equal(t, formats.Redis8, catalog.Commands.Executable(args).NeededFormat(args), line)
		for format := formats.Redis8 - 1; format <= formats.Redis8; format++ {
			c, r := contextOfFormat(t, format), command.Reply{}
			revision := c.Store.Revision()
			require.NoError(t, catalog.Commands.Apply(c, args, &r))
			require.Equal(t, format < formats.Redis8, string(r.Buf) == want+"\r\n", "%s: %s", line, r.Buf)
			require.Equal(t, format < formats.Redis8, c.Store.Revision() == revision, line)
		}
	}
}

func TestScriptsHaveTheCommandsOfTheirFormat(t *testing.T) {
	calls := map[string]string{"INCREX n": "-ERR Unknown Redis command called from script"}
	maps.Copy(calls, rejectedBeforeFormat6)
	for line, want := range calls {
		for format := formats.Redis8 - 1; format <= formats.Redis8; format++ {
			args := append([][]byte{[]byte("eval"), []byte("return redis.pcall(unpack(ARGV))"), []byte("0")}, catalogtest.Args(line)...)
			spec, run := scripts.Command(catalog.Commands.Lookup(args[0]), args, &scripts.Caller{Format: format})
			require.Equal(t, format, spec.NeededFormat(run))
			r := command.Reply{}
			require.NoError(t, catalog.Commands.Apply(contextOfFormat(t, formats.Latest), run, &r))
			require.Equal(t, format < formats.Redis8, r.IsError(), "%s: %s", line, r.Buf)
			require.Equal(t, format < formats.Redis8, string(r.Buf) == want+"\r\n", "%s: %s", line, r.Buf)
		}
	}
}

func TestUnavailableNamesTheOption(t *testing.T) {
	for line, want := range map[string]string{
		"SET IFNE b ifne c GET":                    "option IFNE of 'set'",
		"SET a b IFEQ c NX":                        "option NX of 'set'",
		"BITOP DIFF1 b a c":                        "option DIFF1 of 'bitop'",
		"ZUNION 1 z AGGREGATE COUNT WITHSCORES":    "option COUNT of 'zunion'",
		"XADD s NOMKSTREAM IDMP p 1 * f v":         "option IDMP of 'xadd'",
		"XREADGROUP GROUP g c CLAIM 0 STREAMS s >": "option CLAIM of 'xreadgroup'",
		"DELEX a IFEQ b":                           "'delex'",
	} {
		args := catalogtest.Args(line)
		spec := catalog.Commands.Executable(args)
		require.Equal(t, want, spec.Unavailable(args, formats.Redis8-1))
		var multi command.Transaction
		multi.Add(spec, args, 2)
		spec, args = multi.Command(nil)
		require.Equal(t, want, spec.Unavailable(args, formats.Redis8-1), "in a transaction")
	}
}

func TestDataIsNotMistakenForNewOptions(t *testing.T) {
	for _, line := range []string{
		"SET IFNE IFNE IFEQ IFNE", "SET NX NX IFEQ NX",
		"XADD ACKED * ACKED IDMP", "HSETEX NX FIELDS 1 NX XX", "XREADGROUP GROUP CLAIM CLAIM STREAMS CLAIM >",
	} {
		args := catalogtest.Args(line)
		require.Less(t, catalog.Commands.Executable(args).NeededFormat(args), formats.Redis8, line)
	}
}

func TestOnlyNodesRaiseTheLoggedFormat(t *testing.T) {
	const allowed = formats.Redis8 - 1
	check := func(want int, line string) {
		args := catalogtest.Args(line)
		spec := catalog.Commands.Executable(args)
		require.Equal(t, want, spec.LoggedFormat(args, allowed), line)
		var multi command.Transaction
		multi.Add(spec, args, 2)
		spec, args = multi.Command(nil)
		require.Equal(t, want, spec.LoggedFormat(args, allowed), "%s in a transaction", line)
	}
	for line := range rejectedBeforeFormat6 {
		check(allowed, line)
	}
	// The sender of these has a newer cluster map than the leader.
	for _, line := range []string{"DELEX a", "ringkv.run eval/6 - - - return 0", "ringkv.look.stream s g 5"} {
		check(formats.Redis8, line)
	}
}
