package compat

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/redisdiff"
)

// outcome is what clients observe of a call.
type outcome struct {
	replies []redisdiff.Reply
	closed  bool                // the server closed the connection
	delayed bool                // CLIENT PAUSE held the call
	aborts  bool                // a transaction that watched the call's keys failed
	data    map[string]string   // by database and key
	events  map[string][]string // pub/sub messages and keyspace events, by channel
	aclLog  []string
	// invalidated are the keys that the call removed from another client's cache, and tracked those that it added to its own client's.
	invalidated, tracked []string
	// err is set if a reply was malformed or missing.
	err error
}

const (
	// endOfCall is an unknown command, so it has the same reply in every state of a connection.
	endOfCall = "end-of-call"
	// invalidationTimeout is well above the second for which a cache may be stale.
	invalidationTimeout = 3 * time.Second

	readingScript = "return #KEYS > 0 and redis.call('exists', KEYS[1])"
	library       = `#!lua name=library
		redis.register_function{function_name='reads', flags={'no-writes'},
			callback=function(keys) return redis.call('exists', 'none', unpack(keys)) end}
		redis.register_function('deletes', function(keys) return redis.call('del', 'none', unpack(keys)) end)`
)

// lastDecimals matches the digits of a distance in which Go and C round trigonometric functions differently.
var lastDecimals = regexp.MustCompile(`(\.\d{4})\d+`)

// contextServer runs calls in one context on ringkv or Redis.
type contextServer struct {
	*callContext
	t                 *testing.T
	address           string
	protocol          int
	admin, subscriber *rawClient
}

func newContextServer(t *testing.T, address string, context *callContext, protocol int) *contextServer {
	s := &contextServer{callContext: context, t: t, address: address, protocol: protocol}
	s.admin, s.subscriber = dialRaw(address, replyTimeout), dialRaw(address, replyTimeout)
	t.Cleanup(s.admin.abort)
	t.Cleanup(s.subscriber.abort)
	s.admin.do("CONFIG", "SET", "notify-keyspace-events", "KAn")
	s.admin.do("FLUSHALL")
	s.admin.do("ACL", "DELUSER", "app")
	s.subscriber.do("PSUBSCRIBE", "*")
	s.resetServerState("scripting")
	t.Cleanup(func() { s.setFull(false) })
	return s
}

// resetServerState undoes what a group's commands without keys may have changed.
func (s *contextServer) resetServerState(group string) {
	s.admin.do("CLIENT", "UNPAUSE")
	s.admin.do("ACL", "DELUSER", "other")
	if group == "scripting" {
		s.setFull(false)
		s.admin.do("SCRIPT", "LOAD", readingScript)
		s.admin.do("FUNCTION", "LOAD", "REPLACE", library)
	}
	s.setFull(true)
}

// setFull fills or frees the memory, if the context has a full node.
func (s *contextServer) setFull(full bool) {
	isSet := func() bool { return s.admin.pipeline(lines("SET none 1 XX")...)[0].IsError() == full }
	if s.full && !isSet() {
		s.admin.do("CONFIG", "SET", "maxmemory", map[bool]string{true: "1", false: "0"}[full])
		require.NoError(s.t, s.admin.err)
		require.Eventually(s.t, isSet, replyTimeout, time.Millisecond)
	}
}

// run runs a call on new keys and connections. Invalidations are asynchronous in ringkv, so it waits for those that are expected.
func (s *contextServer) run(call redisdiff.Call, expected *outcome) (o outcome) {
	keys := slices.Compact(slices.Sorted(slices.Values(slices.Concat(call.Keys, sideKeys, []string{"string:0", "string:2"}))))
	fixture := lines("SET side1 1", "SET side2 2")
	for _, key := range keys {
		fixture = append(fixture, redisdiff.Fixture(key)...)
	}
	s.write(fixture)
	s.takeEvents(keys)
	cache, client := s.connect(3), s.connect(s.protocol)
	defer cache.abort()
	defer client.abort()
	cache.do("CLIENT", "TRACKING", "ON")
	cache.do(append([]string{"EXISTS"}, keys...)...)
	cache.do(append([]string{"WATCH", "unused"}, call.Keys...)...)
	s.logIn(client, call)
	receiver := s.track(client)
	defer receiver.abort()
	require.NoError(s.t, errors.Join(s.admin.err, s.subscriber.err, cache.err, client.err, receiver.err), "preparing %q", call.Words)

	s.exchange(client, call, &o)
	o.aclLog = s.takeACLLog()
	if !call.Spec.HasKeys() {
		s.resetServerState(call.Spec.Group)
	}
	if len(expected.replies) > 0 {
		if ok, excused := s.explain(call, &o, expected); !ok || excused&redisdiff.Invalidations != 0 {
			expected = &outcome{}
		}
	}
	o.aborts = cache.pipeline(lines("MULTI", "EXEC")...)[1].Head == "_\r\n"
	o.events = s.takeEvents(keys)
	o.invalidated = slices.DeleteFunc(invalidations(cache, expected.invalidated), func(key string) bool {
		return key != allKeys && o.events["__keyspace@"+s.database()+"__:"+key] == nil // it has not changed
	})
	if o.data = s.takeData(); slices.Contains(call.Words, "STOREDIST") {
		for key, value := range o.data {
			o.data[key] = lastDecimals.ReplaceAllString(value, "$1")
		}
	}
	if s.tracks && !o.closed {
		for _, key := range keys {
			s.admin.pipeline([]string{"SET", key, ""}, []string{"DEL", key})
		}
		// Redis also reports a flush to clients that have nothing in their cache.
		o.tracked = invalidations(receiver, slices.DeleteFunc(slices.Clone(expected.tracked), isAllKeys))
		s.takeEvents(keys)
	}
	require.NoError(s.t, errors.Join(s.admin.err, s.subscriber.err), "after %q", call.Words)
	return o
}

