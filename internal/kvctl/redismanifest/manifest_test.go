package redismanifest

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/redisconf"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

var update = flag.Bool("update", false, "rewrite the golden file")

func translate(t *testing.T, text string) (string, error) {
	c, err := redisconf.ReadFile("-", strings.NewReader(text))
	if err != nil {
		return "", err
	}
	out, err := New(c, Options{Name: "shop", Namespace: "web", Source: "redis.conf"}).YAML()
	require.NoError(t, err, "%q", text)
	return string(out), nil
}

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func TestManifestAccountsForEverySetting(t *testing.T) {
	const golden = "testdata/manifest.golden"
	out, err := translate(t, readFile(t, "testdata/redis.conf"))
	require.NoError(t, err)
	require.NotContains(t, out, "hunter2")
	out = regexp.MustCompile(`password: \w{26}\n`).ReplaceAllString(out, "password: RANDOM\n")
	if *update {
		require.NoError(t, os.WriteFile(golden, []byte(out), 0o644))
	}
	require.Equal(t, readFile(t, golden), out)
}

func TestNoClientGainsAccess(t *testing.T) {
	const reachable = "protected-mode no\n"
	for text, want := range map[string]struct {
		open, keepsPassword bool
		standIn             string // the end of its rules
	}{
		"port 6379":                                                         {},
		"bind 0.0.0.0":                                                      {},
		reachable:                                                           {open: true},
		reachable + "bind 127.0.0.1 -::1":                                   {},
		reachable + "bind 127.0.0.1 192.0.2.1":                              {open: true},
		reachable + "port 0\nunixsocket /run/redis":                         {},
		reachable + "requirepass pw":                                        {keepsPassword: true},
		reachable + "user default on >pw ~* +@all":                          {keepsPassword: true},
		reachable + "user default on >pw ~* +@read":                         {standIn: "-@all +@read"},
		reachable + "user default on >pw ~a:* &* +@all":                     {standIn: "~a:* &* +@all"},
		reachable + "user default on >pw ~* &* +@all -flushall":             {standIn: "+@all -flushall"},
		reachable + "user default on nopass +ping":                          {standIn: "-@all +ping"},
		reachable + "user default on ~* &* +@all":                           {},
		reachable + "user default off >pw ~* &* +@all":                      {},
		reachable + "rename-command CONFIG x":                               {standIn: "+@all -config"},
		"requirepass pw\nrename-command FLUSHALL ''\nrename-command ACL ''": {standIn: "+@all -flushall -acl"},
	} {
		out, err := translate(t, text)
		require.NoError(t, err)
		require.Contains(t, out, map[bool]string{true: "mode: Open", false: "mode: Required"}[want.open], text)
		require.Equal(t, want.keepsPassword, strings.Contains(out, "name: shop-access"), text)
		require.Equal(t, want.standIn != "", strings.Contains(out, "name: shop-default\n"), text)
		require.True(t, strings.HasSuffix(out, want.standIn+"\n"), out)
		hasHashes := want.keepsPassword || (want.standIn != "" && strings.Contains(text, "pw"))
		require.Equal(t, hasHashes, strings.Contains(out, "passwordHashes"), text)
	}
}

func TestNothingIsWeakerThanInTheSource(t *testing.T) {
	for text, want := range map[string]struct{ has, lacks string }{
		"appendonly no":                        {"  sync: Always", "  sync: Interval"},
		"appendfsync everysec":                 {"  sync: Always", "  sync: Interval"},
		"maxmemory-policy allkeys-lru":         {"evicts no keys", "  eviction:"},
		"tls-port 6380":                        {"  plain: Allowed", "  plain: Refused"},
		"tls-port 6380\ntls-protocols TLSv1.3": {"tls-protocols is not carried over", "tls-ciphers"},
		"user root on nopass ~* +@all":         {"root has no password, and is left out", "user import"},
	} {
		out, err := translate(t, text)
		require.NoError(t, err)
		require.Contains(t, out, want.has, text)
		require.NotContains(t, out, want.lacks, text)
	}
}

// A damaged file is rejected with its line, or its text stays within the comments and strings of the manifest.
func TestRandomDamageNeverBreaksTheManifest(t *testing.T) {
	r, sample := seeds.Rand(t), readFile(t, "testdata/redis.conf")
	pieces := []string{
		"", " ", "\n", "\r", "\x00", "\xff", "\x1b[2J", "\u0085", "\u2028", "\u202e", `"`, "'", `\`, "(", ")", "#", "-", "99999999",
		`"\nextra: 1" `, `"\rextra: 1" `,
	}
	for range long.Pick(1000, 200_000) {
		text := sample
		for range 1 + r.IntN(2) {
			at := r.IntN(len(text) - 1)
			if r.IntN(2) == 0 {
				at += max(strings.IndexByte(text[at:], '\n'), 0)
			}
			text = text[:at] + pieces[r.IntN(len(pieces))] + text[at+r.IntN(2):]
		}
		out, err := translate(t, text)
		if err != nil {
			require.Regexp(t, `^standard input:\d+: `, err, "%q", text)
			continue
		}
		require.Equal(t, escape.Text(out), out)
		for document := range strings.SplitSeq(out, "\n---\n") {
			var object map[string]any
			require.NoError(t, yaml.UnmarshalStrict([]byte(document), &object), out)
			for key := range object {
				require.True(t, slices.Contains([]string{"apiVersion", "kind", "metadata", "spec", "stringData"}, key), out)
			}
		}
	}
}
