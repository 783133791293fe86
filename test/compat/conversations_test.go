package compat

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/redisdiff"
)

var (
	conversations    = flag.Int("conversations", long.Pick(150, 1500), "conversations that are compared with Redis")
	reportedFailures = flag.Int("failures", 3, "failed conversations after which the comparison stops")
)

const (
	conversationLength = 60
	// shrinkTimeout replaces replyTimeout while a failure is shrunk, which repeats it many times.
	shrinkTimeout = 500 * time.Millisecond
)

func TestConversationsMatchRedis(t *testing.T) {
	seed := seedIfLong(t)
	eachLayout(t, func(t *testing.T, address string) {
		redis := startReference(t)
		for i, failures := 0, 0; i < *conversations && failures < *reportedFailures; i++ {
			steps := newConversation(rand.New(rand.NewPCG(seed, uint64(i))), conversationLength)
			played, err := converse(address, redis, steps, replyTimeout/4)
			if err == nil {
				continue
			}
			steps = shrink(steps[:played], func(shorter []step) bool {
				_, again := converse(address, redis, shorter, shrinkTimeout)
				isSame := again != nil && kindOf(again) == kindOf(err)
				if isSame {
					err = again
				}
				return isSame
			})
			var transcript strings.Builder
			for _, s := range steps {
				fmt.Fprintln(&transcript, s)
			}
			t.Errorf("conversation %d:\n%s%v", i, &transcript, err)
			failures++
		}
	})
}

// kindOf returns what a difference is about, so that shrinking does not drift to another fault.
func kindOf(difference error) string {
	kind, _, _ := strings.Cut(difference.Error(), ":")
	return kind
}

// twin is a connection to ringkv and its counterpart to Redis.
type twin struct {
	ours, theirs   *rawClient
	ourID, theirID string
	prefix         string // of its own keys
	blocked, deaf  bool   // deaf: it does not read
	sentHello3     bool
	// mayBeForgotten is set once ringkv, unlike Redis, may have forgotten the keys that the client has read: tracking has ended,
	// or it began in RESP2, where the client would miss an invalidation of all keys.
	mayBeForgotten bool
	// uncached are the keys that ringkv has invalidated after their last read. Redis may invalidate them again, which is not needed.
	uncached []string
	// commands were sent in the current step.
	commands []string
}

func (c *twin) both(f func(*rawClient)) {
	f(c.theirs)
	f(c.ours)
}

func (c *twin) recordSent(commands []string) {
	c.commands = commands
	for _, command := range commands {
		c.sentHello3 = c.sentHello3 || command == "HELLO 3"
		if endsTracking.MatchString(command) || !c.sentHello3 && strings.Contains(command, "TRACKING ON") {
			c.mayBeForgotten = true
		}
	}
}

// conversation plays steps on both servers. After each step it waits until Redis has nothing left to do, and then requires ringkv to
// reach the same state.
type conversation struct {
	ringkv, redis string
	timeout       time.Duration
	admin         *twin
	clients       [4]*twin // nil until the client connects
	connections   []*twin  // including closed ones
}

// converse returns the first difference, and the number of steps up to it.
func converse(ringkv, redis string, steps []step, timeout time.Duration) (played int, err error) {
	v := &conversation{ringkv: ringkv, redis: redis, timeout: timeout}
	defer func() {
		for _, c := range v.connections {
			c.both((*rawClient).abort)
		}
	}()
	v.admin = v.connect()
	v.admin.both(func(c *rawClient) {
		c.pipeline(lines("CLIENT KILL TYPE normal", "CLIENT KILL TYPE pubsub", "FLUSHALL")...)
	})
	all := slices.Clone(steps)
	for i := range v.clients { // a reply too many shows before the connection ends
		all = append(all, step{client: i, action: resumes}, step{client: i, action: halfCloses})
	}
	for i, s := range all {
		if err := v.play(s); err != nil {
			return min(i+1, len(steps)), err
		}
	}
	return len(steps), nil
}

func (v *conversation) connect() *twin {
	c := &twin{ours: dialRaw(v.ringkv, v.timeout), theirs: dialRaw(v.redis, replyTimeout), prefix: "own" + strconv.Itoa(len(v.connections))}
	c.ourID, c.theirID = c.ours.do("CLIENT", "ID").Text(), c.theirs.do("CLIENT", "ID").Text()
	v.connections = append(v.connections, c)
	return c
}

