package notify_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The file has commands, each followed by the events that Redis 8.8 published for it. RINGKV.EXPIRE stands for a pause
// in which active expiry runs.
func TestHashFieldEventsMatchRedis(t *testing.T) {
	recorded, err := os.ReadFile("testdata/field_events.txt")
	require.NoError(t, err)
	c := catalogtest.NewContext()
	c.Table = catalog.Commands
	c.Store.PutMetadata(store.Settings, notify.Setting, []byte("EAn"))
	var got strings.Builder
	for line := range strings.Lines(string(recorded)) {
		if strings.HasPrefix(line, "\t") {
			continue
		}
		if strings.HasPrefix(line, "RINGKV.EXPIRE") {
			c.Now += 600
		}
		got.WriteString(line)
		args := catalogtest.Args(strings.TrimSpace(line))
		var notifier notify.Notifier
		notifier.Begin(c)
		c.Execute(catalog.Commands.Executable(args), args, new(command.Reply))
		notifier.End()
		for _, m := range c.Messages {
			fmt.Fprintf(&got, "\t%s %s\n", strings.TrimPrefix(string(m.Channel), "__keyevent@0__:"), m.Text)
		}
		c.Messages = nil
	}
	require.Equal(t, string(recorded), got.String())
}
