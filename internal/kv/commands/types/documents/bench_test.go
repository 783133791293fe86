package documents_test

import (
	"strings"
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

// BenchmarkCommands measures JSON commands on documents of 1 KiB and 1 MB, and the string commands for the same text.
func BenchmarkCommands(b *testing.B) {
	small, large := inventory(13), inventory(12_500)
	for _, test := range []struct{ name, line string }{
		{"1KiB/SET", "SET string " + small},
		{"1KiB/JSON.SET", "JSON.SET small $ " + small},
		{"1KiB/JSON.SET_with_spaces", "JSON.SET small $ " + strings.NewReplacer(",", ",·", ":", ":·").Replace(small)},
		{"1KiB/GET", "GET string"},
		{"1KiB/JSON.GET", "JSON.GET small $"},
		{"1KiB/JSON.GET_path", "JSON.GET small $.items[6].name"},
		{"1KiB/JSON.NUMINCRBY", "JSON.NUMINCRBY small $.items[6].count 1"},
		{"1MB/JSON.SET", "JSON.SET large $ " + large},
		{"1MB/JSON.GET_path", "JSON.GET large $.items[6000].name"},
		{"1MB/JSON.GET_filter", "JSON.GET large $.items[?(@.id==6000)].name"},
		{"1MB/JSON.NUMINCRBY", "JSON.NUMINCRBY large $.items[6000].count 1"},
	} {
		b.Run(test.name, func(b *testing.B) {
			c, args := catalogtest.NewContext(), catalogtest.Args(test.line)
			for i, arg := range args {
				args[i] = []byte(strings.ReplaceAll(string(arg), "·", " "))
			}
			run(c, "SET string "+small, 2)
			run(c, "JSON.MSET small $ "+small+" large $ "+large, 2)
			call := callOf(args, 2)
			catalogtest.Measure(b, func(int) {
				call.Out.Reset()
				call.Run(c)
			})
			if call.Out.IsError() {
				b.Fatalf("%s", call.Out.Buf)
			}
		})
	}
}
