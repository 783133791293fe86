package httpapi

import (
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

const (
	// unchargedBodyBytes is the size up to which a body is not charged to the budget.
	unchargedBodyBytes = 64 << 10
	// Until its write is applied, a body exists in up to bodyCopies copies, such as the read buffer, the parsed
	// message, the command, the log entry and the disk buffer. It is rejected only if not even minBodyCopies fit.
	bodyCopies, minBodyCopies = 6, 3
	// A parsed element or operation takes about 1 KiB, and can be as short as 16 bytes. A body has at most 10,000.
	elementsExpansion, maxElementsBytes = 64, 10 << 20
	unchargedElementsBytes              = 6 << 10
	// stallTimeout is how long a client that holds memory may go without sending. replyTimeout is how long it may take
	// to read a large reply, plus one second per MiB.
	stallTimeout, replyTimeout = 10 * time.Second, time.Minute
	// retryDelay is the delay before retrying a read that the leader had no memory for.
	retryDelay = 100 * time.Millisecond
	// replySlack is reserved on top of a measured reply, which may have grown a little.
	replySlack = 1 << 10
)

// budgeted is a backend that has a memory budget.
type budgeted interface{ Budget() *budget.Budget }

// requestMemory tracks one request's share of the memory budget. It also wraps the request's body and context.
type requestMemory struct {
	context.Context // the request's context; Value adds memoryKey
	io.ReadCloser
	w       http.ResponseWriter
	body    budget.Account
	replies command.Account
	pages   pager
	added   int64 // bytes passed to reserveReply

	read, reserved int64   // bytes of the body
	uncharged      int64   // the size up to which it is not charged
	hasElements    bool    // it may have many elements or operations
	declaredLen    int64   // the body's length, once known
	ended          bool    // the body has returned EOF or an error
	enveloped      bool    // the body is length-prefixed, as in gRPC
	envelope       [5]byte // the length prefix
}

type memoryKey struct{}

// Value implements context.Context.
func (m *requestMemory) Value(key any) any {
	if key == (memoryKey{}) {
		return m
	}
	return m.Context.Value(key)
}

// withinBudget charges the bodies of requests, and the replies to reads and batches, to the budget. pageTimeout is how long a
// client may take to read a page while others wait for its memory.
func withinBudget(b *budget.Budget, pageTimeout time.Duration, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := r.Header.Get("Content-Type")
		m := &requestMemory{
			Context: r.Context(), ReadCloser: r.Body, w: w, uncharged: unchargedBodyBytes, declaredLen: r.ContentLength,
			enveloped: strings.HasPrefix(kind, "application/grpc") || strings.HasPrefix(kind, "application/connect+"),
		}
		if takesElements(r.URL.Path) {
			m.hasElements, m.uncharged = true, unchargedElementsBytes
		}
		m.reserved = m.uncharged
		m.body.Init(b, budget.Requests)
		m.replies.Init(b, budget.Replies)
		m.pages.outer.Init(b, budget.Replies)
		m.replies.Window, m.pages.timeout = budget.Unlimited, pageTimeout
		m.pages.isJSON = strings.HasPrefix(kind, "application/connect+json")
		defer m.drain(r.ProtoMajor)
		defer m.body.Close()
		defer m.replies.Close()
		defer m.pages.outer.Close()
		defer m.pages.close()
		r = r.WithContext(m)
		r.Body = m
		next.ServeHTTP(w, r)
	})
}

func takesElements(path string) bool {
	return strings.HasPrefix(path, "/v1/elements/") || strings.HasSuffix(path, "Elements") || path == kvv1connect.KVBatchProcedure
}

// Read implements io.Reader. Once the body exceeds the uncharged size, Read waits until memory is reserved for all of
// it.
func (m *requestMemory) Read(p []byte) (int, error) {
	if m.read > m.reserved {
		if err := m.reserveBody(); err != nil {
			return 0, err
		}
	}
	if m.read > m.uncharged {
		control := http.NewResponseController(m.w)
		_ = control.SetReadDeadline(time.Now().Add(stallTimeout)) // not every writer has deadlines
		defer func() { _ = control.SetReadDeadline(time.Time{}) }()
	}
	n, err := m.ReadCloser.Read(p[:min(int64(len(p)), m.reserved-m.read+1)])
	if size := int64(len(m.envelope)); m.enveloped && m.read < size && m.read+int64(copy(m.envelope[m.read:], p[:n])) == size {
		m.declaredLen = max(m.declaredLen, size+int64(binary.BigEndian.Uint32(m.envelope[1:])))
	}
	m.read, m.ended = m.read+int64(n), err != nil
	return n, err
}

// drain discards the rest of a body that was rejected partway. Many HTTP/1 clients send the whole body before reading
// the response, and would otherwise see a broken connection instead of the error.
func (m *requestMemory) drain(protocol int) {
	if protocol == 1 && m.read > 0 && !m.ended && m.read != m.declaredLen {
		_ = http.NewResponseController(m.w).SetReadDeadline(time.Now().Add(stallTimeout)) // not every writer has deadlines
		_, _ = io.CopyN(io.Discard, m.ReadCloser, maxRequestBytes)                        // the connection is closed if that fails
	}
}

