package access

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

func TestPrefixNeedsAPatternThatCoversAllItsKeys(t *testing.T) {
	args := [][]byte{[]byte("ft.info"), []byte("index")}
	spec := catalog.Commands.Lookup(args[0])
	for _, c := range []struct {
		rules, prefix  string
		reads, deletes bool
	}{
		{"~*", "", true, true},
		{"%R~*", "", true, false},
		{"%R~*", "bike:", true, false},
		{"%RW~*", "bike:", true, true},
		{"%W~*", "bike:", false, false},
		{"%R~* %W~bike:*", "bike:", true, true},
		{"%R~bike:*", "bike:red:", true, false},
		{"~bike:*", "bike", false, false},
		{"~bike:*", "", false, false},
		{"~bike:", "bike:", false, false},
		{`~bike\[1\]:*`, "bike[1]:", true, true},
		{"~*:bike:*", "shop:bike:", true, true},
		{"~*:bike:*", "shop:", false, false},
		{"~*:bike", "shop:bike", false, false},
		{`~bike\*`, "bike*", false, false},
		{`~bike\\*`, `bike\`, true, true},
		{"~bike[*", "bike*", false, false},
	} {
		user := withUsers(t, Open(), "joe on +@all "+c.rules).User("joe")
		assert.Equal(t, c.reads, user.CheckPrefixes(0, spec, args, []string{c.prefix}, false) == nil, "%s reads %q", c.rules, c.prefix)
		assert.Equal(t, c.deletes, user.CheckPrefixes(0, spec, args, []string{c.prefix}, true) == nil, "%s deletes %q", c.rules, c.prefix)
	}
}
