package resp

import (
	"bytes"
	"fmt"
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/storage/buffers"
)

const (
	// maxLine is the longest inline command or length line.
	maxLine = 64 << 10

	minReadBuffer = 4 << 10
	// A buffer that has grown beyond this size is freed after the request.
	maxRetainedInput = 64 << 10
)

// protocolError is an error that is sent to the client before the connection is closed. Its text matches Redis.
type protocolError string

// Error implements error.
func (e protocolError) Error() string { return "Protocol error: " + string(e) }

// tooLongError is the protocolError for a well-formed request that exceeds a size limit.
type tooLongError struct{ protocolError }

// parser splits a byte stream into commands. Arguments point into the buffer, which is not moved or modified until the
// next call to readBuffer.
type parser struct {
	buf  []byte // input; buf[next:] is not yet parsed
	next int
	// start is the offset of the command being parsed.
	start int

	// State of the command being parsed, if it is an array.
	argsLeft int    // 0 between commands
	bulk     int    // length of the current argument; -1 if not yet known
	spans    []span // the arguments so far, relative to start

	maxBulk, maxRequest int
	// unauthenticated enables the lower limits for clients that have not logged in.
	unauthenticated bool
}

// Request limits for unauthenticated clients, as in Redis.
const (
	maxUnauthenticatedArgs = 10
	maxUnauthenticatedBulk = 16 << 10
)

type span struct{ from, to int }

func newParser(maxBulk, maxRequest int) parser {
	return parser{bulk: -1, maxBulk: maxBulk, maxRequest: maxRequest}
}

// readBuffer returns the space to read more input into. It invalidates all arguments returned by command. Beyond
// maxRetainedInput, the buffer grows with the data received, never with an announced length.
func (p *parser) readBuffer() []byte {
	p.shrink()
	if size := p.nextSize(); size > cap(p.buf) {
		p.resize(size)
	} else if p.start > 0 {
		p.moveTo(p.buf[:0])
	}
	return p.buf[len(p.buf):cap(p.buf)]
}

// resize moves the unparsed input to a buffer of another size.
func (p *parser) resize(size int) {
	old := p.buf
	p.moveTo(buffers.Get(size))
	buffers.Put(old)
}

// moveTo moves the unparsed input to the start of buf.
func (p *parser) moveTo(buf []byte) {
	p.buf = append(buf, p.buf[p.start:]...)
	p.next -= p.start
	p.start = 0
}

// shrink frees the memory of a completed large request. It invalidates all arguments returned by command.
func (p *parser) shrink() {
	if p.argsLeft == 0 && cap(p.spans) > maxRetainedArgs {
		p.spans = nil
	}
	if cap(p.buf) > maxRetainedInput && len(p.buf)-p.start < minReadBuffer/2 {
		p.resize(minReadBuffer)
	}
}

// nextSize returns the size of the buffer for the next read.
func (p *parser) nextSize() int {
	rest := len(p.buf) - p.start
	filled := len(p.buf) == cap(p.buf) // the last read filled the buffer
	if (!filled || cap(p.buf) >= maxRetainedInput) && cap(p.buf)-rest >= minReadBuffer/4 {
		return cap(p.buf)
	}
	if filled && cap(p.buf) < maxRetainedInput && p.announced() > maxRetainedInput {
		return maxRetainedInput // each smaller size would take another read
	}
	size := max(minReadBuffer, min(2*cap(p.buf), maxRetainedInput), 2*rest)
	if end := p.announced() + minReadBuffer; p.bulk > maxRetainedInput && p.bulk >= rest/2 && end <= 2*size {
		return end // the request is mostly this argument, so it is likely to end with it
	}
	return size
}

// announced returns the length of the current command, as far as it is known.
func (p *parser) announced() int {
	if p.argsLeft > 0 && p.bulk >= 0 {
		return max(p.next+p.bulk+2, len(p.buf)) - p.start
	}
	return len(p.buf) - p.start
}

// expected returns the known length of the current command and the buffer size that it will need. An announced argument
// counts only once its data has filled a normal-sized buffer.
func (p *parser) expected() (bytes, buffer int) {
	if buffer = p.nextSize(); buffer <= maxRetainedInput {
		return 0, buffer
	}
	bytes = p.announced()
	return bytes, max(buffer, bytes+minReadBuffer)
}

// advance records that n bytes were read into the slice returned by readBuffer.
func (p *parser) advance(n int) { p.buf = p.buf[:len(p.buf)+n] }

// isEmpty reports whether all input has been parsed.
func (p *parser) isEmpty() bool { return p.argsLeft == 0 && p.next == len(p.buf) }

