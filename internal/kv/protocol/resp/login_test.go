package resp

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/test/measure"
)

const (
	wrongPass = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
	noAuth    = "-NOAUTH Authentication required.\r\n"
	noKey     = "-NOPERM No permissions to access a key\r\n"
)

func TestCommandsRequireLogin(t *testing.T) {
	for _, hide := range []bool{false, true} {
		hideSockets = hide
		defer func() { hideSockets = false }()
		_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "default resetpass >secret", "app on >a ~app:* +@all")})
		c := dial(t, address)
		for _, line := range []string{
			"GET k", "SET k v", "PING", "NOSUCH", "CONFIG GET *", "CONFIG", "MULTI", "EXEC", "INFO", "ACL WHOAMI", "COMMAND", "CLUSTER SLOTS",
			"RINGKV.READ k",
		} {
			c.do(line, noAuth)
		}
		c.do("HELLO 3", "-"+errNoAuthHello+"\r\n")
		c.do("AUTH", "-ERR wrong number of arguments for 'auth' command\r\n")
		c.do("AUTH wrong", wrongPass)
		c.do("AUTH nobody secret", wrongPass)
		c.do("HELLO 3 AUTH app secret", wrongPass)
		c.do("RESET", "+RESET\r\n")
		c.do("AUTH secret\r\nSET k v\r\nRESET\r\nGET k", "+OK\r\n+OK\r\n+RESET\r\n"+noAuth)
		c.do("AUTH app a\r\nACL WHOAMI\r\nGET k\r\nGET app:k", "+OK\r\n$3\r\napp\r\n"+noKey+"$-1\r\n")
		c.do("QUIT", "+OK\r\n")
		c.expectClosed()
	}
}

// A starting node may not have received the user list yet.
func TestAuthIsRetryableBeforeUsersAreKnown(t *testing.T) {
	k := newUserStore(t)
	k.users.Store(access.Closed())
	_, address := startServer(t, newFakeBackend(), Options{Access: k})
	c := dial(t, address)
	c.do("PING", noAuth)
	for range 2 * maxFailedLogins {
		c.do("AUTH secret", "-"+errNoUsersYet+"\r\n")
	}
	k.set(t, "default >secret")
	c.do("AUTH secret", "+OK\r\n")
}

func TestPermissionsApplyInsideAndOutsideTransactions(t *testing.T) {
	k := newUserStore(t, "app on >a ~app:* %R~price:* +@all -flushdb", "free on >f ~* +@all")
	_, address := startServer(t, newFakeBackend(), Options{Access: k})
	free := dial(t, address)
	free.do("SET price:1 9\r\nSET other 1", "+OK\r\n+OK\r\n") // anonymous access is enabled
	c := dial(t, address)
	c.do("AUTH app a", "+OK\r\n")
	c.do("GET price:1", "$1\r\n9\r\n")
	for _, line := range []string{
		"SET price:1 1", "GET other", "MGET app:1 other", "MSET app:1 1 other 2", "SET price:1 2 GET", "WATCH other", "COPY price:1 other",
		"MSETEX 2 app:1 v other v",
	} {
		c.do(line, noKey)
	}
	c.do("FLUSHDB", "-NOPERM User app has no permissions to run the 'flushdb' command\r\n")
	c.do("FLUSHALL", "-NOPERM No permissions to access all keys, which 'flushall' changes\r\n")
	c.do("MULTI\r\nSET app:1 1\r\nSET other 2\r\nEXEC",
		"+OK\r\n+QUEUED\r\n"+noKey+"-EXECABORT Transaction discarded because of previous errors.\r\n")
	c.do("GET app:1", "$-1\r\n")

	// Rules that change before EXEC apply to all queued commands.
	for rule, want := range map[string]string{
		"app +get":           "*2\r\n+OK\r\n$4\r\nPONG\r\n",
		"app >another":       "*2\r\n+OK\r\n$4\r\nPONG\r\n",
		"app -set":           "-EXECABORT Transaction discarded because of: NOPERM User app has no permissions to run the 'set' command\r\n",
		"app -ping":          "-EXECABORT Transaction discarded because of: NOPERM User app has no permissions to run the 'ping' command\r\n",
		"app resetkeys ~b:*": "-EXECABORT Transaction discarded because of: NOPERM No permissions to access a key\r\n",
		"app -exec":          "-EXECABORT Transaction discarded because of: NOPERM User app has no permissions to run the 'exec' command\r\n",
	} {
		k.set(t, "app resetkeys ~app:* +@all")
		c.do("MULTI\r\nSET app:1 1\r\nPING PONG", "+OK\r\n+QUEUED\r\n+QUEUED\r\n")
		k.set(t, rule)
		c.do("EXEC", want)
		k.set(t, "app resetkeys ~app:* +@all")
		c.do("EXEC", "-ERR EXEC without MULTI\r\n")
	}
}