// explain applies redisdiff.Explain to the replies to the call itself.
func (s *contextServer) explain(call redisdiff.Call, ours, theirs *outcome) (ok bool, excused redisdiff.Aspect) {
	our, _ := s.form.split(ours.replies)
	their, _ := s.form.split(theirs.replies)
	return redisdiff.Explain(call.Words, s.circumstances(call), our, their)
}

func (s *contextServer) database() string { return map[bool]string{false: "0", true: "1"}[s.inOther] }

func (s *contextServer) connect(protocol int) *rawClient {
	c := dialRaw(s.address, replyTimeout)
	c.pipeline([]string{"HELLO", strconv.Itoa(protocol)}, []string{"SELECT", s.database()})
	return c
}

func (s *contextServer) logIn(client *rawClient, call redisdiff.Call) {
	if s.rules != "" {
		s.admin.do(strings.Fields("ACL SETUSER app reset on >secret " + strings.ReplaceAll(s.rules, "COMMAND", call.Spec.FullName))...)
		client.do("AUTH", "app", "secret")
	}
}

// track enables tracking if the context has it, and returns the connection that receives the invalidations.
func (s *contextServer) track(client *rawClient) (receiver *rawClient) {
	switch {
	case !s.tracks:
	case s.protocol == 3:
		client.do("CLIENT", "TRACKING", "ON")
	default:
		receiver = s.connect(2)
		client.do("CLIENT", "TRACKING", "ON", "REDIRECT", receiver.do("CLIENT", "ID").Text())
		receiver.do("SUBSCRIBE", "__redis__:invalidate")
		return receiver
	}
	return client
}

// exchange sends the call and reads the replies.
func (s *contextServer) exchange(client *rawClient, call redisdiff.Call, o *outcome) {
	requests := s.form.requests(call, s.protocol)
	if call.Spec.FullName == "client|reply" {
		requests = append(requests, []string{"CLIENT", "REPLY", "ON"})
	}
	if s.paused {
		s.admin.do("CLIENT", "PAUSE", "60000", "WRITE")
	}
	client.send(append(requests, []string{endOfCall})...)
	ended := func() bool {
		return len(client.replies) > 0 && strings.Contains(client.replies[len(client.replies)-1].String(), endOfCall)
	}
	// A blocked client looks like a paused one, so a read that may block has to finish during the pause.
	mayBeHeld := s.form.blocks || s.paused && (call.Spec.IsWrite() || call.Spec.Flags&command.Blocking == 0)
	for end := time.Now().Add(replyTimeout); mayBeHeld && !o.delayed && time.Now().Before(end); {
		if !client.receiveUntil(func() bool { return ended() || !client.hasInput() }) || ended() {
			break
		}
		o.delayed = s.admin.clientCount("blocked_clients") > 0
	}
	if s.form.blocks {
		s.admin.do("RPUSH", gateKey, "open", "kept") // a key that comes and goes can abort a WATCH on a missing key with a similar hash
	} else if o.delayed {
		s.admin.do("CLIENT", "UNPAUSE")
	}
	switch {
	case client.receiveUntil(ended):
		replies := client.take(len(client.replies))
		if o.replies = replies[:len(replies)-1]; !replies[len(replies)-1].IsError() {
			o.err = fmt.Errorf("a reply lacks elements, and has taken in the next one: %q", replies[len(replies)-1])
		}
	case isClosed(client.err):
		o.replies, o.closed = client.replies, true
	default:
		o.replies, o.err = client.replies, client.err
	}
	if s.paused {
		s.admin.do("CLIENT", "UNPAUSE")
	}
}

