package access

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

// BenchmarkCheck measures the permission check for a user with key patterns.
func BenchmarkCheck(b *testing.B) {
	u := withUsers(b, Open(), "app on >a ~cart:* ~key:* +@read +@write +@connection -@dangerous").User("app")
	for _, args := range [][][]byte{{[]byte("GET"), []byte("key:000000000012")}, {[]byte("SET"), []byte("key:000000000012"), []byte("v")}} {
		spec := catalog.Commands.Lookup(args[0])
		b.Run(spec.Name, func(b *testing.B) {
			for b.Loop() {
				if u.Check(0, spec, args) != nil {
					b.Fatal("the command should be allowed")
				}
			}
		})
	}
}

// BenchmarkAddUser measures what a node does for one new user when the list is nearly full.
func BenchmarkAddUser(b *testing.B) {
	var change cluster.ChangeUsers
	for i := range maxUsers - 1 {
		rules := []string{"on", ">password", "+@read"}
		for pattern := range 20 {
			rules = append(rules, fmt.Sprintf("~team%d:kind%d:*", i, pattern))
		}
		change.Set = append(change.Set, cluster.SetUser{Name: fmt.Sprint("user", i), Rules: rules})
	}
	last := change.Set[0]
	change.Set = change.Set[1:]
	users, err := Open().Apply(change)
	require.NoError(b, err)
	for b.Loop() {
		next, err := users.Apply(cluster.ChangeUsers{Set: []cluster.SetUser{last}})
		require.NoError(b, err)
		next, err = DecodeAfter(users, next.Encode())
		require.NoError(b, err)
		next.Status()
	}
}