// Users may change while CLIENT PAUSE delays a command.
func TestPausedCommandsAreReauthorized(t *testing.T) {
	k := newUserStore(t, "app on >a ~app:* +@all")
	s, address := startServer(t, newFakeBackend(), Options{Access: k})
	admin := dial(t, address)
	for line, want := range map[string]string{
		"GET app:1":   noKey,
		"WATCH app:1": noKey,
		"EXEC":        "-EXECABORT Transaction discarded because of: " + noKey[1:],
		"GET new:1":   "$-1\r\n",
	} {
		k.set(t, "app resetkeys ~app:* ~new:*")
		c := dial(t, address)
		c.do("AUTH app a", "+OK\r\n")
		if line == "EXEC" {
			c.do("MULTI\r\nSET app:1 v", "+OK\r\n+QUEUED\r\n")
		}
		admin.do("CLIENT PAUSE 60000", "+OK\r\n")
		c.send(line + "\r\n")
		require.Eventually(t, func() bool { return s.pause.waiters.Load() == 1 }, 20*time.Second, time.Millisecond)
		k.set(t, "app resetkeys ~new:*")
		admin.do("CLIENT UNPAUSE", "+OK\r\n")
		c.expect(want)
		c.do("GET new:1\r\nGET app:1", "$-1\r\n"+noKey)
	}
	admin.do("EXISTS app:1", ":0\r\n")
}

func TestKeyListingsOmitUnreadableKeys(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "app on >a ~app:* %W~log:* +@all", "none on >n +@all")})
	admin, c, none := dial(t, address), dial(t, address), dial(t, address)
	admin.do("MSET app:1 v log:1 v other v", "+OK\r\n")
	c.do("AUTH app a", "+OK\r\n")
	none.do("AUTH none n", "+OK\r\n")
	c.do("KEYS *", "*1\r\n$5\r\napp:1\r\n")
	c.do("SCAN 0 COUNT 100", "*2\r\n$1\r\n0\r\n*1\r\n$5\r\napp:1\r\n")
	c.do("SCAN x", "-ERR invalid cursor\r\n")
	c.do("SET app:1 w\r\nRANDOMKEY\r\nDEL app:1\r\nKEYS *\r\nRANDOMKEY", "+OK\r\n$5\r\napp:1\r\n:1\r\n*0\r\n$-1\r\n")
	none.do("KEYS *\r\nDBSIZE\r\nRANDOMKEY", "*0\r\n:2\r\n$-1\r\n")
}

func TestUserChangesApplyToOpenConnections(t *testing.T) {
	k := newUserStore(t, "app on >a ~* +@all", "off on >o +@all", "gone on >g +@all")
	_, address := startServer(t, newFakeBackend(), Options{Access: k})
	admin, app, off, gone, anonymous, prompt := dial(t, address), dial(t, address), dial(t, address), dial(t, address), dial(t,
		address), dial(t, address)
	app.do("AUTH app a", "+OK\r\n")
	off.do("AUTH off o", "+OK\r\n")
	gone.do("AUTH gone g", "+OK\r\n")
	anonymous.do("PING", "+PONG\r\n")
	prompt.do("PING", "+PONG\r\n")
	admin.do("ACL SETUSER app -get >b <a\r\nACL SETUSER off off\r\nACL DELUSER gone nosuch gone", "+OK\r\n+OK\r\n:1\r\n")
	app.do("GET k", "-NOPERM User app has no permissions to run the 'get' command\r\n")
	off.expectClosed()
	gone.expectClosed()

	// The client that sets the password stays authenticated; others must log in.
	admin.do("CONFIG SET requirepass secret timeout 0\r\nPING\r\nCONFIG GET requirepass",
		"+OK\r\n+PONG\r\n*2\r\n$11\r\nrequirepass\r\n$0\r\n\r\n")
	prompt.do("AUTH secret\r\nPING", "+OK\r\n+PONG\r\n")
	anonymous.do("PING", noAuth)
	anonymous.expectClosed() // so that it reconnects and logs in
	app.do("PING", "+PONG\r\n")
	admin.do("ACL SETUSER app on +nosuch", "-ERR Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL\r\n")
	admin.do("ACL DELUSER default", "-ERR The 'default' user cannot be removed\r\n")
	admin.do("MULTI\r\nACL SETUSER x\r\nDISCARD", "+OK\r\n-ERR Command not allowed inside a transaction\r\n+OK\r\n")
	admin.do("CLIENT KILL USER app\r\nCLIENT KILL USER nosuch", ":1\r\n-ERR No such user 'nosuch'\r\n")
	app.expectClosed()
	admin.do("CONFIG SET requirepass \"\"", "+OK\r\n")
	dial(t, address).do("PING", "+PONG\r\n")
	last := dial(t, address)
	last.do("ACL SETUSER me on >m ~* +@all\r\nAUTH me m\r\nACL DELUSER me", "+OK\r\n+OK\r\n:1\r\n")
	last.expectClosed()
}

