package documents

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// selection is the JSON text for the matches of one path.
type selection struct {
	label   []byte // what precedes it in an object
	matches document.Matches
	asArray bool // otherwise there is exactly one match
}

func (s *selection) size() int {
	size := len(s.label) + s.matches.Size()
	if s.asArray {
		size += len("[]") + max(s.matches.Len()-1, 0)
	}
	return size
}

func (s *selection) appendTo(dst []byte) []byte {
	dst = append(dst, s.label...)
	if !s.asArray {
		return s.matches.First().AppendTo(dst)
	}
	dst = append(dst, '[')
	start := len(dst)
	for v := range s.matches.All() {
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst = v.AppendTo(dst)
	}
	return append(dst, ']')
}

// jsonReply is the JSON text for the matches of all paths in one document. It copies the values straight into the reply, which the memory
// budget covers.
type jsonReply struct {
	isObject   bool // with a member for each path
	selections []selection
	size       int
	// held is the working memory so far, and reserved the part of it that is charged to the budget.
	held, reserved int64
}

const (
	// unchargedBytes is the size up to which working memory is not charged.
	unchargedBytes = 64 << 10
	// selectionBytes is about the memory for a path, besides its name and its matches.
	selectionBytes = 512
	// formatWork is the document.Work for formatting a byte of compact text.
	formatWork = 4
)

// add appends the matches of a path. If it returns false, it has written an error.
func (j *jsonReply) add(path []byte, s selection, r *command.Reply) (ok bool) {
	if j.isObject {
		before := byte(',')
		if len(j.selections) == 0 {
			before = '{'
		}
		s.label = append(document.AppendQuoted([]byte{before}, path), ':')
	}
	if j.size+len(s.label)+s.matches.Size() > command.MaxReplyBytes {
		r.Error(errReplyTooLong)
		return false
	}
	j.selections = append(j.selections, s)
	j.size += s.size()
	return !j.isObject || j.hold(int64(selectionBytes+2*len(path)+s.matches.Memory()), "with fewer paths", r)
}

// hold accounts for working memory. If it returns false, it has written an error.
func (j *jsonReply) hold(bytes int64, advice string, r *command.Reply) (ok bool) {
	j.held += bytes
	more := j.held - j.reserved
	if more <= unchargedBytes {
		return true
	}
	limit := j.held
	if j.isObject {
		limit *= 2 // for the paths that follow, so that the command is not repeated for each
	}
	if !r.ReserveWork(more, limit) {
		r.Error("OOM not enough memory to format the reply: try again later, or " + advice)
		return false
	}
	j.reserved = j.held
	return true
}

func (j *jsonReply) release(r *command.Reply) {
	if j.reserved > 0 {
		r.ReleaseWork()
	}
}

func (j *jsonReply) appendTo(dst []byte) []byte {
	for i := range j.selections {
		dst = j.selections[i].appendTo(dst)
	}
	if j.isObject {
		dst = append(dst, '}')
	}
	return dst
}

func (j *jsonReply) write(format *document.Format, work *document.Work, r *command.Reply) {
	if j.isObject {
		j.size += len("}")
	}
	if format.IsCompact() {
		r.BulkFrom(j.size, j.appendTo)
		return
	}
	if !succeeded(work.Add(formatWork*j.size), r) || !j.hold(int64(j.size), "without INDENT, NEWLINE and SPACE", r) {
		return
	}
	compact := j.appendTo(make([]byte, 0, j.size))
	size := format.Size(compact)
	if size > command.MaxReplyBytes {
		r.Error(errReplyTooLong)
		return
	}
	r.BulkFrom(int(size), func(dst []byte) []byte { return format.Append(dst, compact) })
}
