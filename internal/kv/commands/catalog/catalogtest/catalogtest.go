// Package catalogtest runs commands in tests, on one store or on several partitions. It imports all data type packages,
// so their tests must use it from an external test package such as lists_test.
package catalogtest

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Now is the time at which commands run.
const Now = 1_700_000_000_000

// NewContext returns a command context with an empty store.
func NewContext() *command.Context {
	return &command.Context{Store: store.New(1), Now: Now, Partitions: 1}
}

// Script runs commands against one store. lines alternates commands and their expected replies, in the format that Run
// returns.
func Script(t testing.TB, lines ...string) {
	t.Helper()
	c := NewContext()
	for i := 0; i < len(lines); i += 2 {
		require.Equal(t, lines[i+1], Run(t, c, strings.Fields(lines[i])...), "line %d: %s", i/2, lines[i])
	}
}

// Run runs one command and returns its reply with line breaks replaced by spaces and the last one trimmed. In words, ""
// stands for the empty string, and \n, \r and \0 for those bytes.
func Run(t testing.TB, c *command.Context, words ...string) string {
	t.Helper()
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(strings.NewReplacer(`""`, "", `\n`, "\n", `\r`, "\r", `\0`, "\x00").Replace(w))
	}
	call := command.NewCall(nil, args, 2)
	if call.Spec = catalog.Commands.Resolve(args, &call.Out); call.Spec != nil {
		call.Run(c)
	}
	return strings.TrimRight(strings.ReplaceAll(string(call.Out.Buf), "\r\n", " "), " ")
}

// Args returns the words of a line.
func Args(line string) [][]byte {
	var args [][]byte
	for _, w := range strings.Fields(line) {
		args = append(args, []byte(w))
	}
	return args
}

// Call parses a command line into a call.
func Call(t require.TestingT, line string) *command.Call {
	var r command.Reply
	spec := catalog.Commands.Resolve(Args(line), &r)
	require.NotNil(t, spec, "%s: %s", line, r.Buf)
	return command.NewCall(spec, Args(line), 2)
}
