package ring

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestRulesMatchTheStartOfAKey(t *testing.T) {
	for _, test := range []struct{ rules, key, group string }{
		{"bull:*:", "bull:mail:12:logs", "bull:mail:"},
		{"bull:*:", "bull:mail", ""},
		{"bull:*:", "a:bull:mail:1", ""},
		{"bull:*:", "bull:mail:{tag}", ""},
		{"bull:*:", "bull:mail:{}", "bull:mail:"},
		{"user:*", "user:42", "user:42"},
		{"user:*", "user:42:cart", "user:42"},
		{"rq:", "rq:job:1", "rq:"},
		{"jobs/*/", "jobs/a:b/c/d", "jobs/a:b/"},
		{"*→", "é€→x", "é€→"},
		{"*", ":x", ""},
		{"app: app:cache:*", "app:cache:7:x", "app:cache:7"},
		{"app: app:cache:*", "app:queue:7", "app:"},
	} {
		layout, err := Grouped(strings.Fields(test.rules)...)
		require.NoError(t, err)
		require.Equal(t, test.group, string(layout.Group([]byte(test.key))), test)
		want := Slot([]byte(test.key))
		if test.group != "" {
			want = Slot([]byte("{" + test.group + "}"))
		}
		stored := layout.AppendStoredKey(nil, 0, []byte(test.key))
		require.Equal(t, want, Slot(stored), test)
		require.Equal(t, Slot([]byte(test.key)), ClientSlot(stored), test)
	}
}

func TestRulesAreCheckedAndHaveNoOrder(t *testing.T) {
	for rule, problem := range map[string]string{
		"": "is empty", "a**": `has "**"`, "{a}": "has a brace", "a\n": "control character", "\xff": "not UTF-8",
		strings.Repeat("é", MaxKeyGroupLength+1): "the limit is 128 characters",
	} {
		_, err := Grouped("fine:", rule)
		require.ErrorContains(t, err, problem)
	}
	var many []string
	for i := range MaxKeyGroups + 1 {
		many = append(many, strconv.Itoa(i))
	}
	_, err := Grouped(many...)
	require.ErrorContains(t, err, "the limit is 64")

	one, _ := Grouped("b c", "a", "b c")
	other, _ := Grouped("a", "b c")
	require.Equal(t, one, other)
	require.Equal(t, []string{"a", "b c"}, one.KeyGroups())
	require.True(t, one.IsKnown())
	require.False(t, Layout(groupsMarker+"b\na\n").IsKnown())
}

func TestAKeyHasOneStoredNameInEachLayout(t *testing.T) {
	layouts := rapid.Custom(func(t *rapid.T) Layout {
		if rapid.IntRange(0, 3).Draw(t, "kind") == 0 {
			return Whole
		}
		layout, err := Grouped(rapid.SliceOfN(rapid.StringMatching(`(\*?[ab:]){1,2}\*?`), 0, 3).Draw(t, "rules")...)
		require.NoError(t, err)
		return layout
	})
	rapid.Check(t, func(t *rapid.T) {
		from, to := layouts.Draw(t, "from"), layouts.Draw(t, "to")
		database, name := rapid.IntRange(0, 1).Draw(t, "database"), rapid.StringMatching(`[ab:{}]{0,6}`).Draw(t, "name")
		before, after := from.AppendStoredKey(nil, database, []byte(name)), to.AppendStoredKey(nil, database, []byte(name))
		gotDatabase, gotName := ParseStoredKey(before)
		require.Equal(t, []any{database, database, name}, []any{gotDatabase, Database(before), string(gotName)})
		require.Equal(t, from.IsSinglePartition(database), IsSinglePartition(before))
		require.Equal(t, string(after), string(to.Convert(before)))
		require.Equal(t, string(before) != string(after), to.IsForeign(before))
		if r := RegroupingOf(from, to); !r.IsZero() {
			moves := string(before) != string(after)
			require.Equal(t, []bool{moves, moves}, []bool{r.Moves(before), r.Moves(after)})
		}
		if from != to {
			require.Equal(t, from, NewLayoutChange(1, from, to).From())
		}
	})
}
