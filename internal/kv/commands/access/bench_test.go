package access

import (
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"testing"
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
