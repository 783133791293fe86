package command_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
)

// TestRoutingUsesAllKeySpecs checks that keys found by later key specs also determine where a call is routed and whether
// it can be executed.
func TestRoutingUsesAllKeySpecs(t *testing.T) {
	read := command.KeySpec{Flags: command.KeyRO, Begin: 1, Step: 1}
	store := command.KeySpec{Flags: command.KeyOW, Begin: 2, After: "STORE", Skip: map[string]int{"LIMIT": 2, "BY": 1}}
	counted := command.KeySpec{Flags: command.KeyRO, Begin: 2, ByCount: true, Step: 1}
	for _, test := range []struct {
		line  string
		spec  command.KeySpec
		keys  []int
		spans bool
	}{
		{"sort {a}1", store, []int{1}, false},
		{"sort {a}1 LIMIT 0 5 store {a}2", store, []int{1, 6}, false},
		{"sort {a}1 STORE {b}2", store, []int{1, 3}, true},
		{"sort {a}1 STORE {b}2 STORE {a}3", store, []int{1, 5}, false},
		{"sort {a}1 BY STORE ASC", store, []int{1}, false},
		{"sort {a}1 STORE", store, []int{1}, false},
		{"zunionstore {a}1 2 {a}2 {a}3 WEIGHTS 1 2", counted, []int{1, 3, 4}, false},
		{"zunionstore {a}1 2 {a}2 {b}3", counted, []int{1, 3, 4}, true},
		{"zunionstore {a}1 3 {a}2 {b}3", counted, []int{1}, false},
	} {
		args := catalogtest.Args(test.line)
		spec := &command.Spec{
			Name: string(args[0]), Group: "generic", Arity: -2, Scope: command.Key, KeySpecs: []command.KeySpec{read, test.spec},
		}
		command.NewTable([]*command.Spec{spec})
		var keys []int
		for _, k := range spec.KeyArgs(args) {
			keys = append(keys, k.Index)
		}
		require.Equal(t, test.keys, keys, test.line)
		call := command.NewCall(spec, args, 2)
		require.Equal(t, test.spans, catalogtest.Router(16).Route(nil, call)[0].Partition == routing.MultiPartition, test.line)
	}
}
