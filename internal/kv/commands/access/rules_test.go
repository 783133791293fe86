package access

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/seeds"
)

// rulesOf applies rules to a new user and returns the ACL LIST output or the error.
func rulesOf(rules ...string) string {
	u := newUser("u")
	if err := u.applyRules(rules, false); err != nil {
		return err.Error()
	}
	return strings.Join(u.Rules(), " ")
}

// The expected values come from Redis 7.2.11, except for the wording of some errors.
func TestRulesMatchRedis(t *testing.T) {
	const none = "off sanitize-payload resetchannels -@all"
	for rules, want := range map[string]string{
		"":                                none,
		"+get -@all +@read -get +get":     none + " +@read +get",
		"+@all -get +get":                 "off sanitize-payload resetchannels +@all +get",
		"-get -@read +@read":              none + " -get +@read",
		"+config|get +config -config|set": none + " +config -config|set",
		"+config|get -config|get":         none + " -config|get",
		"+select|0 +select|1":             none + " +select|0 +select|1",
		"+select|0 +select":               none + " +select",
		"+@READ +GeT":                     none + " +@read +get",
		"+GET|É":                          none + " +get|É",
		"+debug|object":                   none + " +debug|object",
		"+xgroup +xgroup|create +@hash":   none + " +xgroup +xgroup|create +@hash",
		"~a %R~a %W~b %rw~c %R~* &x &y":   "off sanitize-payload ~a %W~b ~c %R~* resetchannels &x &y -@all",
		"%R~a %W~a":                       "off sanitize-payload ~a resetchannels -@all",
		"~a allkeys":                      "off sanitize-payload ~* resetchannels -@all",
		"(+get ~x) ( +set ~y ) (~x)":      none + " (~x resetchannels -@all +get) (~y resetchannels -@all +set) (~x resetchannels -@all)",
		"() clearselectors ()":            none + " (resetchannels -@all)",
		"on nopass skip-sanitize-payload": "on nopass skip-sanitize-payload resetchannels -@all",
		"on nopass ~* +@all &* reset":     none,
		">x nopass":                       "off nopass sanitize-payload resetchannels -@all",
		"nopass >x": "off sanitize-payload #2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881 " +
			"resetchannels -@all",
		">x <x >x resetpass": none,
		"+nosuch":            "Error in ACL SETUSER modifier '+nosuch': " + problemUnknown,
		"+@nosuch":           "Error in ACL SETUSER modifier '+@nosuch': " + problemUnknown,
		"+config|nosuch":     "Error in ACL SETUSER modifier '+config|nosuch': " + problemUnknown,
		"+ringkv.read":       "Error in ACL SETUSER modifier '+ringkv.read': " + problemUnknown,
		"-select|0":          "Error in ACL SETUSER modifier '-select|0': " + problemUnknown,
		"+config|get|x":      "Error in ACL SETUSER modifier '+config|get|x': " + problemFirstArg,
		"+get|":              "Error in ACL SETUSER modifier '+get|': " + problemSyntax,
		"foo":                "Error in ACL SETUSER modifier 'foo': " + problemSyntax,
		")":                  "Error in ACL SETUSER modifier ')': " + problemSyntax,
		"(on)":               "Error in ACL SETUSER modifier '(on)': " + problemSyntax,
		"%~a":                "Error in ACL SETUSER modifier '%~a': " + problemSyntax,
		"%X~a":               "Error in ACL SETUSER modifier '%X~a': " + problemSyntax,
		"%R":                 "Error in ACL SETUSER modifier '%R': " + problemSyntax,
		"~* ~a":              "Error in ACL SETUSER modifier '~a': " + problemAllKeys,
		"&* &a":              "Error in ACL SETUSER modifier '&a': " + problemAllChannels,
		"(+get ~x":           "Error in ACL SETUSER modifier '(+get ~x': the parenthesis is not closed",
		"#abc":               "Error in ACL SETUSER modifier '#(redacted)': " + problemHash,
		"!abc":               "Error in ACL SETUSER modifier '!(redacted)': " + problemHash,
		"<secret":            "Error in ACL SETUSER modifier '<(redacted)': " + problemNoSuch,
		">":                  "Error in ACL SETUSER modifier '>(redacted)': " + problemEmpty,
		"#e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855": "Error in ACL SETUSER modifier '#(redacted)': " + problemEmpty,
		"~\xff": "Error in ACL SETUSER modifier '~\xff': " + problemText,
	} {
		require.Equal(t, want, rulesOf(strings.Fields(rules)...), rules)
	}
	require.Equal(t, "Error in ACL SETUSER modifier '~a b': Syntax error", rulesOf("~a b"))
	require.Contains(t, rulesOf(strings.Fields(strings.Repeat(">x >y ", 8)+">1 >2 >3 >4 >5 >6 >7 >8 >9 >10 >11 >12 >13 >14 >15")...),
		"16 passwords")
	require.Contains(t, rulesOf(strings.Fields(strings.Repeat("(~a) ", 128))...), "256 rules")
}

func TestConditionsOnAValueNeedPermissionToRead(t *testing.T) {
	u := newUser("u")
	require.NoError(t, u.applyRules([]string{"%W~k", "+@all"}, false))
	for line, allowed := range map[string]bool{"SET k v": true, "DELEX k": true, "SET k v IFEQ v": false, "DELEX k IFEQ v": false} {
		call := catalogtest.Call(t, line)
		require.Equal(t, allowed, u.Check(0, call.Spec, call.Args) == nil, line)
	}
}

