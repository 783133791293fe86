package command

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Reply encodes replies for one client in RESP2 or RESP3. The zero value is an empty RESP2 reply.
type Reply struct {
	// Buf holds the encoded replies. Callers may take, truncate or replace it.
	Buf []byte
	// Proto is the protocol version; anything below 3 means 2.
	Proto uint8
	// Denials lists the commands that the scripts which produced the reply were not permitted to call.
	Denials Denials
	metering
}

// Reset empties the reply and keeps its buffer and version.
func (r *Reply) Reset() { r.Buf, r.Denials, r.skipped, r.dropped = r.Buf[:0], nil, 0, 0 }

// IsError reports whether the reply begins with an error.
func (r *Reply) IsError() bool { return len(r.Buf) > 0 && r.Buf[0] == '-' }

func (r *Reply) head(kind byte, n int) { r.Buf = appendHead(r.Buf, kind, n) }

// appendHead avoids strconv for the lengths of most elements.
func appendHead(b []byte, kind byte, n int) []byte {
	switch u := uint(n); {
	case u < 10:
		return append(b, kind, '0'+byte(u), '\r', '\n')
	case u < 100:
		return append(b, kind, '0'+byte(u/10), '0'+byte(u%10), '\r', '\n')
	}
	return append(strconv.AppendInt(append(b, kind), int64(n), 10), '\r', '\n')
}

// aggregate begins a reply that has n elements.
func (r *Reply) aggregate(kind byte, n int) {
	if r.hasRoom(int64(n), 0) {
		r.head(kind, n)
	}
}

func (r *Reply) crlf() { r.Buf = append(r.Buf, '\r', '\n') }

// constant adds a short encoded reply. Like all elements, it must not grow the buffer unchecked, because others would then use that room.
func (r *Reply) constant(encoded string) {
	if len(encoded) <= cap(r.Buf)-len(r.Buf) || r.grow(len(encoded)) {
		r.Buf = append(r.Buf, encoded...)
	}
}

// Int adds an integer.
func (r *Reply) Int(n int64) {
	if !r.hasRoom(n, 0) {
		return
	}
	r.Buf = append(r.Buf, ':')
	r.Buf = strconv.AppendInt(r.Buf, n, 10)
	r.crlf()
}

// Bool adds a boolean; in version 2 it is 1 or 0.
func (r *Reply) Bool(b bool) {
	switch {
	case r.Proto >= 3 && b:
		r.constant("#t\r\n")
	case r.Proto >= 3:
		r.constant("#f\r\n")
	case b:
		r.Int(1)
	default:
		r.Int(0)
	}
}

// Bulk adds a copy of b as a bulk string.
func (r *Reply) Bulk(b []byte) {
	if !r.hasRoom(int64(len(b)), len(b)+2) {
		return
	}
	r.Buf = append(append(appendHead(r.Buf, '$', len(b)), b...), '\r', '\n')
}

// Key adds the database-local name of a stored key.
func (r *Reply) Key(stored []byte) {
	_, name := ring.ParseStoredKey(stored)
	r.Bulk(name)
}

// BulkOf adds the concatenation of parts as one bulk string.
func (r *Reply) BulkOf(parts ...[]byte) {
	n := 0
	for _, p := range parts {
		n += len(p)
	}
	if !r.hasRoom(int64(n), n+2) {
		return
	}
	r.head('$', n)
	for _, p := range parts {
		r.Buf = append(r.Buf, p...)
	}
	r.crlf()
}

// BulkFrom adds a bulk string of n bytes, which write appends to its argument. It does not call write if the reply is only measured.
func (r *Reply) BulkFrom(n int, write func(dst []byte) []byte) {
	if !r.hasRoom(int64(n), n+2) {
		return
	}
	r.head('$', n)
	r.Buf = write(slices.Grow(r.Buf, n+2))
	r.crlf()
}

// BulkString is Bulk for a string.
func (r *Reply) BulkString(s string) {
	if !r.hasRoom(int64(len(s)), len(s)+2) {
		return
	}
	r.head('$', len(s))
	r.Buf = append(r.Buf, s...)
	r.crlf()
}

// Verbatim adds a verbatim string; in version 2 it is a bulk string.
func (r *Reply) Verbatim(s string) {
	if r.Proto < 3 {
		r.BulkString(s)
		return
	}
	r.head('=', len(s)+4)
	r.Buf = append(r.Buf, "txt:"...)
	r.Buf = append(r.Buf, s...)
	r.crlf()
}

// Double adds a number, written as AppendDouble does; in version 2 it is a bulk string.
func (r *Reply) Double(f float64) {
	var buf [32]byte
	text := AppendDouble(buf[:0], f)
	if r.Proto < 3 {
		r.Bulk(text)
		return
	}
	if n := len(text) + 3; n > cap(r.Buf)-len(r.Buf) && !r.grow(n) {
		return
	}
	r.Buf = append(r.Buf, ',')
	r.Buf = append(r.Buf, text...)
	r.crlf()
}

// Null adds a null value.
func (r *Reply) Null() {
	if r.Proto >= 3 {
		r.constant("_\r\n")
		return
	}
	r.constant("$-1\r\n")
}

// NullArray adds a null array.
func (r *Reply) NullArray() {
	if r.Proto >= 3 {
		r.constant("_\r\n")
		return
	}
	r.constant("*-1\r\n")
}

// Simple adds a simple string, which must not contain line breaks.
func (r *Reply) Simple(s string) {
	n := len("+\r\n") + len(s)
	if n > cap(r.Buf)-len(r.Buf) && !r.grow(n) {
		return
	}
	r.Buf = append(r.Buf, '+')
	r.Buf = append(r.Buf, s...)
	r.crlf()
}

// OK adds the status OK.
func (r *Reply) OK() { r.Buf = append(r.Buf, "+OK\r\n"...) }

// Error adds an error whose first word is its code. Trailing line breaks are trimmed, and others are replaced by
// spaces.
func (r *Reply) Error(s string) {
	for len(s) > 0 && (s[len(s)-1] == '\r' || s[len(s)-1] == '\n') {
		s = s[:len(s)-1]
	}
	r.Buf = append(r.Buf, '-')
	from := len(r.Buf)
	r.Buf = append(r.Buf, s...)
	for i := from; i < len(r.Buf); i++ {
		if r.Buf[i] == '\r' || r.Buf[i] == '\n' {
			r.Buf[i] = ' '
		}
	}
	r.crlf()
}

// Array begins an array: n replies follow.
func (r *Reply) Array(n int) { r.aggregate('*', n) }

// Map begins a map: n keys with their values follow. In version 2 it is an array
// of twice the length.
func (r *Reply) Map(n int) {
	if r.Proto >= 3 {
		r.aggregate('%', n)
		return
	}
	r.aggregate('*', 2*n)
}

// Set begins a set: n replies follow. In version 2 it is an array.
func (r *Reply) Set(n int) {
	if r.Proto >= 3 {
		r.aggregate('~', n)
		return
	}
	r.aggregate('*', n)
}