// An ACL file often begins with the default user, as whom its other lines are sent.
func TestClientKeepsItsLoginWhenItChangesItsOwnUser(t *testing.T) {
	for name, test := range map[string]struct{ before, rules string }{
		"anonymous, disabled":      {"nopass", "off"},
		"anonymous, password hash": {"nopass", "#" + strings.Repeat("a", 64)},
		"anonymous, no passwords":  {"nopass", "resetpass"},
		"logged in, disabled":      {">secret", "off"},
	} {
		t.Run(name, func(t *testing.T) {
			users := newUserStore(t, "default "+test.before)
			_, address := startServer(t, newFakeBackend(), Options{Access: users})
			author, other := dial(t, address), dial(t, address)
			author.do("AUTH default secret", "+OK\r\n")
			other.do("AUTH default secret", "+OK\r\n")

			author.do("ACL SETUSER default "+test.rules+"\r\nACL SETUSER app on >pw ~* +@all", "+OK\r\n+OK\r\n")
			dial(t, address).do("PING\r\nAUTH default secret\r\nAUTH app pw", noAuth+"-"+errWrongPassword+"\r\n+OK\r\n")
			if test.before == "nopass" {
				other.do("PING", noAuth)
			}
			other.expectClosed()

			author.do("ACL SETUSER default -get\r\nGET k", "+OK\r\n-NOPERM User default has no permissions to run the 'get' command\r\n")
			users.set(t, "default reset")
			author.expectClosed()
		})
	}
}

// Failed logins are delayed progressively. A correct password and other clients are not delayed.
func TestFailedLoginsAreThrottledWithoutLockout(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "default resetpass >secret")})
	other := dial(t, address)
	other.do("AUTH secret", "+OK\r\n")
	startTime := time.Now()
	var guessing sync.WaitGroup
	for range 2 {
		c := dial(t, address)
		guessing.Go(func() {
			for range 4 {
				c.send("AUTH guess\r\n")
				got, err := readReply(c.in, false)
				if err != nil || got != wrongPass {
					t.Errorf("%q, %v", got, err)
				}
			}
		})
	}
	guessing.Wait()
	require.Greater(t, time.Since(startTime), firstLoginDelays, "eight failed logins must be throttled")
	startTime = time.Now()
	right := dial(t, address)
	right.do("AUTH secret\r\nPING", "+OK\r\n+PONG\r\n")
	other.do("PING", "+PONG\r\n")
	if measure.Enabled() {
		require.Less(t, time.Since(startTime), firstLoginDelays)
	}
}

// firstLoginDelays is the combined delay of the sixth and seventh failed logins in a minute.
const firstLoginDelays = 300 * time.Millisecond

func TestUnauthenticatedClientsAreLimited(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "default resetpass >secret"), MaxConnections: 8})
	for input, want := range map[string]string{
		"*11\r\n":                        "-ERR Protocol error: unauthenticated multibulk length\r\n",
		"*2\r\n$4\r\nAUTH\r\n$16385\r\n": "-ERR Protocol error: unauthenticated bulk length\r\n",
	} {
		c := dial(t, address)
		c.send(input)
		c.expect(want)
		c.expectClosed()
	}
	member := dial(t, address)
	member.send("AUTH secret\r\n" + string(appendCommand(nil, []string{"SET", "k", strings.Repeat("v", 20_000)})))
	member.expect("+OK\r\n+OK\r\n")
	first := dial(t, address)
	first.do("PING", noAuth)
	for range 10 { // more than MaxConnections
		dial(t, address).do("PING", noAuth)
	}
	first.expectClosed()
	member.do("PING", "+PONG\r\n")
	require.Eventually(t, func() bool { return s.unauthenticated.Load() <= 4 }, 10*time.Second, time.Millisecond)
}

