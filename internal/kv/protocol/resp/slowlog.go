package resp

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	// As in Redis, these limit the number and length of an entry's arguments.
	slowlogArgs     = 32
	slowlogArgBytes = 128

	slowlogDefaultThreshold = 10 * time.Millisecond
	slowlogDefaultLength    = 128
)

// slowlog records the most recent slow commands. A command is timed from submission to reply, which includes forwarding
// to the leader and replication to a majority.
type slowlog struct {
	threshold atomic.Int64 // nanoseconds; negative: off

	mu      sync.Mutex
	length  int         // maximum number of entries; guarded by mu
	nextID  int64       // guarded by mu
	entries []slowEntry // oldest first; guarded by mu
	totals  slowTotals  // guarded by mu
}

// slowTotals covers the slow commands since the statistics were reset.
type slowTotals struct {
	count        int64
	sum, longest time.Duration
}

type slowEntry struct {
	id            int64
	at            time.Time
	took          time.Duration
	args          []string
	address, name string
}

func (s *slowlog) init() {
	s.threshold.Store(int64(slowlogDefaultThreshold))
	s.length = slowlogDefaultLength
}

// isSlow reports whether a duration reaches the threshold.
func (s *slowlog) isSlow(elapsed time.Duration) bool {
	t := s.threshold.Load()
	return t >= 0 && int64(elapsed) >= t
}

// add records a command. It copies the arguments and redacts secrets.
func (s *slowlog) add(c *conn, args [][]byte, elapsed time.Duration) {
	c.mu.Lock()
	e := slowEntry{at: time.Now(), took: elapsed, args: slowArgs(command.Redacted(args)), address: c.remote, name: c.attrs.name}
	c.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	e.id = s.nextID
	s.nextID++
	s.totals = slowTotals{s.totals.count + 1, s.totals.sum + elapsed, max(s.totals.longest, elapsed)}
	s.entries = append(s.entries, e)
	s.trim()
}

// trim drops the oldest entries beyond the limit. The caller holds mu.
func (s *slowlog) trim() {
	if over := len(s.entries) - s.length; over > 0 {
		s.entries = s.entries[over:] // the dropped prefix is freed when append reallocates
	}
}

func (s *slowlog) setLength(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.length = n
	s.trim()
}

func (s *slowlog) maxLength() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.length
}

func (s *slowlog) resetTotals() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.totals = slowTotals{}
}

func (s *slowlog) info() InfoSection {
	s.mu.Lock()
	defer s.mu.Unlock()
	return InfoSection{"Stats", []InfoField{
		numberField("slowlog_commands_count", s.totals.count),
		{"slowlog_commands_time_ms_max", fmt.Sprintf("%.2f", s.totals.longest.Seconds()*1000)},
		{"slowlog_commands_time_ms_sum", fmt.Sprintf("%.2f", s.totals.sum.Seconds()*1000)},
	}}
}

func slowArgs(args [][]byte) []string {
	out := make([]string, 0, min(len(args), slowlogArgs))
	for i, a := range args {
		_, a = ring.ParseStoredKey(a)
		if i == slowlogArgs-1 && len(args) > slowlogArgs {
			return append(out, fmt.Sprintf("... (%d more arguments)", len(args)-i))
		}
		if len(a) > slowlogArgBytes {
			out = append(out, string(a[:slowlogArgBytes])+"... ("+strconv.Itoa(len(a)-slowlogArgBytes)+" more bytes)")
		} else {
			out = append(out, string(a))
		}
	}
	return out
}

// SLOWLOG GET [count]
func slowlogGet(c *conn, args [][]byte, r *command.Reply) {
	count := int64(10)
	if len(args) > 3 {
		r.Error("ERR wrong number of arguments for 'slowlog|get' command")
		return
	}
	if len(args) == 3 {
		var ok bool
		const outside = "ERR count should be greater than or equal to -1"
		if count, ok = intArg(args[2], outside, r); !ok {
			return
		}
		if count < -1 {
			r.Error(outside)
			return
		}
	}
	s := &c.server.slowlog
	s.mu.Lock()
	entries := s.entries // never changed, only appended to or replaced
	s.mu.Unlock()
	if count >= 0 && count < int64(len(entries)) {
		entries = entries[int64(len(entries))-count:]
	}
	r.Array(len(entries))
	for i := len(entries) - 1; i >= 0; i-- {
		e := &entries[i]
		r.Array(6)
		r.Int(e.id)
		r.Int(e.at.Unix())
		r.Int(e.took.Microseconds())
		appendBulkStrings(e.args, r)
		r.BulkString(e.address)
		r.BulkString(e.name)
	}
}

// SLOWLOG LEN
func slowlogLen(c *conn, _ [][]byte, r *command.Reply) {
	s := &c.server.slowlog
	s.mu.Lock()
	defer s.mu.Unlock()
	r.Int(int64(len(s.entries)))
}

// SLOWLOG RESET
func slowlogReset(c *conn, _ [][]byte, r *command.Reply) {
	s := &c.server.slowlog
	s.mu.Lock()
	s.entries = nil
	s.mu.Unlock()
	r.OK()
}
