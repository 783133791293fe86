package mixed

import (
	"strconv"
	"strings"
)

// documentCommand models JSON documents that are arrays of one or more integers.
func (s *state) documentCommand(c []string) (reply string, known bool) {
	switch c[0] {
	case "JSON.GET":
		return s.key(c[1]).json(), true
	case "JSON.MGET": // key key .
		return array(s.key(c[1]).json(), s.key(c[2]).json()), true
	case "JSON.SET", "JSON.MSET": // key $ [n], once or more
		for c = c[1:]; len(c) > 0; c = c[3:] {
			s.key(c[0]).update(strings.Trim(c[2], "[]"))
		}
		return replyOK, true
	case "JSON.DEL":
		return s.keyCommand([]string{"DEL", c[1]})
	case "JSON.ARRAPPEND": // key $ n
		e := s.key(c[1])
		if !e.exists {
			return errorNoDocument, true
		}
		e.update(append(e.elements(), c[3])...)
		return array(strconv.Itoa(len(e.elements()))), true
	case "JSON.NUMINCRBY": // key $[*] n
		e := s.key(c[1])
		if !e.exists {
			return errorNoDocument, true
		}
		elements := e.elements()
		for i, element := range elements {
			elements[i] = strconv.Itoa(number(element) + number(c[3]))
		}
		e.update(elements...)
		return e.json(), true
	}
	return "", false
}

func (e *entry) json() string {
	if !e.exists {
		return replyNil
	}
	return "[" + strings.Join(e.elements(), ",") + "]"
}
