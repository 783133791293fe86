// Package sorting implements SORT and SORT_RO for lists, sets and sorted sets.
package sorting

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	category   = command.CategorySet | command.CategorySortedSet | command.CategoryList | command.CategoryDangerous
	complexity = "O(N*log(N)) for N elements, or O(N) for N elements returned without sorting"
)

var difference = fmt.Sprintf("On the cluster port, a BY or GET pattern that contains * must start with the key's hash tag, "+
	"such as {tag}, except in a single-partition database. Sorts at most 1,048,576 elements, and the result is limited to %d MiB.",
	command.MaxReplyBytes>>20)

// sortFormat returns the batch format that a call requires. Resolving patterns in databases other than 0 needs format
// 4.
func sortFormat(args [][]byte) int {
	if ring.HasDatabasePrefix(args[1]) {
		return formats.Databases
	}
	return formats.Collections
}

// Commands lists SORT and SORT_RO.
var Commands = []*command.Spec{
	{
		Name: "sort", Arity: -2, Format: formats.Collections, Group: "generic",
		Flags: command.Write | command.DenyOOM, Scope: command.Key, Category: category,
		KeySpecs: append(readKeySpecs, command.KeySpec{
			Flags: command.KeyOW | command.KeyUpdate, Begin: 2, Step: 1, After: "STORE", Skip: map[string]int{"BY": 1, "GET": 1, "LIMIT": 2},
			Notes: "For the optional STORE keyword. It is marked 'unknown' because the keyword can appear anywhere in the argument array",
		}),
		Run: sortAndStore, Length: storedLength, OptionFormat: sortFormat,
		CrossPartitionHooks: command.CrossPartitionHooks{MayAccessUndeclared: true, AccessesUndeclared: leavesSlot},
		Cost:                cost,
		Docs: command.Docs{
			Syntax: "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]",
			Since:  "1.0.0", Complexity: complexity,
			Summary: "Sorts a list, set or sorted set by its elements or by external keys, and returns or stores the elements or the values " +
				"looked up with GET.",
			Difference: difference + " Use SORT_RO unless you need STORE, because SORT is written to the log.",
		},
	},
	{
		Name: "sort_ro", Arity: -2, Format: formats.Collections, Group: "generic",
		Flags: command.ReadOnly, Scope: command.Key, Category: category,
		KeySpecs:            readKeySpecs,
		Run:                 sortAndReply,
		CrossPartitionHooks: command.CrossPartitionHooks{MayAccessUndeclared: true, AccessesUndeclared: leavesSlot},
		Cost:                readCost,
		Docs: command.Docs{
			Syntax: "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
			Since:  "7.0.0", Complexity: complexity,
			Summary:    "SORT without STORE, so that replicas can serve it.",
			Difference: difference,
		},
	},
}

var readKeySpecs = []command.KeySpec{
	{Flags: command.KeyRO | command.KeyAccess, Begin: 1, Step: 1},
	{
		Flags: command.KeyRO | command.KeyAccess, ReadsPatternKeys: readsUndeclaredKeys,
		Notes: "For the optional BY/GET keyword. It is marked 'unknown' because the key names derive from the content of the key we sort",
	},
}
