package notify_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

// recordFrom regenerates the expected events from a real Redis.
var recordFrom = flag.String("redis", "", "address of a Redis whose keys are deleted: its events are written to the file of the test")

func TestEventsMatchRedis(t *testing.T)  { compareEvents(t, "testdata/events.txt") } // from Redis 7.2
func TestEventsMatchRedis8(t *testing.T) { compareEvents(t, "testdata/events-8.8.txt") }

// compareEvents executes the commands in a file in order. In the file, each command is followed by the events that Redis
// publishes for it.
func compareEvents(t *testing.T, eventsFile string) {
	recorded, err := os.ReadFile(eventsFile)
	require.NoError(t, err)
	var commands []string
	for line := range strings.Lines(string(recorded)) {
		if !strings.HasPrefix(line, "\t") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	if *recordFrom != "" {
		recorded = record(t, commands)
		require.NoError(t, os.WriteFile(eventsFile, recorded, 0o600))
	}
	c := catalogtest.NewContext()
	c.Table = catalog.Commands
	c.Store.PutMetadata(store.Settings, notify.Setting, []byte("EAn"))
	var got bytes.Buffer
	for _, line := range commands {
		fmt.Fprintln(&got, line)
		var r command.Reply
		args := catalogtest.Args(line)
		spec := catalog.Commands.Resolve(args, &r)
		require.NotNil(t, spec, line)
		var notifier notify.Notifier
		notifier.Begin(c)
		c.Execute(spec, args, &r)
		notifier.End()
		for _, m := range c.Messages {
			fmt.Fprintf(&got, "\t%s %s\n", strings.TrimPrefix(string(m.Channel), "__keyevent@0__:"), m.Text)
		}
		c.Messages = nil
	}
	require.Equal(t, string(recorded), got.String())
}

// record runs the commands on a real Redis and returns each with the events that it published.
func record(t *testing.T, commands []string) []byte {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	connect := func() *respclient.Conn {
		c, err := respclient.Dial(ctx, *recordFrom)
		require.NoError(t, err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	do := func(c *respclient.Conn, line string) {
		var refused respclient.ServerError
		if _, err := c.Do(ctx, strings.Fields(line)...); !errors.As(err, &refused) {
			require.NoError(t, err, line)
		}
	}
	client, listener := connect(), connect()
	do(client, "FLUSHALL")
	do(client, "CONFIG SET notify-keyspace-events EAn")
	do(listener, "PSUBSCRIBE __keyevent@0__:* end")
	var reply respclient.Reply
	require.NoError(t, listener.Read(&reply)) // confirmation of the second pattern
	var out bytes.Buffer
	for _, line := range commands {
		fmt.Fprintln(&out, line)
		do(client, line)
		do(client, "PUBLISH end end")
		for {
			require.NoError(t, listener.Read(&reply))
			channel, text := string(reply.Elements[2].Text), string(reply.Elements[3].Text)
			if channel == "end" {
				break
			}
			fmt.Fprintf(&out, "\t%s %s\n", strings.TrimPrefix(channel, "__keyevent@0__:"), text)
		}
	}
	return out.Bytes()
}

func TestDisabledNotificationsRecordNothing(t *testing.T) {
	c := catalogtest.NewContext()
	for _, setting := range []string{"", "A", "KE", "K"} {
		c.Store.PutMetadata(store.Settings, notify.Setting, []byte(setting))
		var notifier notify.Notifier
		notifier.Begin(c)
		require.Nil(t, c.Executed, setting)
		notifier.End()
	}
}

func TestChannelNamesIncludeDatabase(t *testing.T) {
	c := catalogtest.NewContext()
	c.Table = catalog.Commands
	c.Store.PutMetadata(store.Settings, notify.Setting, []byte("KE$"))
	var notifier notify.Notifier
	notifier.Begin(c)
	var r command.Reply
	key := append([]byte("\x00\x9d\xe1kv\x07\x03"), "name"...)
	c.Execute(catalog.Commands.Lookup([]byte("set")), [][]byte{[]byte("set"), key, []byte("v"), []byte("EX"), []byte("9")}, &r)
	notifier.End()
	require.Len(t, c.Messages, 2)
	require.Equal(t, "__keyspace@3__:name set", string(c.Messages[0].Channel)+" "+string(c.Messages[0].Text))
	require.Equal(t, "__keyevent@3__:set name", string(c.Messages[1].Channel)+" "+string(c.Messages[1].Text))
}

func TestRolledBackScriptEmitsNoEvents(t *testing.T) {
	c := catalogtest.NewContext()
	c.Table = catalog.Commands
	c.Store.PutMetadata(store.Settings, notify.Setting, []byte("EA"))
	var notifier notify.Notifier
	notifier.Begin(c)
	var r command.Reply
	set := catalog.Commands.Lookup([]byte("set"))
	c.Execute(set, catalogtest.Args("SET before 1"), &r)
	script := &command.Spec{FullName: "ringkv.run", Flags: command.Write, Run: func(c *command.Context, _ [][]byte, r *command.Reply) {
		c.Store.Begin()
		c.Execute(set, catalogtest.Args("SET a 1"), r)
		c.Execute(set, catalogtest.Args("SET b 1"), r)
		c.Store.Rollback()
	}}
	c.Execute(script, catalogtest.Args("ringkv.run"), &r)
	c.Execute(set, catalogtest.Args("SET after 1"), &r)
	notifier.End()
	require.Len(t, c.Messages, 2)
	require.Equal(t, "after", string(c.Messages[1].Text))
}

func TestSettingFormatMatchesRedis(t *testing.T) {
	for setting, shown := range map[string]string{
		"": "", "KEA": "AKE", "gKE": "gKE", "K$lshzxeg": "g$lshzxeK", "KA": "AK", "EA": "AE", "Ex": "xE", "KEgm": "gKEm", "nK": "nK",
		"KAn": "AK", "KAm": "AKm",
	} {
		c, ok := notify.Parse(setting)
		require.True(t, ok, setting)
		require.Equal(t, shown, c.String(), setting)
	}
	_, ok := notify.Parse("KEy")
	require.False(t, ok)
}

// moduleEvents returns the module and generic events of a series of commands.
func moduleEvents(lines ...string) []string {
	return moduleEventsOf(func(c *command.Context) {
		for _, line := range lines {
			args := catalogtest.Args(line)
			c.Execute(catalog.Commands.Lookup(args[0]), args, new(command.Reply))
		}
	})
}

func moduleEventsOf(run func(*command.Context)) []string {
	c := catalogtest.NewContext()
	c.Table = catalog.Commands
	c.Store.PutMetadata(store.Settings, notify.Setting, []byte("Kdg"))
	var notifier notify.Notifier
	notifier.Begin(c)
	run(c)
	notifier.End()
	var events []string
	for _, m := range c.Messages {
		events = append(events, string(m.Text))
	}
	return events
}

func TestDocumentsEmitModuleEvents(t *testing.T) {
	events := moduleEvents(
		"JSON.SET k $ [1,2]", "JSON.NUMINCRBY k $[0] 1", "JSON.MSET other $ 1 k $[ 1", "JSON.DEL k $[5]", "JSON.FORGET k $[0]", "JSON.DEL k",
	)
	require.Equal(t, []string{"json.set", "json.numincrby", "json.del", "json.del", "del"}, events)
}

func TestDocumentWriteWithATTLEmitsExpire(t *testing.T) {
	events := moduleEventsOf(func(c *command.Context) {
		for i, ttl := range []int64{1000, 0, 2000} {
			op := documents.Op{Key: []byte("k"), Path: []byte("$"), JSON: fmt.Append(nil, i), Options: documents.Options{TTL: ttl}}
			spec, args := documents.WriteArgs(op, "")
			c.Execute(spec, args, new(command.Reply))
		}
	})
	require.Equal(t, []string{"json.set", "expire", "json.set", "json.set", "expire"}, events)
}

func TestBloomFiltersEmitModuleEvents(t *testing.T) {
	events := moduleEvents("BF.RESERVE k 0.01 9", "BF.ADD k a", "BF.ADD k a", "BF.MADD k a b", "BF.INSERT k ITEMS c")
	require.Equal(t, []string{"bf.reserve", "bf.add", "bf.madd", "bf.insert"}, events)
}
