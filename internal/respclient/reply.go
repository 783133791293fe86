package respclient

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// ErrProtocol indicates data that is not valid RESP2: the peer is not a Redis server, or the connection is out of sync.
// The connection must not be reused.
var ErrProtocol = errors.New("not a valid Redis reply")

// Reply kinds, identified by their first byte.
const (
	Simple  = '+'
	Failure = '-'
	Integer = ':'
	Bulk    = '$'
	Array   = '*'
)

// Limits on announced sizes, checked before memory is allocated.
const (
	maxBulkBytes = 512 << 20
	maxElements  = 1 << 20
	maxDepth     = 32 // of nested arrays
	// initialBulkBytes is the most that is allocated for a bulk string before any of it has arrived.
	initialBulkBytes = 1 << 20
)

// Reply is a RESP2 reply.
type Reply struct {
	Kind byte
	// Null is set for a null bulk string or array.
	Null bool
	// Text is the line of Simple, Failure and Integer, and the bytes of Bulk.
	Text     []byte
	Elements []Reply
}

// Err returns a ServerError if r is an error reply, and nil otherwise.
func (r *Reply) Err() error {
	if r.Kind == Failure {
		return ServerError(r.Text)
	}
	return nil
}

// ServerError is an error reply.
type ServerError string

func (e ServerError) Error() string { return string(e) }

// Prefix returns the error code, which is the first word.
func (e ServerError) Prefix() string {
	prefix, _, _ := strings.Cut(string(e), " ")
	return prefix
}

// Read reads one reply into r, reusing its memory.
func (r *Reply) Read(in *bufio.Reader) error { return r.read(in, 0) }

// read implements Read. depth is the number of enclosing arrays.
func (r *Reply) read(in *bufio.Reader, depth int) error {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return err
	}
	line, ok := bytes.CutSuffix(line, []byte("\r\n"))
	if !ok || len(line) == 0 {
		return fmt.Errorf("%w: %q", ErrProtocol, line)
	}
	r.Kind, r.Null, r.Text, r.Elements = line[0], false, r.Text[:0], r.Elements[:0]
	switch r.Kind {
	case Simple, Failure, Integer:
		r.Text = append(r.Text, line[1:]...)
		return nil
	case Bulk:
		n, err := parseLength(line[1:], maxBulkBytes)
		if r.Null = n < 0; err != nil || r.Null {
			return err
		}
		return r.readBulk(in, n)
	case Array:
		n, err := parseLength(line[1:], maxElements)
		if r.Null = n < 0; err != nil || r.Null {
			return err
		}
		if depth == maxDepth {
			return fmt.Errorf("%w: arrays nested more than %d levels deep", ErrProtocol, maxDepth)
		}
		for range n {
			r.Elements = append(r.Elements, Reply{})
			if err := r.Elements[len(r.Elements)-1].read(in, depth+1); err != nil {
				return err
			}
		}
		return nil
	default:
		if bytes.HasPrefix(line, []byte("HTTP/")) {
			return fmt.Errorf("%w: %q: this is an HTTP port, use the Redis port", ErrProtocol, line)
		}
		return fmt.Errorf("%w: %q", ErrProtocol, line)
	}
}

func (r *Reply) readBulk(in *bufio.Reader, n int) error {
	for size := n + 2; len(r.Text) < size; {
		have := len(r.Text)
		r.Text = slices.Grow(r.Text, min(size-have, max(have, initialBulkBytes)))
		r.Text = r.Text[:min(size, cap(r.Text))]
		if _, err := io.ReadFull(in, r.Text[have:]); err != nil {
			return err
		}
	}
	if !bytes.HasSuffix(r.Text, []byte("\r\n")) {
		return fmt.Errorf("%w: missing terminator after %d bytes", ErrProtocol, n)
	}
	r.Text = r.Text[:n]
	return nil
}

// parseLength parses a length; -1 means null.
func parseLength(digits []byte, limit int) (int, error) {
	n, err := strconv.Atoi(string(digits))
	if err != nil || n < -1 || n > limit {
		return 0, fmt.Errorf("%w: length %q", ErrProtocol, digits)
	}
	return n, nil
}

// Format writes the reply in the human-readable format of redis-cli.
func (r *Reply) Format(w io.Writer) {
	r.format(w, "")
}

func (r *Reply) format(w io.Writer, indent string) {
	switch {
	case r.Null:
		fmt.Fprintln(w, "(nil)")
	case r.Kind == Failure:
		fmt.Fprintf(w, "(error) %s\n", r.Text)
	case r.Kind == Integer:
		fmt.Fprintf(w, "(integer) %s\n", r.Text)
	case r.Kind == Bulk:
		fmt.Fprintf(w, "%q\n", r.Text)
	case r.Kind != Array:
		fmt.Fprintf(w, "%s\n", r.Text)
	case len(r.Elements) == 0:
		fmt.Fprintln(w, "(empty array)")
	default:
		for i := range r.Elements {
			number := fmt.Sprintf("%d) ", i+1)
			if i > 0 {
				fmt.Fprint(w, indent)
			}
			fmt.Fprint(w, number)
			r.Elements[i].format(w, indent+strings.Repeat(" ", len(number)))
		}
	}
}
