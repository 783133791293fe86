package history

import (
	"fmt"
	"strconv"
	"strings"
)

// State is a comparable representation of a few keys and their values: "key=value" lines sorted by key. Keys and values
// must not contain newlines, and values are never empty.
type State string

// Get returns the value of key, or "" if it is absent.
func (s State) Get(key string) string {
	for line := range strings.Lines(string(s)) {
		if k, v, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "="); k == key {
			return v
		}
	}
	return ""
}

// Set returns a copy of s with key set to value. An empty value deletes the key.
func (s State) Set(key, value string) State {
	var b strings.Builder
	line := key + "=" + value + "\n"
	done := value == ""
	for l := range strings.Lines(string(s)) {
		k, _, _ := strings.Cut(l, "=")
		if !done && key <= k {
			b.WriteString(line)
			done = true
		}
		if k != key {
			b.WriteString(l)
		}
	}
	if !done {
		b.WriteString(line)
	}
	return State(b.String())
}

// Bulk returns the GET reply for value. An empty value stands for an absent key.
func Bulk(value string) string {
	if value == "" {
		return "$-1\r\n"
	}
	return fmt.Sprintf("$%d\r\n%s\r\n", len(value), value)
}

// Value returns the value in a GET reply, or "" if there is none.
func Value(reply string) string {
	_, text, found := strings.Cut(reply, "\r\n")
	if !found || !strings.HasPrefix(reply, "$") {
		return ""
	}
	return strings.TrimSuffix(text, "\r\n")
}

// Execute returns a command's RESP2 reply and the resulting state. It supports GET, MGET, SET with at most one of GET,
// NX and IFEQ, DEL of one key, COPY with REPLACE, INCRBY, DECRBY, HGET, HINCRBY, APPEND, the commands in
// collections.go, and RESTORE, which replaces the whole state with its argument. It panics on any other command.
func Execute(s State, command []string) (reply string, next State) {
	if run := collections[command[0]]; run != nil {
		return run(s, command)
	}
	switch command[0] {
	case "GET":
		return Bulk(s.Get(command[1])), s
	case "MGET":
		var b strings.Builder
		fmt.Fprintf(&b, "*%d\r\n", len(command)-1)
		for _, key := range command[1:] {
			b.WriteString(Bulk(s.Get(key)))
		}
		return b.String(), s
	case "DEL":
		if s.Get(command[1]) == "" {
			return ":0\r\n", s
		}
		return ":1\r\n", s.Set(command[1], "")
	case "INCRBY", "DECRBY":
		n, _ := strconv.Atoi(s.Get(command[1])) // an absent key counts as 0
		by, _ := strconv.Atoi(command[2])
		if command[0] == "DECRBY" {
			by = -by
		}
		return fmt.Sprintf(":%d\r\n", n+by), s.Set(command[1], strconv.Itoa(n+by))
	case "HGET": // a hash field is stored as a separate key
		return Bulk(s.Get(command[1] + "." + command[2])), s
	case "HINCRBY":
		return Execute(s, []string{"INCRBY", command[1] + "." + command[2], command[3]})
	case "COPY": // with REPLACE
		if value := s.Get(command[1]); value != "" {
			return ":1\r\n", s.Set(command[2], value)
		}
		return ":0\r\n", s
	case "APPEND":
		value := s.Get(command[1]) + command[2]
		return fmt.Sprintf(":%d\r\n", len(value)), s.Set(command[1], value)
	case "SET":
		return set(s, command)
	case "RESTORE":
		return "", State(command[1])
	}
	panic("history: unknown command " + command[0])
}

func set(s State, command []string) (reply string, next State) {
	was, option := s.Get(command[1]), ""
	if len(command) > 3 {
		option = command[3]
	}
	switch next = s.Set(command[1], command[2]); {
	case option == "GET":
		return Bulk(was), next
	case option == "NX" && was != "", option == "IFEQ" && was != command[4]:
		return Bulk(""), s
	}
	return "+OK\r\n", next
}
