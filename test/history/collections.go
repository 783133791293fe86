package history

import (
	"fmt"
	"slices"
	"strings"
)

// reads lists the read-only commands.
var reads = []string{"GET", "MGET", "LRANGE", "SCARD", "SISMEMBER", "HGET"}

// collections implements the list and set commands. Both types are stored as comma-separated elements, sorted in the
// case of a set.
var collections = map[string]func(s State, command []string) (reply string, next State){
	"LPUSH": func(s State, c []string) (string, State) {
		return s.setElements(c[1], append([]string{c[2]}, s.elements(c[1])...))
	},
	"RPUSH": func(s State, c []string) (string, State) { return s.setElements(c[1], append(s.elements(c[1]), c[2])) },
	"LPOP":  func(s State, c []string) (string, State) { return s.pop(c[1], 0) },
	"RPOP":  func(s State, c []string) (string, State) { return s.pop(c[1], len(s.elements(c[1]))-1) },
	"LRANGE": func(s State, c []string) (string, State) { // always the whole list
		all := s.elements(c[1])
		reply := fmt.Sprintf("*%d\r\n", len(all))
		for _, e := range all {
			reply += Bulk(e)
		}
		return reply, s
	},
	"SADD": func(s State, c []string) (string, State) {
		all := s.elements(c[1])
		at, has := slices.BinarySearch(all, c[2])
		if has {
			return ":0\r\n", s
		}
		_, next := s.setElements(c[1], slices.Insert(all, at, c[2]))
		return ":1\r\n", next
	},
	"SREM": func(s State, c []string) (string, State) {
		all := s.elements(c[1])
		at, has := slices.BinarySearch(all, c[2])
		if !has {
			return ":0\r\n", s
		}
		_, next := s.setElements(c[1], slices.Delete(all, at, at+1))
		return ":1\r\n", next
	},
	"SCARD": func(s State, c []string) (string, State) { return fmt.Sprintf(":%d\r\n", len(s.elements(c[1]))), s },
	"SISMEMBER": func(s State, c []string) (string, State) {
		if slices.Contains(s.elements(c[1]), c[2]) {
			return ":1\r\n", s
		}
		return ":0\r\n", s
	},
}

// elements returns the elements of a list or set.
func (s State) elements(key string) []string {
	return strings.FieldsFunc(s.Get(key), func(r rune) bool { return r == ',' })
}

// setElements replaces the elements of a list or set and returns their number as a reply.
func (s State) setElements(key string, elements []string) (reply string, next State) {
	return fmt.Sprintf(":%d\r\n", len(elements)), s.Set(key, strings.Join(elements, ","))
}

// pop removes element i unless the list is empty.
func (s State) pop(key string, i int) (reply string, next State) {
	all := s.elements(key)
	if len(all) == 0 {
		return Bulk(""), s
	}
	reply = Bulk(all[i])
	_, next = s.setElements(key, slices.Delete(all, i, i+1))
	return reply, next
}
