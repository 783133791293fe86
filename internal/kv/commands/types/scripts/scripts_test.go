package scripts_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const noScript = "-NOSCRIPT No matching script. Please use EVAL."

func TestEvalCacheEvictsOldScripts(t *testing.T) {
	c := catalogtest.NewContext()
	text := func(i int) string { return fmt.Sprint("return ", i) }
	digest := func(i int) string { return string(scripts.Digest([]byte(text(i)))) }
	catalogtest.Run(t, c, "SCRIPT", "LOAD", text(-1))
	for i := range 1200 {
		require.Equal(t, fmt.Sprint(":", i), catalogtest.Run(t, c, "EVAL", text(i), "0"))
		require.LessOrEqual(t, c.Store.MetadataCount(store.EvalScripts), 501)
	}
	require.Equal(t, noScript, catalogtest.Run(t, c, "EVALSHA", digest(0), "0"))
	require.Equal(t, ":1199", catalogtest.Run(t, c, "EVALSHA", digest(1199), "0"))
	require.Equal(t, ":1000", catalogtest.Run(t, c, "EVALSHA", strings.ToUpper(digest(1000)), "0"))
	require.Equal(t, ":-1", catalogtest.Run(t, c, "EVALSHA", digest(-1), "0"), "explicitly loaded scripts are not evicted")
	catalogtest.Run(t, c, "SCRIPT", "FLUSH")
	require.Equal(t, noScript, catalogtest.Run(t, c, "EVALSHA", digest(-1), "0"))
	require.Zero(t, c.Store.MetadataCount(store.Scripts)+c.Store.MetadataCount(store.EvalScripts))
}

// runOf returns the internal command for a client command.
func runOf(line ...string) (*command.Spec, [][]byte) {
	args := make([][]byte, len(line))
	for i, word := range line {
		args[i] = []byte(word)
	}
	return scripts.Command(catalog.Commands.Lookup(args[0]), args, new(scripts.Caller))
}

func TestScriptSourceIsLoggedOnce(t *testing.T) {
	c := catalogtest.NewContext()
	text := "return redis.call('incr', KEYS[1])"
	spec, args := runOf("eval", text, "1", "k")
	short, invalidates := spec.Shorten(c.Store, args)
	require.True(t, invalidates, "caching the script may evict another")
	require.Contains(t, string(bytes.Join(short, nil)), text)
	var r command.Reply
	require.NoError(t, catalog.Commands.Apply(c, short, &r))
	short, invalidates = spec.Shorten(c.Store, args)
	require.False(t, invalidates)
	require.NotContains(t, string(bytes.Join(short, nil)), text)
	require.NoError(t, catalog.Commands.Apply(c, short, &r))
	require.Equal(t, ":1\r\n:2\r\n", string(r.Buf))
	asked, was := command.ClientCommand(spec, args)
	require.Equal(t, "eval", asked.FullName)
	require.Equal(t, "eval "+text+" 1 k", string(bytes.Join(was, []byte(" "))))
}

func TestScriptsAreDeterministic(t *testing.T) {
	lines := [][]string{
		{"eval", "for i = 1, 20 do redis.call('zadd', KEYS[1], math.random(), i) end redis.call('set', 't', redis.call('time')[2])", "1", "z"},
		{"eval", "local t = {} for k, v in pairs({a=1, b=2, c=3, d=4}) do t[#t+1] = k end redis.call('rpush', KEYS[1], unpack(t))", "1", "l"},
		{"eval", "redis.call('del', KEYS[1]) redis.call('set', 't', 1) while true do end", "1", "z"},
	}
	payload := batch.AppendHeader(nil, 7, 3, catalogtest.Now)
	for _, line := range lines {
		_, args := runOf(line...)
		payload = batch.AppendCommand(payload, args)
	}
	var hashes []uint64
	for range 2 {
		c := catalogtest.NewContext()
		b, err := batch.Decode(payload)
		require.NoError(t, err)
		c.Begin(&b)
		for args, ok := b.Next(nil); ok; args, ok = b.Next(args) {
			require.NoError(t, catalog.Commands.Apply(c, args, new(command.Reply)))
		}
		require.Equal(t, ":20", catalogtest.Run(t, c, "ZCARD", "z"), "an aborted script changes nothing")
		hashes = append(hashes, c.Store.Hash())
	}
	require.Equal(t, hashes[0], hashes[1])
}

func TestScriptsEnforcePermissions(t *testing.T) {
	c := catalogtest.NewContext()
	ask := func(script string) string {
		args := [][]byte{[]byte("eval"), []byte(script), []byte("0")}
		spec, args := scripts.Command(catalog.Commands.Lookup(args[0]), args,
			&scripts.Caller{Permissions: []byte("joe\n~app:* %R~other:* &news +@all -flushall")})
		var r command.Reply
		spec.Run(&command.Context{Store: c.Store, Now: c.Now, Partitions: 1, Table: spec.Table()}, args, &r)
		return string(r.Buf)
	}
	require.Equal(t, "+OK\r\n", ask("return redis.call('set', 'app:x', 1)"))
	require.Equal(t, "$-1\r\n", ask("return redis.call('get', 'other:x')"))
	require.Equal(t, ":0\r\n", ask("return redis.call('publish', 'news', 1)"))
	for _, script := range []string{
		"return redis.call('set', 'other:x', 1)", "return redis.call('get', 'x')", "return redis.call('flushall')",
		"return redis.call('keys', '*')", "return redis.call('publish', 'olds', 1)",
	} {
		require.Contains(t, ask(script), "-ERR ACL failure in script: ", script)
	}
}

func TestARestoredPartitionHasScriptsAndFunctions(t *testing.T) {
	c := catalogtest.NewContext()
	catalogtest.Run(t, c, "SCRIPT", "LOAD", "return 1")
	var r command.Reply
	require.NoError(t, catalog.Commands.Apply(c, [][]byte{[]byte("ringkv.library"), []byte("function"), []byte("load"),
		[]byte("#!lua name=l\nredis.register_function('f', function() return 5 end)")}, &r))
	snapshot := c.Store.Snapshot()
	defer snapshot.Release()
	var b bytes.Buffer
	_, err := snapshot.WriteTo(&b)
	require.NoError(t, err)
	other := catalogtest.NewContext()
	beside, err := store.Distribute(&b, func([]byte) *store.Store { return other.Store }, 0)
	require.NoError(t, err)
	beside.CopySharedTo(other.Store)
	require.Equal(t, ":1", catalogtest.Run(t, other, "EVALSHA", string(scripts.Digest([]byte("return 1"))), "0"))
	require.Equal(t, ":5", catalogtest.Run(t, other, "FCALL", "f", "0"))
}
