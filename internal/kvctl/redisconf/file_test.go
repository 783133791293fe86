package redisconf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

// files holds the contents of files by name. DIR stands for their directory.
type files map[string]string

// write returns the path of redis.conf.
func (f files) write(t *testing.T) string {
	dir := t.TempDir()
	for name, text := range f {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
	}
	return filepath.Join(dir, "redis.conf")
}

func rulesOf(c *Config) map[string][]string {
	rules := map[string][]string{}
	for _, u := range c.Users {
		rules[u.Name()] = u.Rules()
	}
	return rules
}

// badLines are invalid as the second line of a redis.conf, with a part of their error.
var badLines = map[string]string{
	"maxmemroy 1gb":                 `unknown setting "maxmemroy"`,
	"maxmemory 1.5gb":               "such as 1536mb",
	"maxmemory 1 gb":                "remove the spaces",
	"maxmemory 1gb # plenty":        "move the comment",
	"maxmemory":                     "has no value",
	"maxmemory-policy lru":          "allkeys-lru",
	"maxclients 0":                  "between 1 and",
	"appendonly true":               "'yes' or 'no'",
	"save 900":                      "pairs of seconds",
	"notify-keyspace-events Q":      "the letters",
	"client-output-buffer-limit 0":  "number of arguments",
	"rename-command FLUSHALL":       "its new name",
	`requirepass "hunter2`:          "unbalanced quotes",
	"requirepass my hunter2":        "put it in quotes",
	"requirepass\u00a0hunter2":      "invisible character U+00A0",
	"requirepass=hunter2":           "a space and its value",
	"sentinel auth-pass m hunter2":  "configures a Sentinel",
	"include absent.conf":           "cannot find",
	"aclfile absent.acl":            "cannot find",
	"user":                          "user NAME RULE",
	"user a on hunter2":             `rule 2 of user "a"`,
	"user a on #hunter2":            "SHA-256",
	"user a (+get >hunter2":         "not closed",
	"user a on >hunter2 +nosuch":    `"+nosuch"`,
	"user a on >hunter2 # the shop": "move the comment",
}

func TestBadLineIsNamedWithoutItsPassword(t *testing.T) {
	for line, want := range badLines {
		_, err := ReadFile(files{"redis.conf": "# first\r\n" + line + "\r\nhz 1"}.write(t), nil)
		require.ErrorContains(t, err, "redis.conf:2: ", line)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
	for want, f := range map[string]files{
		`redis.conf:1: .*a.conf:2: .*redis.conf" includes itself`: {"redis.conf": "include a.conf", "a.conf": "\ninclude DIR/r*.conf"},
		`u.acl:2: user "a" is declared twice`:                     {"redis.conf": "aclfile u.acl", "u.acl": "user a\nuser a"},
		`u.acl:1: .* must start with "user"`:                      {"redis.conf": "aclfile u.acl", "u.acl": "hz 1"},
		`redis.conf:2: .* together with aclfile`:                  {"redis.conf": "aclfile u.acl\nuser a", "u.acl": ""},
		`redis.conf:1: .* zero byte`:                              {"redis.conf": "requirepass a\x00b"},
		`has no settings or users`:                                {"redis.conf": ""},
		`more than 1000 files`:                                    {"redis.conf": strings.Repeat("include a\n", maxFiles), "a": ""},
	} {
		_, err := ReadFile(f.write(t), nil)
		require.Regexp(t, want, err)
	}
}

func TestCopiedFilesAreFoundNextToTheMainFile(t *testing.T) {
	c, err := ReadFile(files{
		"redis.conf":    "include DIR/etc/conf.d/*.conf\ninclude DIR/etc/absent/*.conf\naclfile DIR/etc/users.acl\nrequirepass pw",
		"conf.d/a.conf": "timeout 5", "users.acl": "include more.acl", "more.acl": "user shop",
	}.write(t), nil)
	require.NoError(t, err)
	require.Equal(t, "5", c.Value("timeout"))
	require.NotNil(t, c.User("shop"))
	require.Equal(t, []string{hashOf("pw")}, c.User("default").Passwords())
	require.Regexp(t, "No file matches .*absent.* Redis ignores that setting", c.Warnings)
}

func TestACLFileMayHaveFormsThatRedisRejects(t *testing.T) {
	const plain = "user shop on >pw ~cart:* +get\n"
	want, err := ReadACLFile("-", strings.NewReader(plain))
	require.NoError(t, err)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(plain)
	require.NoError(t, err)
	for _, text := range []string{
		"\ufeff" + plain, utf16, "# users\r\rUSER shop ON >pw ~cart:* +GET\r", strings.ReplaceAll(plain, " ", "\t"),
		`user "shop" on ">pw" '~cart:*' +get`, ` 1) "user shop on >pw ~cart:* +get"`,
	} {
		got, err := ReadACLFile("-", strings.NewReader(text))
		require.NoError(t, err, text)
		require.Equal(t, rulesOf(want), rulesOf(got), text)
	}
}

func TestAllUnknownSettingsAreNamedAtOnce(t *testing.T) {
	_, err := ReadFile("-", strings.NewReader("first 1\nhz 1\nsecond 2\nmaxmemory x"))
	require.Regexp(t, `(?s):1: unknown setting "first".*:3: unknown setting "second".*:4: invalid maxmemory`, err)
}

func TestSettingsOfForksAndHostedServicesAreKnown(t *testing.T) {
	c, err := ReadFile("-", strings.NewReader(
		"reserved-memory-percent 25\nclose-on-replica-write yes\nserver-threads 4\nrename-commands 'flushall blocked keys hunter2'"))
	require.NoError(t, err)
	require.Len(t, c.Entries, 4)
	require.Equal(t, []string{"-flushall", "-keys"}, c.Denials())
}
