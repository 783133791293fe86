package resp

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

const noDatabase = "-NOPERM No permissions to access database\r\n"

func TestDatabaseRulesMatchValkey(t *testing.T) {
	t.Parallel()
	theirs := dial(t, redistest.StartWith(t, redistest.Options{Program: redistest.Release(t, "valkey-server", "9.1.0")}))
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t)})
	ours, p := dial(t, address), pair{t: t}
	same := func(line string, context ...any) {
		t.Helper()
		require.Equal(t, p.ask(theirs, strings.Fields(line)...), p.ask(ours, strings.Fields(line)...), "%s %v", line, context)
	}
	for _, rule := range strings.Fields("db= db=1, db=,1 db=x db=-1 db=2147483648 db=16 db=+1 DB=01 resetdbs") {
		same("ACL SETUSER u " + rule)
	}

	same("ACL SETUSER u reset ~* &* +@all db=5")
	for id := range catalog.Commands.NumSpecs() {
		spec := catalog.Commands.ByID(id)
		// Valkey 9.1.0 does not check the source database of MOVE and COPY, or the database of DEBUG and CLUSTER commands.
		const unchecked = command.Internal | command.Debugging | command.ClusterOnly
		if spec.Flags&unchecked != 0 || len(spec.Subcommands) > 0 || spec.Name == "move" || spec.Name == "copy" {
			continue
		}
		args := append([]string{"ACL", "DRYRUN", "u"}, strings.Split(spec.FullName, "|")...)
		for len(args) < 3+max(spec.Arity, -spec.Arity) {
			args = append(args, "1")
		}
		if want := p.ask(theirs, args...); want[0] != '-' && want[0] != p.ask(ours, args...)[0] {
			t.Errorf("%s: Valkey replies %q", spec.FullName, want)
		}
	}

	random := rand.New(rand.NewPCG(seeds.Pick(t), 0))
	one := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	selector := func() string {
		return one("db=0", "db=1", "db=0,1", "db=1,2", "db=2 db=0,1,2", "alldbs", "resetdbs") + " " + one("~*", "~a") + " " +
			one("+@all", "+get", "+@all -get")
	}
	for range 100 {
		rules := "ACL SETUSER u reset " + selector() + " (" + selector() + ")"
		same(rules)
		same("SELECT " + one("0", "1", "2"))
		for _, line := range []string{"GET a", "GET b", "SET a 1", "DBSIZE", "PING", "SELECT 1", "SELECT 16", "EVAL x 0", "WATCH a"} {
			same("ACL DRYRUN u "+strings.ToLower(line), rules)
		}
	}
	same("ACL SETUSER u reset on nopass ~* +@all db=1,2")
	same("SELECT 1")
	for _, line := range []string{
		"move a 2", "move a 3", "move a x", "copy a b db 2", "copy a b db 3", "swapdb 1 2", "swapdb 3 1", "swapdb 1 4",
		"swapdb 3 99", "flushdb", "flushall",
	} {
		same("ACL DRYRUN u " + line)
	}
}

func TestDatabaseRulesOnAConnection(t *testing.T) {
	users := newUserStore(t, "app on >pw ~* &* +@all db=1,2", "zero on >pw ~* +@all db=0")
	_, address := startServer(t, newFakeBackend(), Options{Access: users})
	c, admin := dial(t, address), dial(t, address)
	expectReplies(admin, "SET secret 0", "+OK")
	expectReplies(c, "AUTH app pw", "+OK", "PING", "+PONG")
	for _, line := range []string{"GET secret", "KEYS *", "MOVE secret 1", "COPY secret k DB 1", "FLUSHDB", "SELECT 3", "SWAPDB 0 1"} {
		c.do(line, noDatabase)
	}
	expectReplies(c, "MULTI", "+OK", "SELECT 1", "+QUEUED", "SET k v", "+QUEUED", "EXEC", "*2 +OK +OK", "KEYS *", "*1 $1 k")
	c.do("COPY k k DB 0\r\nFLUSHALL\r\nCOPY k k DB 2", noDatabase+noDatabase+":1\r\n")
	c.do("COPY k k DB 2 REPLACE DB 3", noDatabase)
	c.do("MONITOR", "-NOPERM No permissions to read all keys, which 'monitor' requires\r\n")
	c.do("SYNC", "-NOPERM No permissions to read all keys, which 'sync' requires\r\n")
	p := pair{t: t}
	require.Contains(t, p.ask(admin, "ACL", "LOG", "1"), "$6\r\nreason\r\n$3\r\nkey")
	require.Contains(t, p.ask(admin, "ACL", "LOG"), "database\r\n$7\r\ncontext\r\n$8\r\ntoplevel\r\n$6\r\nobject\r\n$1\r\n3\r\n")
	require.Contains(t, p.ask(admin, "ACL", "GETUSER", "app"), "$9\r\ndatabases\r\n$6\r\ndb=1,2\r\n$9\r\nselectors")

	// Each queued command is checked again in its own database, not in the one that is selected last.
	expectReplies(c, "MULTI", "+OK", "SET k w", "+QUEUED", "SELECT 2", "+QUEUED")
	users.set(t, "app db=2")
	c.do("EXEC", "-EXECABORT Transaction discarded because of: "+noDatabase[1:])
	c.do("GET k", noDatabase)
	expectReplies(c, "SELECT 2", "+OK", "MULTI", "+OK", "GET k", "+QUEUED")
	users.set(t, "app db=2,4")
	expectReplies(c, "EXEC", "*1 $1 v")

	// A pattern of SORT must not expand to the stored name of a key in another database.
	expectReplies(c, "AUTH zero pw", "+OK", "SELECT 0", "+OK")
	require.Equal(t, ":1\r\n", p.ask(c, "RPUSH", "list", string(ring.Spread.AppendStoredKey(nil, 2, []byte("k")))))
	c.do("SORT list BY nosort GET *", noDatabase)
	c.do("SORT list BY nosort GET name:*", "*1\r\n$-1\r\n")
}