// The test sends distinctive passwords in every possible position and searches all output and logs for them.
func TestPasswordsAreNeverExposed(t *testing.T) {
	var log lockedBuffer
	k := newUserStore(t, "default resetpass >planted-1", "app on >planted-2 +get ~a")
	_, address := startServer(t, newFakeBackend(), Options{Access: k, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	c, admin := dial(t, address), dial(t, address)
	admin.do("AUTH planted-1\r\nCONFIG SET slowlog-log-slower-than 0", "+OK\r\n+OK\r\n")
	for _, line := range []string{"AUTH planted-3", "AUTH planted-4 planted-5", "HELLO 3 AUTH app planted-6"} {
		c.do(line, wrongPass)
	}
	c.do("AUTH app planted-2", "+OK\r\n")
	c.do("GET b", noKey)
	c.do("ACL SETUSER x >planted-7", "-NOPERM User app has no permissions to run the 'acl|setuser' command\r\n")
	admin.do("ACL SETUSER x on >planted-8 ~x\r\nCONFIG SET requirepass planted-9", "+OK\r\n+OK\r\n")
	admin.do("ACL SETUSER x <planted-10", "-ERR Error in ACL SETUSER modifier '<(redacted)': the user has no such password\r\n")
	shown := ""
	for _, line := range []string{"SLOWLOG GET -1", "ACL LOG", "CLIENT LIST", "CONFIG GET *", "INFO everything"} {
		admin.send(line + "\r\n")
		reply, err := readReply(admin.in, false)
		require.NoError(t, err)
		shown += reply
	}
	shown += log.String()
	require.NotContains(t, shown, "planted")
	for _, want := range []string{
		"(unknown)", "user=app", "acl|setuser", "cmd=get", // ACL LOG
		"acl_access_denied_auth:3\r\n", "acl_access_denied_cmd:1\r\n", "acl_access_denied_key:1\r\n",
		`msg="a login failed" audit=true user=app`, `msg="a command was refused" audit=true user=app reason=key command=get`,
		`msg="a user was changed" audit=true by=default revision=3 user=x rules="on >(redacted) ~x"`,
	} {
		require.Contains(t, shown, want)
	}
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func TestACLListingsMatchRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "app on >a ~app:* %R~b +get (%W~q +set)")})
	c := dial(t, address)
	const hash = "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"
	line := "user app on sanitize-payload #" + hash + " ~app:* %R~b resetchannels -@all +get (%W~q resetchannels -@all +set)"
	c.do("ACL LIST", fmt.Sprintf("*2\r\n$%d\r\n%s\r\n$51\r\nuser default on nopass sanitize-payload ~* &* +@all\r\n", len(line), line))
	c.do("ACL USERS", "*2\r\n$3\r\napp\r\n$7\r\ndefault\r\n")
	c.do("ACL GETUSER app", "*12\r\n$5\r\nflags\r\n*1\r\n+on\r\n$9\r\npasswords\r\n*1\r\n$64\r\n"+hash+"\r\n"+
		"$8\r\ncommands\r\n$10\r\n-@all +get\r\n$4\r\nkeys\r\n$11\r\n~app:* %R~b\r\n$8\r\nchannels\r\n$0\r\n\r\n"+
		"$9\r\nselectors\r\n*1\r\n*6\r\n$8\r\ncommands\r\n$10\r\n-@all +set\r\n$4\r\nkeys\r\n$4\r\n%W~q\r\n$8\r\nchannels\r\n$0\r\n\r\n")
	c.do("ACL GETUSER nosuch", "$-1\r\n")
	c.do("ACL DRYRUN app get b\r\nACL DRYRUN nosuch get b\r\nACL DRYRUN app nosuch b",
		"+OK\r\n-ERR User 'nosuch' not found\r\n-ERR Command 'nosuch' not found\r\n")
	c.do("ACL DRYRUN app get c", "$49\r\nUser app has no permissions to access the 'c' key\r\n")
	c.do("ACL SAVE\r\nACL LOAD", "+OK\r\n+OK\r\n")
}

func TestClientsWithOldPasswordAreListed(t *testing.T) {
	k := newUserStore(t, "app on >first ~* +@all")
	server, address := startServer(t, newFakeBackend(), Options{Access: k})
	app, other := dial(t, address), dial(t, address)
	app.do("AUTH app first", "+OK\r\n")
	old := func() int {
		reply := other.roundTrip("CLIENT LIST")
		return strings.Count(reply, " password=old")
	}
	require.Zero(t, old())
	require.Contains(t, server.Logins(), Login{User: "app", Clients: 1})
	k.set(t, "app >second")
	require.Equal(t, 1, old())
	require.Contains(t, server.Logins(), Login{User: "app", Clients: 1, OldHosts: []string{"127.0.0.1"}})
	app.do("AUTH app second", "+OK\r\n")
	require.Zero(t, old())
}