func (v *conversation) play(s step) error {
	if v.clients[s.client] == nil {
		v.clients[s.client] = v.connect()
	}
	c := v.clients[s.client]
	if s.action == queues || !c.blocked && !c.deaf && !v.hasBestEffortOrder(s) {
		requests := s.requests(c.prefix)
		c.recordSent(s.commands)
		c.both(func(r *rawClient) { r.send(requests...) })
	}
	if err := errors.Join(c.ours.err, c.theirs.err); err != nil {
		return fmt.Errorf("client %d cannot send: %w", s.client, err)
	}
	ends := true
	switch s.action {
	case sends, queues:
		ends = false
	case stopsReading, resumes:
		c.deaf, ends = s.action == stopsReading && !c.blocked, false
	case halfCloses:
		c.both(func(r *rawClient) { _ = r.conn.CloseWrite() })
	case closes:
		c.both(func(r *rawClient) { _ = r.conn.Close() })
	case aborts:
		c.both((*rawClient).abort)
	case isKilled, isUnblocked:
		command := map[action]string{isKilled: "CLIENT KILL ID ", isUnblocked: "CLIENT UNBLOCK "}[s.action]
		ours, theirs := v.admin.ours.do(strings.Fields(command+c.ourID)...), v.admin.theirs.do(strings.Fields(command+c.theirID)...)
		if ends = s.action == isKilled; ours.Head != theirs.Head {
			return fmt.Errorf("%s: ours %q, Redis %q", command, ours, theirs)
		}
	}
	if ends && (c.deaf || s.action == closes || s.action == aborts) { // it gets nothing more
		c.both((*rawClient).abort)
		v.clients[s.client] = nil
	}
	v.await(replyTimeout, func() bool { return !ends || v.describe(c) == "" })
	return v.awaitQuiet()
}

var (
	pushThenScript = regexp.MustCompile(`'rpush'.*\nEVAL`)
	moveThenFill   = regexp.MustCompile(`(?is)(LMOVE|RENAME).*\n.*(PUSH|LMOVE|RENAME)`)
	fillsTwice     = regexp.MustCompile(`(?is)(PUSH|LMOVE|RENAME|ZADD).*\n.*(PUSH|LMOVE|RENAME|ZADD)`)
)

// hasBestEffortOrder reports whether a step would meet one of these differences, which docs/inside/blocking-and-pubsub.md lists:
//
//   - If a transaction fills several keys, Redis lets the client of the first one take from another key, ahead of a client that has
//     waited longer for it.
//   - Pipelined scripts that push to undeclared keys serve clients only afterwards.
//   - A client that was tried after a move of nothing misses the next push of the batch.
func (v *conversation) hasBestEffortOrder(s step) bool {
	blocked, commands := 0, strings.Join(s.commands, "\n")
	for _, c := range v.clients {
		if c != nil && c.blocked {
			blocked++
		}
	}
	if strings.HasPrefix(commands, "MULTI") {
		return blocked > 1 && fillsTwice.MatchString(commands)
	}
	return blocked > 0 && pushThenScript.MatchString(commands) || blocked > 1 && moveThenFill.MatchString(commands)
}

// describe returns the line of a connection in the CLIENT LIST of Redis, or "" if it is closed.
func (v *conversation) describe(c *twin) string {
	return v.admin.theirs.do("CLIENT", "LIST", "ID", c.theirID).Text()
}

