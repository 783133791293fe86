package documents

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// jsonParts is compact text for a reply. It refers to the long values of a document instead of copying them.
type jsonParts struct {
	parts [][]byte
	tail  []byte // follows the parts
	size  int
}

// maxCopied is the size up to which a copy of a value takes hardly more memory than references to it.
const maxCopied = 128

func (j *jsonParts) add(text []byte) { j.tail, j.size = append(j.tail, text...), j.size+len(text) }

// beginMember adds the name of an object's next member, unless the object has that name already.
func (j *jsonParts) beginMember(name []byte, seen map[string]bool) (isNew bool) {
	if seen[string(name)] {
		return false
	}
	before := byte(',')
	if len(seen) == 0 {
		before = '{'
	}
	seen[string(name)] = true
	j.add(append(document.AppendQuoted([]byte{before}, name), ':'))
	return true
}

func (j *jsonParts) addValues(values []document.Value, asArray bool) {
	if asArray {
		j.add([]byte("["))
	}
	for i, v := range values {
		if i > 0 {
			j.add([]byte(","))
		}
		if j.size += v.Size(); v.Size() <= maxCopied {
			j.tail = v.AppendTo(j.tail)
		} else {
			j.parts, j.tail = v.AppendParts(append(j.parts, j.tail)), j.tail[len(j.tail):]
		}
	}
	if asArray {
		j.add([]byte("]"))
	}
}

// unchargedBytes is the size up to which the copies for a formatted reply are not charged to the memory budget.
const unchargedBytes = 64 << 10

func (j *jsonParts) reply(format *document.Format, r *command.Reply) {
	parts := append(j.parts, j.tail)
	if format.IsCompact() {
		r.BulkOf(parts...)
		return
	}
	defer r.ReleaseWork()
	if !reserve(int64(j.size), int64(j.size), r) {
		return
	}
	compact := bytes.Join(parts, nil)
	switch size := format.Size(compact); {
	case size > command.MaxReplyBytes:
		r.Error(errReplyTooLong)
	case reserve(size, int64(j.size)+size, r):
		r.Bulk(format.Append(make([]byte, 0, size), compact))
	}
}

func reserve(more, total int64, r *command.Reply) (ok bool) {
	if ok = more <= unchargedBytes || r.ReserveWork(more, total); !ok {
		r.Error("OOM not enough memory to format the reply: try again later, or without INDENT, NEWLINE and SPACE")
	}
	return ok
}
