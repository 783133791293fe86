package local

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/need"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

// lineMaker generates input for redis-cli.
type lineMaker struct{ *rand.Rand }

func (m lineMaker) pick(choices ...string) string { return choices[m.IntN(len(choices))] }

// word returns text that may be several words, or invalid.
func (m lineMaker) word() string {
	quote := m.pick("", "", `"`, `'`)
	text := m.pick("", "", "", "x") + quote
	for range 1 + m.IntN(4) {
		text += m.pick("a", "é", "\xff", "\u00a0", " ", "\t", "#", "-", "$", "`", `\`, `\\`, `\n`, `\t`, `\a`, `\q`, `\ `, `\"`, `\'`, `\x41`, `\xfF`,
			`\x00`, `\x4`, `\u00e9`, `\101`, `C:\temp`, m.pick("b", `"`, `'`))
	}
	return text + quote
}

// line returns a command in any case. Every write shows in the final data, because the strings are appended to.
func (m lineMaker) line(number int) string {
	key := func() string { return m.pick("a", "b", "c", "-1", "#", `"a"`, `d\e`) }
	list := fmt.Sprint("rpush list:", number)
	words := strings.Fields(m.pick(list, list, list, list, "append", "append", "append", "del", "del", "get", "keys", "dump", "watch",
		"multi", "multi", "exec", "exec", "discard", "select", "copy"))
	switch words[0] {
	case "rpush":
		words = append(words, m.word(), m.word())
	case "append":
		words = append(words, key(), m.word())
	case "del", "watch":
		words = append(words, key(), m.pick("", "", key()))
	case "get", "keys", "dump":
		words = append(words, key())
	case "copy":
		words = append(words, key(), fmt.Sprint("copy:", number))
	case "select":
		words = append(words, m.pick("0", "1", "99"))
	}
	words[0] = m.pick(words[0], words[0], strings.ToUpper(words[0]), strings.ToUpper(words[0][:1])+words[0][1:])
	return m.pick("", "", " ") + strings.Join(words, m.pick(" ", " ", "  ", "\t")) + m.pick("\n", "\n", " \n", "\r\n")
}

// contents returns the strings and lists of databases 0 and 1.
func contents(t *testing.T, address string) map[string][]string {
	found := map[string][]string{}
	for database := range 2 {
		client := redis.NewClient(&redis.Options{Addr: address, DB: database})
		keys, err := client.Keys(t.Context(), "*").Result()
		require.NoError(t, err)
		for _, key := range keys {
			value := client.Get(t.Context(), key).Val()
			found[fmt.Sprint(database, " ", key)] = append(client.LRange(t.Context(), key, 0, -1).Val(), value)
		}
		require.NoError(t, client.Close())
	}
	return found
}

func TestShellStoresWhatRedisCliStores(t *testing.T) {
	t.Parallel()
	cli := need.Program(t, "redis-cli", "redis-tools")
	c, reference := start(t, "--nodes", "1"), redistest.Start(t)
	m, input := lineMaker{seeds.Rand(t)}, ""
	for number := range 600 {
		input += m.line(number)
	}
	input += "DISCARD\nSET k 1\nmulti\ndel k\nput k 2\nSET k 3\nexec\nQUIT\nSET k 4\n"
	host, port, _ := net.SplitHostPort(reference)
	cmd := exec.CommandContext(t.Context(), cli, "-h", host, "-p", port)
	cmd.Stdin = strings.NewReader(input)
	require.NoError(t, cmd.Run())
	c.exitCode(input, "shell")
	want := contents(t, reference)
	require.Greater(t, len(want), 20)
	require.Equal(t, want, contents(t, c.nodes[0].RESP))
}

func TestShellKeepsTheStateOfItsConnection(t *testing.T) {
	t.Parallel()
	c := start(t, "--nodes", "1")
	ctx, client := t.Context(), c.redis(c.nodes[0].RESP)
	// interrupt runs the shell, and breaks its connection between two parts of the input.
	interrupt := func(t *testing.T, before, after string) string {
		cmd := exec.CommandContext(ctx, kvctl(), "--dir", c.dir, "shell")
		in, err := cmd.StdinPipe()
		require.NoError(t, err)
		out, err := cmd.StdoutPipe()
		require.NoError(t, err)
		cmd.Stderr = cmd.Stdout
		require.NoError(t, cmd.Start())
		_, err = io.WriteString(in, "CLIENT ID\n"+before+"help exit\n")
		require.NoError(t, err)
		var id string
		lines := bufio.NewReader(out)
		_, err = fmt.Fscanf(lines, "(integer) %s\n", &id)
		require.NoError(t, err)
		for line := ""; !strings.Contains(line, "Exit the shell"); {
			line, err = lines.ReadString('\n')
			require.NoError(t, err)
		}
		require.EqualValues(t, 1, client.ClientKillByFilter(ctx, "ID", id).Val())
		_, err = io.WriteString(in, after)
		require.NoError(t, err)
		require.NoError(t, in.Close())
		rest, err := io.ReadAll(lines)
		require.NoError(t, err)
		require.Error(t, cmd.Wait())
		return string(rest)
	}

	for name, input := range map[string][2]string{
		"transaction": {"MULTI\nSET first 1\n", "SET second 1\nSET third 1\nEXEC\nINCR after\n"},
		"watch":       {"WATCH first\n", "GET first\nMULTI\nSET second 1\nEXEC\nINCR after\n"},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, client.FlushAll(ctx).Err())
			require.Contains(t, interrupt(t, input[0], input[1]), "the transaction was aborted")
			require.Equal(t, []string{"after"}, client.Keys(ctx, "*").Val())
		})
	}
	t.Run("user", func(t *testing.T) {
		require.NoError(t, client.Do(ctx, "ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read", "+@connection").Err())
		require.NoError(t, client.Set(ctx, "kept", "1", 0).Err())
		interrupt(t, "AUTH reader secret\n", "PING\nDEL kept\ndel kept\nput kept 2\n")
		require.Equal(t, "1", client.Get(ctx, "kept").Val())
	})
	t.Run("exit code", func(t *testing.T) {
		for input, want := range map[string]int{
			"get none\ndel none\n": 0, "MULTI\nSET a 1\n": 1, "MULTI\nSET a x\nINCR a\nEXEC\n": 1, "kvctl get none\n": 1,
		} {
			out, code := c.exitCode(input, "shell")
			require.Equal(t, want, code, "%s%s", input, out)
		}
	})
	t.Run("flags are not keys", func(t *testing.T) {
		require.NoError(t, client.Set(ctx, "cart:", "1", 0).Err())
		c.exitCode("del --prefix cart: --dry-run\ndel --prefx cart:\ndel cart: --db 3\nmulti\ndel --prefix cart:\nexec\n", "shell")
		require.Equal(t, "1", client.Get(ctx, "cart:").Val())
	})
}