// pending returns the input after the last complete command.
func (p *parser) pending() []byte {
	if p.argsLeft > 0 {
		return p.buf[p.start:]
	}
	return p.buf[p.next:]
}

// discard drops the unparsed input and returns its length.
func (p *parser) discard() int {
	n := len(p.buf) - p.start
	p.start, p.next, p.argsLeft = len(p.buf), len(p.buf), 0
	return n
}

// command appends the arguments of the next command to args. It returns false if the buffer holds no complete command.
// Any error is a protocol error, after which the parser must not be used.
func (p *parser) command(args [][]byte) ([][]byte, bool, error) {
	for p.argsLeft > 0 || p.next < len(p.buf) {
		if p.argsLeft == 0 {
			p.start = p.next
			if p.buf[p.next] != '*' {
				n := len(args)
				args, ok, err := p.inline(args)
				if !ok || err != nil || len(args) > n {
					return args, ok, err
				}
				continue // an empty line
			}
			if ok, err := p.arrayHeader(); !ok {
				return args, false, err
			}
			continue // to the arguments, or the next command after an empty array
		}
		if ok, err := p.arguments(); !ok {
			if err == nil && len(p.buf)-p.start > p.maxRequest {
				err = tooLongError{protocolError(fmt.Sprintf("too big request: a command is limited to %d bytes", p.maxRequest))}
			}
			return args, false, err
		}
		for _, s := range p.spans {
			args = append(args, p.buf[p.start+s.from:p.start+s.to:p.start+s.to])
		}
		return args, true, nil
	}
	p.start = p.next
	return args, false, nil
}

// line returns the next line. As in Redis, a line ends with CR followed by any byte.
func (p *parser) line(what string) (line []byte, ok bool, err error) {
	rest := p.buf[p.next:]
	end := bytes.IndexByte(rest, '\r')
	if end < 0 {
		if len(rest) > maxLine {
			return nil, false, protocolError("too big " + what + " count string")
		}
		return nil, false, nil
	}
	if end+2 > len(rest) {
		return nil, false, nil
	}
	p.next += end + 2
	return rest[:end], true, nil
}

func (p *parser) arrayHeader() (ok bool, err error) {
	line, ok, err := p.line("mbulk")
	if !ok {
		return false, err
	}
	n, ok := parseLength(line[1:])
	if !ok || n > math.MaxInt32 {
		return false, protocolError("invalid multibulk length")
	}
	if p.unauthenticated && n > maxUnauthenticatedArgs {
		return false, protocolError("unauthenticated multibulk length")
	}
	p.argsLeft, p.bulk, p.spans = max(n, 0), -1, p.spans[:0]
	return true, nil
}

// arguments parses arguments until the command is complete.
func (p *parser) arguments() (ok bool, err error) {
	for p.argsLeft > 0 {
		if p.bulk < 0 {
			if p.next < len(p.buf) && p.buf[p.next] != '$' && bytes.IndexByte(p.buf[p.next:], '\r') >= 0 {
				return false, protocolError("expected '$', got '" + printable(p.buf[p.next]) + "'")
			}
			line, ok, err := p.line("bulk")
			if !ok {
				return false, err
			}
			n, ok := parseLength(line[1:])
			switch {
			case !ok || n < 0:
				return false, protocolError("invalid bulk length")
			case p.unauthenticated && n > maxUnauthenticatedBulk:
				return false, protocolError("unauthenticated bulk length")
			case n > p.maxBulk:
				return false, tooLongError{protocolError(fmt.Sprintf("invalid bulk length: %d bytes, an argument is limited to %d",
					n, p.maxBulk))}
			}
			p.bulk = n
		}
		if len(p.buf)-p.next < p.bulk+2 {
			return false, nil
		}
		from := p.next - p.start
		p.spans = append(p.spans, span{from, from + p.bulk})
		p.next += p.bulk + 2
		p.bulk = -1
		p.argsLeft--
	}
	return true, nil
}

// printable returns c in a form that is safe in an error reply.
func printable(c byte) string {
	if c == '\r' || c == '\n' {
		c = ' '
	}
	return string([]byte{c})
}

// parseLength parses a number like string2ll in Redis.
func parseLength(b []byte) (int, bool) {
	if len(b) == 0 || len(b) > 20 || b[0] == '+' || len(b) > 1 && (b[0] == '0' || b[0] == '-' && b[1] == '0') {
		return 0, false
	}
	if len(b) <= 9 && b[0] != '-' { // fast path that avoids strconv
		n := 0
		for _, c := range b {
			if c < '0' || c > '9' {
				return 0, false
			}
			n = n*10 + int(c-'0')
		}
		return n, true
	}
	n, err := strconv.ParseInt(string(b), 10, 64)
	return int(n), err == nil
}
