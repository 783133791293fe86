package streams_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestMessagesExpireAndAreFreed(t *testing.T) {
	c := catalogtest.NewContext()
	add := func(producer int) string {
		return catalogtest.Run(t, c, "XADD", "s", "IDMP", fmt.Sprint(producer), "1", "*", "f", "v")
	}
	first := add(0)
	for producer := range 400 {
		add(producer)
	}
	c.Now += 99_999
	require.Equal(t, first, add(0))
	c.Now++
	require.Contains(t, catalogtest.Run(t, c, "XINFO", "STREAM", "s"), "iids-tracked :0")
	require.NotEqual(t, first, add(0))
	for producer := range 50 {
		add(1000 + producer)
	}
	s, _ := c.Stream([]byte("s"), new(command.Reply))
	require.Equal(t, 51, s.NumMessages())
}