func (v *conversation) await(timeout time.Duration, condition func() bool) bool {
	for end := time.Now().Add(timeout); !condition(); time.Sleep(200 * time.Microsecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

var (
	blockedFlag  = regexp.MustCompile(` flags=\w*b`)
	readsKeys    = regexp.MustCompile(`GET|get|LLEN|ZCARD`)
	endsTracking = regexp.MustCompile(`RESET|HELLO 2|TRACKING OFF`)
)

// isIdle reads what Redis has sent to a client, and reports whether nothing is in flight in either direction.
func (v *conversation) isIdle(c *twin) bool {
	line := v.describe(c)
	if c.blocked = blockedFlag.MatchString(line); !c.deaf {
		c.theirs.receiveUntil(func() bool { return line != "" && c.theirs.received >= numberAfter(line, " tot-net-out=") })
	}
	return line == "" || numberAfter(line, " tot-net-in=") == c.theirs.sent && (c.deaf || strings.Contains(line, " obl=0 oll=0 "))
}

func (v *conversation) awaitQuiet() error {
	for range 2 { // a client's commands may have woken one that was checked before it
		for _, c := range v.clients {
			if c != nil && !v.await(replyTimeout, func() bool { return v.isIdle(c) }) {
				return fmt.Errorf("the reference server is still busy: %s", v.describe(c))
			}
		}
	}
	for i, c := range v.clients {
		if c == nil || c.deaf {
			continue
		}
		if err := c.compareReceived(); err != nil {
			return fmt.Errorf("client %d: %w", i, err)
		}
		if c.theirs.err != nil {
			c.both((*rawClient).abort)
			v.clients[i] = nil
		}
	}
	ours, theirs := map[string]string{}, v.state(v.admin.theirs)
	if !v.await(v.timeout, func() bool { ours = v.state(v.admin.ours); return len(without(ours, theirs)) == 0 }) {
		return fmt.Errorf("state: ours %.200q, Redis %.200q", without(ours, theirs), without(theirs, ours))
	}
	return errors.Join(v.admin.ours.err, v.admin.theirs.err)
}

// state returns the numbers of clients and subscribers, and a summary of the data. It omits the keys of a client that does not read,
// whose last commands may not have run.
func (v *conversation) state(admin *rawClient) map[string]string {
	state := map[string]string{}
	for _, field := range []string{"connected_clients", "blocked_clients"} {
		state[field] = strconv.Itoa(admin.clientCount(field))
	}
	queries := []string{
		"PUBSUB NUMSUB c1 c2", "PUBSUB SHARDNUMSUB c1 c2", "PUBSUB NUMPAT", "LLEN l1", "LLEN l2", "LLEN l3", "ZRANGE z1 0 -1", "ZRANGE z2 0 -1",
		"XPENDING x1 g", "XPENDING x2 g", "GETRANGE k1 0 9", "GETRANGE k2 0 9",
	}
	for _, c := range v.connections {
		if !c.deaf {
			queries = append(queries, "GET "+c.prefix+":count", "LLEN "+c.prefix+":list", "STRLEN "+c.prefix+":value")
		}
	}
	for i, reply := range admin.pipeline(lines(queries...)...) {
		state[queries[i]] = reply.String()
	}
	return state
}

// compareReceived requires ringkv to send what Redis has sent since the last call, and to close the connection if Redis has.
func (c *twin) compareReceived() error {
	ours, theirs, closed := c.ours, c.theirs, c.theirs.err != nil
	ours.receiveUntil(func() bool {
		return !closed && len(ours.replies) >= len(theirs.replies) && len(ours.messages) >= len(theirs.messages)
	})
	err := errors.Join(firstDifference("reply", ours.replies, theirs.replies), firstDifference("message", ours.messages, theirs.messages))
	if err != nil {
		return errors.Join(err, ours.err)
	}
	ours.replies, theirs.replies, ours.messages, theirs.messages = nil, nil, nil, nil
	if closed && !isClosed(ours.err) {
		return fmt.Errorf("the connection stays open: %w", ours.err)
	}
	for key := range theirs.invalidated {
		// Redis also tracks the streams of a blocked XREAD, which has returned nothing to cache.
		if !closed && !c.mayBeForgotten && key[0] != 'x' && !slices.Contains(c.uncached, key) && !ours.awaitInvalidation(key) {
			return fmt.Errorf("%s is not invalidated: %w", key, ours.err)
		}
		delete(ours.invalidated, key)
	}
	clear(theirs.invalidated)
	c.uncached = append(slices.DeleteFunc(c.uncached, func(key string) bool {
		return slices.ContainsFunc(c.commands, func(line string) bool { return readsKeys.MatchString(line) && strings.Contains(line, key) })
	}), ours.afterLastReply...)
	c.commands, ours.afterLastReply = nil, nil
	return nil
}

func isClosed(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) }

func firstDifference(what string, ours, theirs []redisdiff.Reply) error {
	at := func(replies []redisdiff.Reply, i int) string {
		switch {
		case i >= len(replies):
			return "nothing"
		case slices.Contains(replies[i].Texts(), "proto"): // HELLO describes the server
			return replies[i].Head
		}
		return replies[i].String()
	}
	for i := range max(len(ours), len(theirs)) {
		if our, their := at(ours, i), at(theirs, i); our != their {
			return fmt.Errorf("%s %d: ours %.200q, Redis %.200q", what, i+1, our, their)
		}
	}
	return nil
}
