package redisimport

import (
	"bufio"
	"errors"
	"io"

	"github.com/ringkv/ringkv/internal/respclient"
)

// commandReader reads commands from a replication stream or an encoded pipeline.
type commandReader struct {
	in    *bufio.Reader
	reply respclient.Reply
	args  [][]byte
}

// errTruncated means that the last command is incomplete.
var errTruncated = errors.New("it ends in the middle of a command")

// next returns the arguments of the next command, or io.EOF at the end. They are valid until the next call.
func (r *commandReader) next() ([][]byte, error) {
	for {
		first, err := r.in.Peek(1)
		if err != nil {
			return nil, err
		}
		if first[0] != '#' && first[0] != '\r' && first[0] != '\n' { // skip annotations and blank lines
			break
		}
		if _, err := r.in.ReadSlice('\n'); errors.Is(err, io.EOF) {
			return nil, errTruncated
		} else if err != nil {
			return nil, err
		}
	}
	switch err := r.reply.Read(r.in); {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errTruncated
	case err != nil:
		return nil, err
	case r.reply.Kind != respclient.Array || len(r.reply.Elements) == 0:
		return nil, respclient.ErrProtocol
	}
	r.args = r.args[:0]
	for i := range r.reply.Elements {
		r.args = append(r.args, r.reply.Elements[i].Text)
	}
	return r.args, nil
}
