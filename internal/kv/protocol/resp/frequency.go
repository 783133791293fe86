package resp

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

var objectFreqSpec = catalog.Commands.Lookup([]byte("object")).Subcommand([]byte("freq"))

// raiseFrequency replaces the reply to OBJECT FREQ for a hot key. The store counts only to 3, which is enough for eviction, but not for
// redis-cli --hotkeys.
func (s *Server) raiseFrequency(call *command.Call) {
	if s.options.KeyFrequency == nil || !bytes.HasPrefix(call.Out.Buf, []byte(":")) {
		return
	}
	if frequency := s.options.KeyFrequency(call.Args[2]); frequency > 0 {
		call.Out.Buf = call.Out.Buf[:0]
		call.Out.Int(int64(frequency))
	}
}
