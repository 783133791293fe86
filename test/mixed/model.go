package mixed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// state is the contents of a key set. It is a comparable value.
type state [keyCount]entry

// entry is one key. Values are kept as text: see keyType.
type entry struct {
	exists bool
	ttl    ttl
	value  string // a string or counter; the space-separated elements of a list, set, stream or document

	// The consumer group of a stream.
	hasGroup  bool
	delivered int
	pending   string // space-separated IDs

	watchers uint16 // bit n: client n watches the key, and it has not changed since
}

type ttl uint8

const (
	noTTL ttl = iota
	shortTTL
	longTTL
)

// longTTLMillis outlasts every run and every jump of a simulated clock.
const longTTLMillis = "8640000000"

func ttlOf(millis string) ttl {
	if millis == longTTLMillis {
		return longTTL
	}
	return shortTTL
}

// Replies as formatted by render.
const (
	replyOK         = "OK"
	replyNil        = "nil"
	errorNoSuchKey  = "-ERR no such key"
	errorNoGroup    = "-NOGROUP"
	errorBusyGroup  = "-BUSYGROUP"
	errorNoDocument = "-ERR could not perform this operation on a key that doesn't exist"
)

func array(elements ...string) string { return "[" + strings.Join(elements, " ") + "]" }

func oneIf(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

func (s *state) key(name string) *entry { return &s[indexOf(name)] }

func (e *entry) get() string {
	if !e.exists {
		return replyNil
	}
	return e.value
}

func (e *entry) elements() []string { return strings.Fields(e.value) }

// replace overwrites e with another entry. It keeps the watchers, which are updated after the whole operation.
func (e *entry) replace(with entry) {
	with.watchers = e.watchers
	*e = with
}

// update changes the value and keeps the TTL. An empty list or set does not exist.
func (e *entry) update(elements ...string) {
	if len(elements) == 0 {
		e.replace(entry{})
		return
	}
	e.exists, e.value = true, strings.Join(elements, " ")
}

// run executes a command or a script, and returns its reply.
func (s *state) run(c *call) string {
	if c.script == nil {
		return s.execute(c.commands[0])
	}
	if c.script.ifExists != "" && !s.key(c.script.ifExists).exists {
		return array()
	}
	replies := make([]string, len(c.commands))
	for i, command := range c.commands {
		if replies[i] = s.execute(command); strings.HasPrefix(replies[i], "-") {
			return replies[i] // the script aborts, but its earlier writes remain
		}
	}
	return array(replies...)
}

// execute executes a command as Redis does, for the arguments that the generator uses.
func (s *state) execute(c []string) string {
	for _, family := range []func(*state, []string) (string, bool){
		(*state).stringCommand, (*state).keyCommand, (*state).listCommand, (*state).setCommand, (*state).streamCommand,
		(*state).documentCommand,
	} {
		if reply, known := family(s, c); known {
			return reply
		}
	}
	panic(fmt.Sprintf("the model has no command %q", c))
}

func (s *state) stringCommand(c []string) (reply string, known bool) {
	switch c[0] {
	case "GET":
		return s.key(c[1]).get(), true
	case "MGET":
		var values []string
		for _, key := range c[1:] {
			values = append(values, s.key(key).get())
		}
		return array(values...), true
	case "SET":
		return s.key(c[1]).set(c[2], c[3:]), true
	case "MSET":
		s.key(c[1]).set(c[2], nil)
		return s.key(c[3]).set(c[4], nil), true
	case "MSETEX": // of two keys, without options
		s.key(c[2]).set(c[3], nil)
		s.key(c[4]).set(c[5], nil)
		return "1", true
	case "MSETNX":
		free := !s.key(c[1]).exists && !s.key(c[3]).exists
		if free {
			s.key(c[1]).set(c[2], nil)
			s.key(c[3]).set(c[4], nil)
		}
		return oneIf(free), true
	case "GETDEL":
		reply = s.key(c[1]).get()
		s.key(c[1]).update()
		return reply, true
	case "APPEND":
		e := s.key(c[1])
		e.update(e.value + c[2])
		return strconv.Itoa(len(e.value)), true
	case "DECRBY":
		e := s.key(c[1])
		e.update(strconv.Itoa(number(e.value) - number(c[2])))
		return e.value, true
	}
	return "", false
}

// number parses a counter. An absent one is 0.
func number(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}

// set is SET with at most one option.
func (e *entry) set(value string, option []string) string {
	reply, next := replyOK, entry{exists: true, value: value}
	if len(option) > 0 {
		switch option[0] {
		case "NX", "XX":
			if e.exists != (option[0] == "XX") {
				return replyNil
			}
		case "GET":
			reply = e.get()
		case "KEEPTTL":
			next.ttl = e.ttl
		case "PX":
			next.ttl = ttlOf(option[1])
		}
	}
	e.replace(next)
	return reply
}

func (s *state) keyCommand(c []string) (reply string, known bool) {
	switch c[0] {
	case "EXISTS", "TOUCH", "DEL", "UNLINK":
		found := 0
		for _, key := range c[1:] {
			if s.key(key).exists {
				found++
			}
			if c[0] == "DEL" || c[0] == "UNLINK" {
				s.key(key).update()
			}
		}
		return strconv.Itoa(found), true
	case "PEXPIRE":
		e := s.key(c[1])
		if e.exists {
			e.ttl = ttlOf(c[2])
		}
		return oneIf(e.exists), true
	case "PERSIST":
		e := s.key(c[1])
		reply, e.ttl = oneIf(e.ttl != noTTL), noTTL
		return reply, true
	case "COPY": // with REPLACE
		from := s.key(c[1])
		if from.exists {
			s.key(c[2]).replace(*from)
		}
		return oneIf(from.exists), true
	case "RENAME":
		from := s.key(c[1])
		if !from.exists {
			return errorNoSuchKey, true
		}
		s.key(c[2]).replace(*from)
		from.update()
		return replyOK, true
	}
	return "", false
}

func (s *state) listCommand(c []string) (reply string, known bool) {
	switch c[0] {
	case "RPUSH":
		e := s.key(c[1])
		e.update(append(e.elements(), c[2])...)
		return strconv.Itoa(len(e.elements())), true
	case "LRANGE": // 0 -1
		return array(s.key(c[1]).value), true
	case "LPOP":
		return s.key(c[1]).pop(), true
	case "BLPOP":
		for _, key := range c[1 : len(c)-1] {
			if s.key(key).exists {
				return array(key, s.key(key).pop()), true
			}
		}
		return replyNil, true
	case "LMOVE", "BLMOVE": // LEFT RIGHT, between different keys
		if reply = s.key(c[1]).pop(); reply != replyNil {
			s.key(c[2]).update(append(s.key(c[2]).elements(), reply)...)
		}
		return reply, true
	}
	return "", false
}

func (e *entry) pop() string {
	if !e.exists {
		return replyNil
	}
	elements := e.elements()
	e.update(elements[1:]...)
	return elements[0]
}

func (s *state) setCommand(c []string) (reply string, known bool) {
	switch c[0] {
	case "SADD":
		return oneIf(s.key(c[1]).add(c[2])), true
	case "SREM":
		return oneIf(s.key(c[1]).remove(c[2])), true
	case "SCARD":
		return strconv.Itoa(len(s.key(c[1]).elements())), true
	case "SINTERCARD": // of two keys
		other := s.key(c[3]).elements()
		both := slices.DeleteFunc(s.key(c[2]).elements(), func(m string) bool { return !slices.Contains(other, m) })
		return strconv.Itoa(len(both)), true
	case "SMOVE":
		moved := s.key(c[1]).remove(c[3])
		if moved {
			s.key(c[2]).add(c[3])
		}
		return oneIf(moved), true
	case "SUNIONSTORE":
		var union entry
		for _, key := range c[2:] {
			for _, member := range s.key(key).elements() {
				union.add(member)
			}
		}
		s.key(c[1]).replace(union)
		return strconv.Itoa(len(union.elements())), true
	}
	return "", false
}

func (e *entry) add(member string) bool {
	members := e.elements()
	i, found := slices.BinarySearch(members, member)
	if !found {
		e.update(slices.Insert(members, i, member)...)
	}
	return !found
}

func (e *entry) remove(member string) bool {
	members := e.elements()
	i, found := slices.BinarySearch(members, member)
	if found {
		e.update(slices.Delete(members, i, i+1)...)
	}
	return found
}

// streamCommand models streams with the entry IDs 1-0, 1-1 and so on, and one consumer group.
func (s *state) streamCommand(c []string) (reply string, known bool) {
	switch c[0] {
	case "XADD": // key 1-* f value
		e := s.key(c[1])
		e.update(append(e.elements(), c[4])...)
		return streamID(len(e.elements()) - 1), true
	case "XLEN":
		return strconv.Itoa(len(s.key(c[1]).elements())), true
	case "XRANGE": // key - +
		var entries []string
		for i, value := range s.key(c[1]).elements() {
			entries = append(entries, streamEntry(i, value))
		}
		return array(entries...), true
	case "XGROUP": // CREATE key g 0 MKSTREAM
		e := s.key(c[2])
		if e.hasGroup {
			return errorBusyGroup, true
		}
		e.exists, e.hasGroup = true, true
		return replyOK, true
	case "XREADGROUP": // GROUP g c COUNT 1 [BLOCK ms] STREAMS key >
		key := c[len(c)-2]
		e := s.key(key)
		values := e.elements()
		if !e.hasGroup {
			return errorNoGroup, true
		}
		if e.delivered == len(values) {
			return replyNil, true
		}
		i := e.delivered
		e.delivered, e.pending = i+1, e.pending+" "+streamID(i)+" "
		return array(array(key, array(streamEntry(i, values[i])))), true
	case "XACK": // key g id
		e := s.key(c[1])
		before, after, found := strings.Cut(e.pending, " "+c[3]+" ")
		e.pending = before + after
		return oneIf(found), true
	}
	return "", false
}

func streamID(i int) string { return "1-" + strconv.Itoa(i) }

func streamEntry(i int, value string) string { return array(streamID(i), array("f", value)) }

// describe lists the keys that exist.
func (s *state) describe(names *[keyCount]string) string {
	var keys []string
	for i, e := range s {
		if !e.exists {
			continue
		}
		text := fmt.Sprintf("%s=%q%s", names[i], e.value, [...]string{"", " (expiring)", " (long TTL)"}[e.ttl])
		if e.hasGroup {
			text += fmt.Sprintf(" (%d delivered, pending %v)", e.delivered, strings.Fields(e.pending))
		}
		keys = append(keys, text)
	}
	if len(keys) == 0 {
		return "no keys"
	}
	return strings.Join(keys, ", ")
}
