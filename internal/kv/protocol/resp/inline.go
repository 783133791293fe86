package resp

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// inline parses an inline command, a line of space-separated words. For an empty line it returns true and appends no
// arguments.
func (p *parser) inline(args [][]byte) ([][]byte, bool, error) {
	rest := p.buf[p.next:]
	end := bytes.IndexByte(rest, '\n')
	if end < 0 {
		if len(rest) > maxLine {
			return args, false, protocolError("too big inline request")
		}
		return args, false, nil
	}
	p.next += end + 1
	p.start = p.next
	line := bytes.TrimSuffix(rest[:end], []byte{'\r'})
	args, ok := command.SplitWords(args, line)
	if !ok {
		return args, false, protocolError("unbalanced quotes in request")
	}
	return args, true, nil
}
