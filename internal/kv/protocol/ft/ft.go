// Package ft implements the FT commands of the Redis protocol on top of a node's indexes: their arguments, replies and errors.
//
// Client libraries read some replies by position, and compare the texts of some errors, so those are as in Redis.
package ft

import (
	"errors"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
)

// Handler executes a command whose arity has been checked. It blocks. It appends a reply unless it returns an error.
type Handler func(s *Session, args [][]byte, r *command.Reply) error

// ErrorReply returns the reply for the error of a Handler. The errors of Redis's search start with a capital, and have no code.
func ErrorReply(err error) string {
	var verbatim verbatimError
	if text := err.Error(); errors.As(err, &verbatim) || strings.ToLower(text[:1]) != text[:1] {
		return text
	}
	return "ERR " + err.Error()
}

// verbatimError is an error that gets no code, however it starts.
type verbatimError string

func (e verbatimError) Error() string { return string(e) }

// ifNoIndex gives indexapi.ErrNoIndex the text that the clients of a command expect.
func ifNoIndex(err error, text string) error {
	if errors.Is(err, indexapi.ErrNoIndex) {
		return verbatimError(text)
	}
	return err
}
