package textfile

import (
	"bytes"
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// SplitCommand splits a line into words as redis-cli does. It rejects a zero byte, after which redis-cli would drop the rest.
func SplitCommand(line []byte) ([][]byte, error) {
	words, ok := command.SplitWords(nil, line)
	if !ok || bytes.IndexByte(line, 0) >= 0 {
		return nil, errors.New(`unbalanced quotes or a zero byte: write "it's" for a word with a quote, and "\x00" for the byte`)
	}
	return words, nil
}
