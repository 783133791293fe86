package access

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

func TestACLListOfNewerServersIsAccepted(t *testing.T) {
	for _, line := range []string{
		"on sanitize-payload resetchannels alldbs -@all +get (resetchannels alldbs -@all +set)",
		"on ~* +@all -@array -@json -delex -json.set -json.numpowby -ft.explain -ts.add -client|import-source -commandlog|reset",
		"on ~* -@all +xackdel +vadd +arset",
	} {
		require.NoError(t, newUser("u").applyRules(strings.Fields(line), false), line)
	}
	require.Equal(t, rulesOf("on", "+get"), rulesOf("on", "alldbs", "+get"))
	for _, rule := range []string{"db=1,2", "resetdbs", "(db=0 +get)"} {
		require.NoError(t, newUser("u").applyRules(strings.Fields(rule), false), rule)
	}
	require.Contains(t, rulesOf("+nosuch.command"), problemUnknown)
}

func TestCategoriesOfBuiltInModules(t *testing.T) {
	for rules, allowed := range map[string]string{"+@json": "json.set", "+@read": "json.get", "+@connection -@dangerous": "module|list"} {
		u := newUser("u")
		require.NoError(t, u.applyRules(strings.Fields(rules), false))
		name, sub, isSub := strings.Cut(allowed, "|")
		spec := catalog.Commands.Lookup([]byte(name))
		if isSub {
			spec = spec.Subcommand([]byte(sub))
		}
		u.selectors[0].resolve()
		require.True(t, u.selectors[0].has(spec.ID), rules)
	}
}