// SORT with BY or GET reads keys whose names are in the key that is sorted.
func TestSortByPatternRequiresAllKeys(t *testing.T) {
	for rules, allowed := range map[string]bool{"~{a}*": false, "%R~*": true, "~*": true, "%W~* ~{a}*": false} {
		u := newUser("u")
		require.NoError(t, u.applyRules(append(strings.Fields(rules), "+sort_ro"), false))
		for line, others := range map[string]bool{
			"SORT_RO {a}l": false, "SORT_RO {a}l BY nosort GET #": false, "SORT_RO {a}l BY {a}w*": true, "SORT_RO {a}l GET {a}w*->f": true,
		} {
			call := catalogtest.Call(t, line)
			denied := u.Explain(0, call.Spec, call.Args)
			require.Equal(t, allowed || !others, denied == nil, "%s: %s", rules, line)
			require.True(t, denied == nil || denied.AllKeys)
		}
	}
}

func TestParsePermissionsRejectsPasswords(t *testing.T) {
	rules, err := ParsePermissions(" ~cart:* %R~price:*  (+get ~x) -@dangerous ")
	require.NoError(t, err)
	require.Equal(t, []string{"~cart:*", "%R~price:*", "(+get", "~x)", "-@dangerous"}, rules)
	for _, text := range []string{">planted", "#planted", "on", "OFF", "nopass", "reset", "resetpass", "+nosuch"} {
		_, err := ParsePermissions("~a " + text)
		require.ErrorIs(t, err, cluster.ErrInvalid, text)
		require.NotContains(t, err.Error(), "planted")
	}
}

// FuzzRulesMakeTheSameUserAgain checks that applying a user's ACL LIST output to a new user yields an equal user.
func FuzzRulesMakeTheSameUserAgain(f *testing.F) {
	for _, seed := range []string{
		"on >p ~a* %R~b +@read -get (+set %W~c &x)",
		"nopass allkeys allcommands -config|set +select|0", "( ~(a) +get|x )", "skip-sanitize-payload &* +@all -@all", "%rW~~ -@all|x",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		u, again := newUser("u"), newUser("u")
		if u.applyRules(strings.Split(text, " "), false) != nil {
			return
		}
		if err := again.applyRules(u.Rules(), false); err != nil || !again.equal(u) || again.unrestricted != u.unrestricted {
			t.Fatalf("%q became %q, then %q, %v", text, u.Rules(), again.Rules(), err)
		}
	})
}

// The fast paths for exact and prefix patterns must agree with the general glob matcher.
func TestPatternsMatchAsInRedis(t *testing.T) {
	random := seeds.Rand(t)
	text := func(letters string, most int) string {
		b := make([]byte, random.IntN(most))
		for i := range b {
			b[i] = letters[random.IntN(len(letters))]
		}
		return string(b)
	}
	for range 50_000 {
		p, key := text(`aab**?[]\`, 6), text("aab", 6)
		fast := newPattern(p, permRead)
		require.Equal(t, command.GlobMatch([]byte(p), []byte(key)), fast.matches([]byte(key)), "%q %q", p, key)
	}
}

// A client that chooses key names must not be able to keep a node busy matching them against its user's patterns.
func TestMatchingAKeyTakesABoundedNumberOfSteps(t *testing.T) {
	key := []byte(strings.Repeat("a", 64<<10))
	for _, text := range []string{
		"*" + strings.Repeat("a", 100) + "b", "*" + strings.Repeat("?", 100) + "b", "*[" + strings.Repeat("b", 100) + "]",
	} {
		p, long := newPattern(text, permRead), append(key[:len(key):len(key)], 'b')
		require.True(t, p.matches(long[len(long)-200:]), "%.20s", text)
		require.True(t, command.GlobMatch([]byte(text), long), "%.20s", text)
		require.False(t, p.matches(long), "matching must hit the step limit before it finds the match: %.20s", text)
	}
	p := newPattern("*:user:*", permRead)
	require.True(t, p.matches(append(key, ":user:1"...)), "an ordinary pattern still matches a long key")
}

// Permissions are derived from the command table, so every spec must declare its categories and key usage.
func TestEveryCommandDeclaresPermissions(t *testing.T) {
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if s.Flags&command.Internal != 0 || s.Scope == command.Connection {
			continue
		}
		categories := map[string]bool{}
		for _, c := range s.Categories() {
			categories[c] = true
		}
		delete(categories, "@fast")
		delete(categories, "@slow")
		require.NotEmpty(t, categories, "%s needs a category", s.FullName)
		require.Equal(t, s.Scope == command.Key || s.Scope == command.Keys, s.HasKeys(), "%s: scope and key specs must agree", s.FullName)
		allowed := permissions(0)
		for _, k := range s.KeySpecs {
			require.NotZero(t, k.Flags&(command.KeyRO|command.KeyRW|command.KeyOW|command.KeyRM), "%s: every key spec needs an access flag",
				s.FullName)
			allowed |= requiredPermissions(k.Flags)
		}
		if s.HasKeys() && s.FullName != "xreadgroup" { // as in Redis, read permission suffices for XREADGROUP
			require.Equal(t, s.IsWrite(), allowed&permWrite != 0, "%s: write flag and key specs must agree", s.FullName)
		}
	}
}
