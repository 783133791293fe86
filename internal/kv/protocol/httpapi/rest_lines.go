package httpapi

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"io"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// lineChunkBytes is how much of a value is encoded at a time. It is a multiple of three, so base64 pads only the last chunk.
const lineChunkBytes = 12 << 10

// lineWriter writes a response with one JSON object per line. JSON can be six times as large as the value that it encodes, and
// stays in memory until the client has read it. So long values are encoded in chunks, and other long lines are charged to the budget.
type lineWriter struct {
	w      io.Writer
	budget *budget.Budget // nil: nothing is charged
}

func newLineWriter(ctx context.Context, w io.Writer) lineWriter {
	if m := memoryOf(ctx); m != nil {
		return lineWriter{w, m.replies.Budget()}
	}
	return lineWriter{w: w}
}

// encode writes a line.
func (l lineWriter) encode(line any) error { return encodeJSON(l, line) }

// encodeWithValue writes a line that embeds item, with value as the item's value.
func (l lineWriter) encodeWithValue(line any, item *itemJSON, value []byte) error {
	if len(value) <= lineChunkBytes {
		item.Value, item.ValueBase64 = textOrBase64(value)
		return l.encode(line)
	}
	var buf bytes.Buffer
	if err := encodeJSON(&buf, line); err != nil {
		return err
	}
	buf.Truncate(buf.Len() - len("}\n")) // the line is not empty: it has a key
	field, appendChunk := `,"valueBase64":"`, appendBase64Chunk
	if utf8.Valid(value) {
		field, appendChunk = `,"value":"`, appendTextChunk
	}
	for buf.WriteString(field); len(value) > 0; {
		if value = appendChunk(&buf, value); len(value) == 0 {
			buf.WriteString("\"}\n")
		}
		if _, err := buf.WriteTo(l); err != nil {
			return err
		}
	}
	return nil
}

// Write implements io.Writer. It charges the encoder's buffer, which may be twice as large as its content, until the write returns.
func (l lineWriter) Write(p []byte) (int, error) {
	if l.budget != nil && len(p) > lineChunkBytes {
		held := 2 * int64(len(p))
		l.budget.Add(budget.Replies, held)
		defer l.budget.Add(budget.Replies, -held)
	}
	return l.w.Write(p)
}

// appendBase64Chunk appends the first chunk of value and returns the rest.
func appendBase64Chunk(buf *bytes.Buffer, value []byte) (rest []byte) {
	n := min(len(value), lineChunkBytes)
	buf.Write(base64.StdEncoding.AppendEncode(buf.AvailableBuffer(), value[:n]))
	return value[n:]
}

// appendTextChunk appends the first chunk of valid UTF-8 as part of a JSON string, and returns the rest.
func appendTextChunk(buf *bytes.Buffer, value []byte) (rest []byte) {
	n := min(len(value), lineChunkBytes)
	for n < len(value) && !utf8.RuneStart(value[n]) {
		n--
	}
	start := buf.Len()
	_ = encodeJSON(buf, string(value[:n])) // a string can always be encoded
	quoted := buf.Bytes()[start:]
	buf.Truncate(start + copy(quoted, quoted[1:len(quoted)-len("\"\n")]))
	return value[n:]
}

func encodeJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
