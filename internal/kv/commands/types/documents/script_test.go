package documents_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func callOf(args [][]byte, proto uint8) *command.Call {
	call := command.NewCall(nil, args, proto)
	call.Spec = catalog.Commands.Resolve(args, &call.Out)
	return call
}

// run runs a command, and returns its reply with spaces for line breaks, and without the lengths of strings.
func run(c *command.Context, line string, proto uint8) string {
	call := callOf(catalogtest.Args(line), proto)
	if call.Spec != nil {
		call.Run(c)
	}
	var words []string
	for word := range strings.SplitSeq(strings.TrimSuffix(string(call.Out.Buf), "\r\n"), "\r\n") {
		if len(word) < 2 || word[0] != '$' || word[1] < '0' || word[1] > '9' {
			words = append(words, word)
		}
	}
	return strings.Join(words, " ")
}

// script runs commands in RESP2. lines alternates commands and their replies. A command that fails must change nothing.
func script(t *testing.T, lines ...string) {
	t.Helper()
	scriptIn(t, 2, lines...)
}

func scriptIn(t *testing.T, proto uint8, lines ...string) {
	t.Helper()
	c := catalogtest.NewContext()
	for i := 0; i < len(lines); i += 2 {
		before, reply := c.Store.Hash(), run(c, lines[i], proto)
		if want := lines[i+1]; strings.HasSuffix(want, "...") {
			require.True(t, strings.HasPrefix(reply, strings.TrimSuffix(want, "...")), "%.200s: %s", lines[i], reply)
		} else {
			require.Equal(t, want, reply, "%.200s", lines[i])
		}
		if strings.HasPrefix(reply, "-ERR") || strings.HasPrefix(reply, "-WRONGTYPE") {
			require.Equal(t, before, c.Store.Hash(), "%.200s", lines[i])
		}
	}
}

// inventory returns a document with n items of about 80 bytes.
func inventory(n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprintf(`{"id":%d,"name":"item_number_%06[1]d","tags":["a","b"],"count":10,"sold":false}`, i)
	}
	return `{"first":1,"items":[` + strings.Join(items, ",") + `],"last":2}`
}
