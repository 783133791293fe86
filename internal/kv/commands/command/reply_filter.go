package command

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// replyFilter replaces the long parts of a reply with errors. The zero value replaces nothing.
type replyFilter struct {
	rules     []replyRule // one for each command
	isProgram bool        // the reply is an array with an element for each command
	exhausted bool        // otherwise the reply does not fit because of its own size
	budget    *budget.Budget
	refusal   string
}

// replyRule describes the reply to one command.
type replyRule struct {
	limit  int // a longer reply is replaced
	isRead bool
}

func (c *Call) newReplyFilter() replyFilter {
	b := c.Out.allowance.account.Budget()
	f := replyFilter{isProgram: c.Spec.Program != nil, exhausted: b.Used() > b.Capacity()/2, budget: b}
	add := func(spec *Spec, args [][]byte) {
		rule := replyRule{limit: math.MaxInt, isRead: spec.hasDroppableReply()}
		if rule.isRead {
			rule.limit = maxUnchargedReply
		} else if f.exhausted {
			rule.limit = spec.maxKeptReply(args, 0)
		}
		f.rules = append(f.rules, rule)
	}
	if f.isProgram {
		c.Spec.forEachCommand(c.Args, add)
	} else {
		add(c.Spec, c.Args)
	}
	return f
}

// withoutLongReplies filters a reply that is already in memory.
func (c *Call) withoutLongReplies(reply []byte) []byte {
	if f := c.newReplyFilter(); f.mayShorten(len(reply)) {
		if short, err := f.read(bytes.NewReader(reply), len(reply)); err == nil {
			return short
		}
	}
	return reply
}

func (f *replyFilter) mayShorten(size int) bool {
	return slices.ContainsFunc(f.rules, func(r replyRule) bool { return size > r.limit })
}

// read returns the filtered reply. It may leave the end of a replaced reply unread.
func (f *replyFilter) read(from io.Reader, size int) ([]byte, error) {
	if !f.mayShorten(size) {
		return appendFrom(nil, from, size)
	}
	var out Reply
	if !f.isProgram {
		f.replace(&out, f.rules[0])
		return out.Buf, nil
	}
	r := bufio.NewReaderSize(from, min(size, smallReply))
	out.Array(len(f.rules))
	if header, err := r.Peek(len(out.Buf)); err != nil || !bytes.Equal(header, out.Buf) {
		return appendFrom(nil, r, size)
	}
	_, err := r.Discard(len(out.Buf))
	for i := 0; i < len(f.rules) && err == nil; i++ {
		var kept bool
		if out.Buf, kept, err = appendReplyUpTo(out.Buf, r, min(f.rules[i].limit, size)); !kept {
			f.replace(&out, f.rules[i])
		}
	}
	return out.Buf, err
}

func (f *replyFilter) replace(out *Reply, rule replyRule) {
	if !rule.isRead {
		out.Error(ErrReplyDiscarded)
		return
	}
	if f.refusal == "" {
		f.refusal = refuseReadInWrite(f.budget)
	}
	out.Error(f.refusal)
}

var errMalformedReply = errors.New("malformed reply")

// appendReplyUpTo consumes one reply. It appends it to dst and reports true if it has at most limit bytes.
func appendReplyUpTo(dst []byte, r *bufio.Reader, limit int) (out []byte, kept bool, err error) {
	out, kept = dst, true
	for pending := 1; pending > 0 && err == nil; pending-- {
		start := len(out)
		if out, err = appendLine(out, r); err != nil {
			break
		}
		body, elements, ok := parseReplyLine(out[start:])
		pending += elements
		switch kept = kept && len(out)-len(dst)+body <= limit; {
		case !ok:
			err = errMalformedReply
		case kept:
			out, err = appendFrom(out, r, body)
		default:
			out = out[:len(dst)]
			_, err = r.Discard(body)
		}
	}
	return out, kept, err
}

func appendLine(dst []byte, r *bufio.Reader) ([]byte, error) {
	for start := len(dst); !bytes.HasSuffix(dst[start:], []byte("\r\n")); {
		part, err := r.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return dst, err
		}
		dst = append(dst, part...)
	}
	return dst, nil
}

func appendFrom(dst []byte, r io.Reader, n int) ([]byte, error) {
	dst = slices.Grow(dst, n)[:len(dst)+n]
	_, err := io.ReadFull(r, dst[len(dst)-n:])
	return dst, err
}
