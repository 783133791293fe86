package command_test

import (
	"fmt"
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// BenchmarkReply encodes replies into a reused buffer, as a connection does. It should not allocate.
func BenchmarkReply(b *testing.B) {
	value := make([]byte, 256)
	for name, encode := range map[string]func(*command.Reply){
		"ok":    (*command.Reply).OK,
		"int":   func(r *command.Reply) { r.Int(1_234_567) },
		"value": func(r *command.Reply) { r.Bulk(value) },
		"null":  (*command.Reply).Null,
		"array": func(r *command.Reply) {
			r.Array(16)
			for range 16 {
				r.Bulk(value)
			}
		},
	} {
		for _, proto := range []uint8{2, 3} {
			b.Run(fmt.Sprintf("%s/RESP%d", name, proto), func(b *testing.B) {
				r := &command.Reply{Proto: proto}
				b.ReportAllocs()
				for b.Loop() {
					r.Reset()
					encode(r)
				}
			})
		}
	}
}
