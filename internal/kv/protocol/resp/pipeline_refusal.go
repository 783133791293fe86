package resp

import (
	"bytes"
	"time"
)

const errPipelineTooLarge = "-OOM the pipeline's unread replies exceed the node's memory budget, so this command was not executed: " +
	"send smaller pipelines, or read replies while sending\r\n"

// pipelineRefusal ends a pipeline that cannot be buffered, and whose client will not read before it has sent everything. The
// remaining requests are only counted, which takes no memory, and each is answered with errPipelineTooLarge. A single error
// would not do: most libraries report only that the connection was lost if replies are missing, and may send it all again.
//
// The connection is then closed. It cannot tell where the pipeline ends, and could resume in the middle of a transaction.
type pipelineRefusal struct {
	requests requestCounter
	answered int64
	// lastInput is when a request was last counted, and caughtUp when all had been answered for the first time.
	lastInput, caughtUp time.Time
}

// quietTime is how long no input must arrive before a pipeline is assumed to have ended. It is short, so that the connection is
// closed before a pool reuses it.
const quietTime = 20 * time.Millisecond

// refusePipeline refuses all commands after the current group.
func (c *conn) refusePipeline() {
	r := &pipelineRefusal{}
	if g := &c.group; g.next != nil {
		g.next, g.nextArgs = nil, nil
		r.requests.count++
	}
	c.ahead.refusal = r
	c.countRefused()
	c.server.options.Budget.CountRefusal()
	c.server.options.Logger.Warn("refusing the rest of a pipeline: its unread replies exceed the memory budget",
		"client", c.id, "address", c.remote, "bytes", c.ahead.replies.size)
}

// countRefused counts and discards the buffered input.
func (c *conn) countRefused() {
	r, pending := c.ahead.refusal, c.parser.pending()
	if len(pending) > 0 || c.hasInputAhead() {
		r.lastInput = time.Now()
	}
	r.requests.scan(pending)
	c.parser.discard()
	c.ahead.input.drain(r.requests.scan)
}

// answerRefused sends the errors. The end of the pipeline may still be in transit, so it waits up to lingerTime for more requests.
func (c *conn) answerRefused() need {
	r := c.ahead.refusal
	for r.answered < r.requests.count {
		for ; r.answered < r.requests.count && len(c.out) < maxRetainedOutput; r.answered++ {
			c.out = append(c.out, errPipelineTooLarge...)
		}
		if n := c.flush(); n != needNothing {
			return n
		}
	}
	if r.caughtUp.IsZero() {
		r.caughtUp = time.Now()
	}
	left := lingerTime - time.Since(r.caughtUp)
	if r.requests.isBetweenRequests() {
		left = min(left, quietTime-time.Since(r.lastInput))
	}
	if left > 0 {
		c.wakeAfter(left)
		return needInput
	}
	c.discardLeft = lingerBytes
	return c.discardInput()
}

// requestCounter counts the requests in a stream without storing them. It does not validate them.
type requestCounter struct {
	count    int64
	argsLeft int    // of the current request, not counting the one being skipped
	skip     int    // bytes left of the current argument
	line     []byte // the start of an incomplete line, without leading spaces
}

func (r *requestCounter) isBetweenRequests() bool { return r.argsLeft+r.skip+len(r.line) == 0 }

// scan consumes the next bytes of the stream.
func (r *requestCounter) scan(b []byte) {
	const longestHeader = 32
	for len(b) > 0 {
		if r.skip > 0 {
			n := min(r.skip, len(b))
			b = b[n:]
			if r.skip -= n; r.skip == 0 && r.argsLeft == 0 {
				r.count++
			}
			continue
		}
		part, rest, complete := bytes.Cut(b, []byte{'\n'})
		if len(r.line) == 0 {
			part = bytes.TrimLeft(part, " \t\r")
		}
		r.line, b = append(r.line, part[:min(len(part), longestHeader-len(r.line))]...), rest
		if complete && len(r.line) > 0 {
			r.endLine(bytes.TrimSuffix(r.line, []byte{'\r'}))
			r.line = r.line[:0]
		}
	}
}

func (r *requestCounter) endLine(line []byte) {
	n, _ := parseLength(line[1:])
	switch {
	case r.argsLeft > 0:
		r.argsLeft--
		r.skip = min(max(n, 0), lingerBytes) + len("\r\n")
	case line[0] == '*':
		r.argsLeft = max(n, 0)
	default:
		r.count++ // an inline command
	}
}
