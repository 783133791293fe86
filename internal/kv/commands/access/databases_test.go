package access

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestDatabaseRulesSurviveEncodingAndRestore(t *testing.T) {
	rules := []string{"on", ">p", "DB=9", "db=3,01,3,99", "(resetdbs +get)", "(+set)"}
	users, err := Open().Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "u", Rules: rules}}})
	require.NoError(t, err)
	require.False(t, Open().HasDatabaseRules())
	restored, err := Decode(users.Restored(true).Encode())
	require.NoError(t, err)
	require.True(t, restored.HasDatabaseRules())
	require.Equal(t, "on sanitize-payload resetchannels db=1,3,99 -@all (resetchannels resetdbs -@all +get) (resetchannels -@all +set)",
		strings.Join(restored.User("u").rules(false), " "))
}

func TestLimitToDatabasesCoversSelectors(t *testing.T) {
	limit := func(text string, databases ...int32) (string, error) {
		rules, err := ParsePermissions(text)
		require.NoError(t, err)
		rules, err = LimitToDatabases(rules, databases)
		return strings.Join(rules, " "), err
	}
	rules, err := limit("~a +get (~b +set) ()", 2, 1)
	require.NoError(t, err)
	require.Equal(t, "db=1,2 ~a +get (db=1,2 ~b +set) (db=1,2 )", rules)
	rules, err = limit("db=4 +get")
	require.NoError(t, err)
	require.Equal(t, "db=4 +get", rules)
	for _, text := range []string{"ALLDBS", "db=3", "(+get alldbs)", "resetdbs"} {
		_, err = limit(text, 1)
		require.ErrorIs(t, err, cluster.ErrInvalid, text)
	}
}