func isAllKeys(key string) bool { return key == allKeys }

// invalidations returns the keys that have been invalidated for a client, after waiting for the expected ones.
func invalidations(c *rawClient, expected []string) []string {
	c.pipeline([]string{endOfCall})
	c.timeout = invalidationTimeout
	for _, key := range expected {
		c.awaitInvalidation(key)
	}
	return slices.Sorted(maps.Keys(c.invalidated))
}

// write runs commands in the client's database, even on a full node.
func (s *contextServer) write(commands [][]string) {
	commands = slices.Concat(lines("SELECT "+s.database()), commands)
	var replies []redisdiff.Reply
	if s.full {
		script := []string{"EVAL", "#!lua flags=allow-oom\n" + runCommands, "0"}
		for _, words := range commands {
			script = append(append(script, strconv.Itoa(len(words))), words...)
		}
		replies = s.admin.do(script...).Elements
	} else {
		replies = s.admin.pipeline(append(commands, []string{"SELECT", "0"})...)
	}
	for i, r := range replies {
		require.False(s.t, r.IsError() || r.Text() == "error", "%q: %s", commands[i%len(commands)], r)
	}
}

// takeEvents returns the messages since its last call; see markerPrefix.
func (s *contextServer) takeEvents(keys []string) map[string][]string {
	mark := func(key string) [][]string {
		return lines("SET "+markerPrefix+"{"+key+"} 1", "DEL "+markerPrefix+"{"+key+"}")
	}
	commands := slices.Concat(lines("SELECT 1"), mark(""), lines("SELECT 0"), mark(gateKey))
	for _, key := range keys {
		commands = append(commands, mark(key)...)
	}
	s.write(commands)
	events, markers := map[string][]string{}, len(keys)+2
	s.subscriber.receiveUntil(func() bool {
		for _, m := range s.subscriber.messages {
			if channel, text := m.Elements[2].Text(), m.Elements[3].Text(); !strings.Contains(channel, markerPrefix) {
				events[channel] = append(events[channel], text)
			} else if text == "del" {
				markers--
			}
		}
		s.subscriber.messages = nil
		return markers == 0
	})
	return events
}

// takeACLLog returns and clears the ACL log, without times and client details.
func (s *contextServer) takeACLLog() (entries []string) {
	for _, entry := range s.admin.pipeline(lines("ACL LOG", "ACL LOG RESET")...)[0].Elements {
		entries = append(entries, strings.Join(entry.Texts()[:10], " "))
	}
	return entries
}

// takeData returns and deletes all keys.
func (s *contextServer) takeData() map[string]string {
	data := map[string]string{}
	for _, database := range []string{"1", "0"} {
		keys := s.admin.pipeline(lines("SELECT "+database, "KEYS *")...)[1].Texts()
		for _, key := range keys {
			data[database+" "+key] = s.admin.do("EVAL_RO", describeKey, "1", key).Text()
		}
		if len(keys) > 0 {
			s.admin.do(append([]string{"DEL"}, keys...)...)
		}
	}
	return data
}

// describeKey is a script that returns the type, expiry and value of a key as text. It rounds TTLs that were given as durations.
const describeKey = `local k = KEYS[1]
	local function expiry(at) return at > 0 and at < 3e9 and math.floor((at - redis.call('time')[1]) / 1000 + 0.5) or at end
	local function sorted(list) table.sort(list) return list end
	local kind, value = redis.call('type', k).ok, {}
	if kind == 'string' then value = redis.call('get', k)
		if value:sub(1, 4) == 'HYLL' then value = value:sub(17) end -- without the cached count
	elseif kind == 'list' then value = redis.call('lrange', k, 0, -1)
	elseif kind == 'set' then value = sorted(redis.call('smembers', k))
	elseif kind == 'zset' then value = redis.call('zrange', k, 0, -1, 'withscores')
	elseif kind == 'hash' then
		for i, f in ipairs(sorted(redis.call('hkeys', k))) do
			value[i] = {f, redis.call('hget', k, f), expiry(redis.call('hexpiretime', k, 'fields', 1, f)[1])}
		end
	elseif kind == 'stream' then value = {redis.call('xrange', k, '-', '+')}
		for _, group in ipairs(redis.call('xinfo', 'groups', k)) do table.insert(value, {group, redis.call('xpending', k, group[2])}) end
	end
	return cjson.encode{kind, expiry(redis.call('expiretime', k)), value}`
