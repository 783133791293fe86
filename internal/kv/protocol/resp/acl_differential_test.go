package resp

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/seeds"
)

// aclGenerator generates random ACL rules, most of them valid.
type aclGenerator struct{ *generator }

func (g aclGenerator) rule() string {
	return pick(g.generator,
		"~a", "~k*", "~key:*", "~[ab]", "%R~b", "%W~c", "%RW~key:?", "%R~*", "~*", "resetkeys", "~\\[", "&x", "resetchannels",
		"+get", "-get", "+set", "+mget", "+del", "-del", "+bitfield", "+copy", "+rename", "+config|get", "-config|set", "+config",
		"-client", "+client|id",
		"+@read", "+@write", "-@write", "+@string", "-@string", "+@all", "+@all", "-@all", "+@fast", "-@fast", "+@slow", "+@keyspace",
		"-@dangerous", "+@connection", "-@admin",
		"+select|0", "+lpush", "-@hash", "+nosuch", "-select|1", "+get|")
}

func (g aclGenerator) user() []string {
	rules := []string{"ACL", "SETUSER", "u", "reset"}
	for range 1 + g.IntN(8) {
		if g.IntN(6) == 0 {
			rules = append(rules, "("+g.rule()+" "+g.rule(), g.rule()+")")
		} else {
			rules = append(rules, g.rule())
		}
	}
	return append(rules, "on", ">p")
}

// command returns a command that both servers authorize alike. It excludes commands that list keys, and those that
// ringkv treats more strictly (FLUSHALL) or lacks.
func (g aclGenerator) command() []string {
	if g.IntN(4) == 0 {
		return strings.Fields(pick(g.generator, "PING", "CONFIG GET timeout", "CONFIG SET timeout 0", "CLIENT ID", "CLIENT GETNAME",
			"SELECT 0", "SELECT 1",
			"ACL WHOAMI", "ACL USERS", "DBSIZE", "TIME", "EXISTS a b", "TOUCH key:1", "MSET a 1 b 2", "OBJECT ENCODING a", "SET a 1 GET",
			"SET b 1 EX 100", "ROLE"))
	}
	for {
		switch args := g.generator.command(); strings.ToUpper(args[0]) {
		case "FLUSHALL", "FLUSHDB", "KEYS", "SCAN", "RANDOMKEY", "QUIT", "RESET", "HELLO", "AUTH", "COMMAND", "MULTI", "EXEC", "DISCARD", "WATCH",
			"UNWATCH", "WAIT", "SWAPDB", "MOVE", "DEBUG":
		default:
			for i := range args {
				if strings.HasPrefix(args[i], "\x00") { // Redis truncates such a name to nothing
					args[i] = "zero"
				}
			}
			return args
		}
	}
}

// verdict extracts the authorization result from a reply. Redis 7.0 and 7.2 differ in the text before "permissions".
func verdict(reply string) string {
	if _, rest, refused := strings.Cut(reply, "permissions "); refused {
		return strings.TrimSpace(rest)
	}
	return strings.Fields(reply + " -")[0][:1]
}

// TestACLDecisionsMatchRedis applies random rules on both servers and runs random commands. ACL DRYRUN must agree
// between the servers, and with the outcome of executing the command.
func TestACLDecisionsMatchRedis(t *testing.T) {
	g := aclGenerator{&generator{Rand: seeds.Rand(t), base: time.Now().Unix(), names: stringNames, dumps: []string{"x"}}}
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t)})
	ours, theirs := dial(t, address), dial(t, startRedis(t))
	both := func(batch [][]string) (o, r []string) {
		var out []byte
		for _, args := range batch {
			out = appendCommand(out, args)
		}
		for _, c := range []*client{ours, theirs} {
			_, err := c.conn.Write(out)
			require.NoError(t, err)
		}
		for range batch {
			reply, err := readReply(ours.in, false)
			require.NoError(t, err)
			o = append(o, reply)
			reply, err = readReply(theirs.in, false)
			require.NoError(t, err)
			r = append(r, reply)
		}
		return o, r
	}
	made := 0
	for range 400 {
		rules := g.user()
		o, r := both([][]string{rules, {"ACL", "GETUSER", "u"}})
		require.Equal(t, r[0][:1], o[0][:1], "%q\nours:  %s\nRedis: %s", rules, o[0], r[0])
		if o[0] != "+OK\r\n" {
			continue
		}
		made++
		var asked, done [][]string
		for range 30 {
			args := g.command()
			asked = append(asked, append([]string{"ACL", "DRYRUN", "u"}, args...))
			done = append(done, args)
		}
		o, r = both(asked)
		for i := range asked {
			require.Equal(t, verdict(r[i]), verdict(o[i]), "%q\n%q\nours:  %s\nRedis: %s", rules, done[i], o[i], r[i])
		}
		was := o
		o, r = both(append([][]string{{"AUTH", "u", "p"}}, done...))
		for i := range done {
			refused := was[i][0] == '$'
			require.Equal(t, refused, strings.HasPrefix(o[i+1], "-NOPERM"), "%q\n%q\n%s", rules, done[i], o[i+1])
			require.Equal(t, refused, strings.HasPrefix(r[i+1], "-NOPERM"), "%q\n%q\n%s", rules, done[i], r[i+1])
		}
		both([][]string{{"RESET"}})
	}
	require.Greater(t, made, 100)
}

// Every command that returns key names which the client did not specify needs a filter.
func TestKeyListingCommandsIsComplete(t *testing.T) {
	countingCommands := []string{"dbsize", "cluster|countkeysinslot"}
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if s.Flags&command.Internal != 0 || s.Scope == command.Connection || s.HasKeys() || s.IsWrite() {
			continue
		}
		require.NotEqual(t, slices.Contains(countingCommands, s.FullName), slices.Contains(keyListingCommands, s), s.FullName)
	}
}