// reserveBody reserves memory for the body's declared length or, if that is unknown, for twice the bytes read so far.
func (m *requestMemory) reserveBody() error {
	size, b := m.declaredLen, m.body.Budget()
	if size < m.read {
		size = 2 * m.read
	}
	if size > maxRequestBytes {
		size = maxRequestBytes // the handler discards the rest
	}
	least := minBodyCopies * min(size, max(m.declaredLen, m.read))
	if least > b.Capacity() {
		return outOfMemory(b.Refuse(least))
	}
	wanted := bodyCopies * size
	if m.hasElements {
		wanted += min(elementsExpansion*size, maxElementsBytes)
	}
	if err := reserve(m, &m.body, max(least, min(wanted, b.Capacity()/2+1))-m.body.Reserved()); err != nil {
		return err
	}
	if m.reserved = size; size == maxRequestBytes {
		m.reserved = budget.Unlimited
	}
	return nil
}

// reserve blocks until n more bytes are reserved.
func reserve(ctx context.Context, hold *budget.Account, n int64) *connect.Error {
	if n <= 0 {
		return nil
	}
	granted := make(chan error, 1)
	hold.Wait(n, func(err error) { granted <- err })
	select {
	case err := <-granted:
		if err != nil {
			return outOfMemory(err)
		}
		return nil
	case <-ctx.Done():
		return notExecuted("the call was canceled or timed out while waiting for memory")
	}
}

func outOfMemory(why error) *connect.Error {
	return apiError(connect.CodeResourceExhausted, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_OUT_OF_MEMORY}, "%w", why)
}

// bodyError returns the error to report for a failed body read: the budget's error if err wraps one, and other
// otherwise.
func bodyError(err error, other *connect.Error) *connect.Error {
	if refused := new(connect.Error); errors.As(err, &refused) {
		return refused
	}
	return other
}

// memoryOf returns the memory of a request, or nil if its context has none.
func memoryOf(ctx context.Context) *requestMemory {
	m, _ := ctx.Value(memoryKey{}).(*requestMemory)
	return m
}

// charge charges the call's reply to the request. m may be nil.
func (m *requestMemory) charge(call *command.Call, repeatable bool) {
	if m != nil {
		call.Charge(&m.replies, repeatable)
		call.Allowance().WillCopy() // into the response
	}
}

// reserveReply charges bytes that a handler adds to its response. It does not wait, because the request already holds memory. m may
// be nil.
func (m *requestMemory) reserveReply(bytes int) *connect.Error {
	if m == nil {
		return nil
	}
	if m.added += int64(bytes); m.added > unchargedBodyBytes && !m.replies.TryOverdraw(int64(bytes)) {
		return outOfMemory(m.replies.Budget().Refuse(m.added))
	}
	return nil
}

// limitResponse sets a write deadline, so that a client that stops reading cannot hold reply memory indefinitely.
func (m *requestMemory) limitResponse() {
	if m != nil && m.replies.Reserved() > 1<<20 {
		allowed := replyTimeout + time.Duration(m.replies.Reserved()>>20)*time.Second
		_ = http.NewResponseController(m.w).SetWriteDeadline(time.Now().Add(allowed)) // not every writer has deadlines
	}
}

// read executes a read-only call, which must be the request's only call in flight. If the reply is deferred for lack of
// memory, read reserves the memory and retries.
func (s *service) read(ctx context.Context, spec *command.Spec, args [][]byte, consistency kvv1.Consistency) pendingCall {
	var replies *command.Account
	if m := memoryOf(ctx); m != nil {
		replies = &m.replies
	}
	return s.readCharged(ctx, replies, func() *command.Call { return newCall(ctx, spec, args, consistency) })
}

// readCharged is like read, but charges the reply to an account that no other call is using. replies may be nil.
func (s *service) readCharged(ctx context.Context, replies *command.Account, newCall func() *command.Call) pendingCall {
	var since time.Time
	for {
		call := newCall()
		if replies != nil {
			call.Charge(replies, true)
			call.Allowance().WillCopy() // into the response
			if m := memoryOf(ctx); m != nil && m.pages.isJSON && replies == &m.replies {
				call.Allowance().WillExpand()
			}
		}
		p := s.send(ctx, call)
		select {
		case <-call.Done():
		case <-ctx.Done():
			return p
		}
		_, need, deferred := call.Deferred()
		if !deferred || !since.IsZero() && time.Since(since) > budget.MaxWait {
			return p
		}
		replies.Reset()
		if since.IsZero() {
			since = time.Now()
		} else {
			time.Sleep(retryDelay)
		}
		if reserve(ctx, &replies.Account, need+replySlack) != nil {
			return p // the reply is an out-of-memory error
		}
		p.span.End()
		replies.Prepay()
	}
}

// budgetedGzip replaces Connect's own gzip by one whose output is charged to the budget.
func budgetedGzip(b *budget.Budget) connect.HandlerOption {
	return connect.WithCompression("gzip", func() connect.Decompressor {
		z := new(gunzip)
		z.hold.Init(b, budget.Requests)
		return z
	}, func() connect.Compressor { return gzip.NewWriter(io.Discard) })
}

// gunzip is a reusable decompressor that charges its output to the budget.
type gunzip struct {
	gzip.Reader
	hold budget.Account
	size int64
}

// Read implements connect.Decompressor.
func (z *gunzip) Read(p []byte) (int, error) {
	n, err := z.Reader.Read(p)
	z.size += int64(n)
	need := minBodyCopies * min(z.size, maxRequestBytes)
	if more := need - z.hold.Reserved(); z.size > unchargedBodyBytes && more > 0 && !z.hold.TryOverdraw(more) {
		z.release()
		return 0, outOfMemory(z.hold.Budget().Refuse(need))
	}
	return n, err
}

// Close implements connect.Decompressor.
func (z *gunzip) Close() error {
	z.release()
	return z.Reader.Close()
}

func (z *gunzip) release() {
	z.size = 0
	z.hold.ReleaseAll()
}
