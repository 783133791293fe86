package command_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestNewTablePanicsOnInvalidSpec(t *testing.T) {
	spec := func(change func(*command.Spec)) *command.Spec {
		s := &command.Spec{Name: "new", Group: "hash", KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess)}
		change(s)
		return s
	}
	valid := spec(func(*command.Spec) {})
	require.Equal(t, []string{"@hash", "@slow"}, command.NewTable([]*command.Spec{valid}).Lookup([]byte("NEW")).Categories())
	for errMsg, family := range map[string][]*command.Spec{
		"command: the table has 'new' twice":                       {spec(func(*command.Spec) {}), spec(func(*command.Spec) {})},
		"command: 'new': it already belongs to another table":      {valid},
		"command: 'new': its group 'hashes' has no ACL category: ": {spec(func(s *command.Spec) { s.Group = "hashes" })},
		"command: 'new': a key has none of the flags KeyRO, ": {spec(func(s *command.Spec) {
			s.KeySpecs = command.OneKey(command.KeyAccess)
		})},
	} {
		func() {
			defer func() { require.Contains(t, recover(), errMsg) }()
			command.NewTable(family)
		}()
	}
}
