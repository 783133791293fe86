package redisconf

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/settings"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

// probe is the user with which the tests log in.
const probe = "\nuser probe on >probe +@all\n"

func redisProgram(t *testing.T) string { return redistest.Release(t, "redis-server", "8.8.0") }

func startRedis(t *testing.T, path string) *respclient.Conn {
	address := redistest.StartWith(t, redistest.Options{Program: redisProgram(t), Dir: filepath.Dir(path), Flags: []string{"--include", path}})
	conn, err := respclient.Dial(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.LogIn(t.Context(), respclient.Login{User: "probe", Password: "probe"}))
	return conn
}

// requireSame compares a file with the server that has loaded it.
func requireSame(t *testing.T, path string, conn *respclient.Conn, input any) {
	t.Helper()
	theirs, err := ReadServer(t.Context(), conn, "redis")
	require.NoError(t, err, "%q", input)
	ours, err := ReadFile(path, nil)
	require.NoError(t, err, "%q", input)
	setByTest := []string{"bind", "dir", "logfile", "maxclients", "port", "repl-diskless-sync-delay", "save"}
	for _, s := range settings.All() {
		if !slices.Contains(setByTest, s.Name) {
			require.Equal(t, theirs.Value(s.Name), ours.Value(s.Name), "%s in %q", s.Name, input)
		}
	}
	want := rulesOf(theirs)
	if d := theirs.User("default"); ours.User("default") == nil && d.Unrestricted() && !d.NeedsPassword() {
		delete(want, "default")
	}
	require.Equal(t, want, rulesOf(ours), "%q", input)
}

func TestFilesMeanTheSameAsInRedis(t *testing.T) {
	for _, f := range []files{
		{
			"redis.conf": "hz 11\ntimeout 1\ninclude DIR/d/[!sx]*\ninclude DIR/none/*\ntimeout 4\ndir DIR/d\ninclude x\ninclude x" + probe,
			"d/10":       "hz 12\ntimeout 2\n", "d/9": "hz 13\n", "d/.hidden": "maxmemory 1g\n", "d/x": "slave-priority 3\n", "x": "hz 14\n",
		},
		{"redis.conf": "user default on >declared ~a +get\nrequirepass replaced" + probe},
		{"redis.conf": "user a on (~a +get) (resetchannels &b)\nuser b reset\nuser c resetchannels\nacl-pubsub-default allchannels" + probe},
		{"redis.conf": `user "a" on ">two words" >"\xe4" "(~a +get)" ""` + "\nlist-max-ziplist-entries 5\nsave\nrequirepass #1" + probe},
		{"redis.conf": "aclfile u.acl", "u.acl": "user default off\r\nuser a  on >\"quoted\" >it's >back\\slash\r" + probe},
	} {
		path := f.write(t)
		requireSame(t, path, startRedis(t, path), f)
	}
}

func TestBadLinesAreBadForRedisToo(t *testing.T) {
	for line := range badLines {
		path := files{"redis.conf": "port 0\n" + line}.write(t) // without a port, Redis also ends if the line is valid
		out, _ := exec.CommandContext(t.Context(), redisProgram(t), path).CombinedOutput()
		require.Regexp(t, "FATAL CONFIG|Unresolved Configuration|can't open config file|ACL errors|loading ACLs", string(out), line)
	}
}

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

func TestRandomSpellingsMeanTheSameAsInRedis(t *testing.T) {
	r := seeds.Rand(t)
	spell := func(word string) string {
		word = pick(r, word, strings.ToUpper(word))
		return pick(r, word, `"`+word+`"`, `'`+word+`'`, word[:1]+`"`+word[1:]+`"`, fmt.Sprintf(`"\x%02x%s"`, word[0], word[1:]))
	}
	for range long.Pick(5, 200) {
		text := probe
		for range 12 {
			size := fmt.Sprint(1+r.IntN(999), pick(r, "", "b", "k", "kb", "m", "Mb", "g", "gB"))
			name, value, _ := strings.Cut(pick(r, "hash-max-ziplist-value "+size, "hash-max-listpack-value "+size, "stream-node-max-bytes "+size,
				"maxmemory-policy allkeys-lfu", "slave-read-only no", "maxmemory-clients 5%", `requirepass a\n#ä`, `masterauth \\\x41\x4`), " ")
			text += pick(r, "", " ", "\t", "# it's ") + spell(name) + pick(r, " ", "\t", "  ") + spell(value) + pick(r, "\n", "\r\n", " \n\n")
		}
		t.Run("", func(t *testing.T) {
			path := files{"redis.conf": text}.write(t)
			requireSame(t, path, startRedis(t, path), text)
		})
	}
}

// Each selector ends with a parenthesis and a space, because ACL LOAD in Redis 8.8.0 crashes on one that it considers unclosed.
func TestRandomACLFilesMeanTheSameAsInRedis(t *testing.T) {
	r, path := seeds.Rand(t), files{"redis.conf": "aclfile u.acl", "u.acl": probe}.write(t)
	conn := startRedis(t, path)
	for range long.Pick(200, 20_000) {
		text := probe + pick(r, "", " ") + "user " + pick(r, "a", "default", "Ä_b", `"q"`)
		for range r.IntN(7) {
			text += pick(r, " ", " ", "  ", "\t ") + pick(r, "on", "OFF", "nopass", "reset", ">pw", "<pw", `>"pw"`, ">it's", ">\xe4", ">a\tb",
				"#"+hashOf("pw"), "!"+hashOf("pw"), "#12", "~*", "~A:*", "%R~b", "&c", "allchannels", "+GET", "-@all", "+@read", "+config|get",
				"(~x +set) ", "( +get ) ", "+nosuch", "word")
		}
		text += pick(r, "", "\n", "\r\n")
		require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(path), "u.acl"), []byte(text), 0o600))
		_, refused := conn.Do(t.Context(), "ACL", "LOAD")
		if refused == nil {
			requireSame(t, path, conn, text)
			continue
		}
		require.ErrorContains(t, refused, "u.acl:3", "%q", text)
		if _, err := ReadFile(path, nil); !strings.ContainsAny(text, "\"\t") {
			require.ErrorContains(t, err, "u.acl:3: ", "%q: %v", text, refused)
		}
	}
}
