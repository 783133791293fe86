package access

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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
