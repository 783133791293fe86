package redisdiff

import (
	"bufio"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// matcher recognizes a difference by the encoded replies of ringkv and Redis.
type matcher = func(ours, theirs string) bool

// matching accepts replies that match a regular expression each.
func matching(our, their string) matcher {
	x, y := regexp.MustCompile(our), regexp.MustCompile(their)
	return func(ours, theirs string) bool { return x.MatchString(ours) && y.MatchString(theirs) }
}

// sameError accepts equal replies that match a regular expression.
func sameError(pattern string) matcher {
	re := regexp.MustCompile(pattern)
	return func(ours, theirs string) bool { return ours == theirs && re.MatchString(ours) }
}

// sameType accepts replies of one type, except errors.
func sameType(ours, theirs string) bool {
	return ours[0] == theirs[0] && ours[0] != '-' && isString(ours) == isString(theirs)
}

// equalOrSameType is sameType for a difference that equal replies do not rule out.
func equalOrSameType(ours, theirs string) bool { return ours == theirs || sameType(ours, theirs) }

// sameCount accepts two strings, or aggregates of one length.
func sameCount(ours, theirs string) bool {
	return sameType(ours, theirs) && (isString(ours) || parse(ours).Head == parse(theirs).Head)
}

// isString reports whether reply is a non-null bulk string.
func isString(reply string) bool { return reply[0] == '$' && reply[1] != '-' }

func equalAfter(normalize func(string) string) matcher {
	return func(ours, theirs string) bool { return normalize(ours) == normalize(theirs) }
}

// equalWithout ignores the matches of a regular expression, except for its first group.
func equalWithout(pattern string) matcher {
	re := regexp.MustCompile(pattern)
	return equalAfter(func(reply string) string { return re.ReplaceAllString(reply, "$1") })
}

func sorted(reply string) string { return parse(reply).Sorted() }

// parse decodes a reply that Read has accepted before.
func parse(reply string) Reply {
	r, _ := Read(bufio.NewReader(strings.NewReader(reply)))
	return r
}

// within lets the positive integers in two replies differ by the given amount.
func within(by int64) matcher {
	return func(ours, theirs string) bool {
		return slices.EqualFunc(strings.Fields(ours), strings.Fields(theirs), func(our, their string) bool {
			x, _ := strconv.ParseInt(our[1:], 10, 64)
			y, _ := strconv.ParseInt(their[1:], 10, 64)
			return our == their || our[0] == ':' && their[0] == ':' && x > 0 && y > 0 && max(x-y, y-x) <= by
		})
	}
}

// sameDump accepts any payloads of a collection or compressed string. Others may differ only in version and checksum.
func sameDump(ours, theirs string) bool {
	if !isString(ours) || !isString(theirs) {
		return false
	}
	const trailer = len("vvchecksum")
	our, their := parse(ours).Text(), parse(theirs).Text()
	return their[0] > 0 || their[1] == 0xc3 && len(our) > len(their) || our[:len(our)-trailer] == their[:len(their)-trailer]
}

// freshEncoding accepts an encoding to which Redis would not convert a value back.
func freshEncoding(ours, theirs string) bool {
	grown := []string{"listpack", "hashtable", "skiplist", "quicklist", "listpackex"}
	return slices.Contains(map[string][]string{
		"int": {"embstr", "raw"}, "embstr": {"raw"}, "listpack": grown, "intset": grown,
		"quicklist": {"listpack"}, // Redis estimates the size before it packs a list
	}[parse(ours).Text()], parse(theirs).Text())
}

func sameMap(ours, theirs string) bool { return ours[0] == '%' && sorted(ours) == sorted(theirs) }

// listsReadableKeys accepts a reply without the keys that SomeKeys does not let a user read.
func listsReadableKeys(ours, theirs string) bool {
	isHidden := func(key string) bool { return strings.HasSuffix(key, ":2") }
	if isString(theirs) {
		return ours[0] != '-' && !isHidden(parse(ours).Text())
	}
	our, their := parse(ours).Texts(), slices.DeleteFunc(parse(theirs).Texts(), isHidden)
	slices.Sort(our)
	slices.Sort(their)
	return sameType(ours, theirs) && slices.Equal(our, their)
}

var timestamp = regexp.MustCompile(`:\d{13}\r`)

// withoutFields removes timestamps, and the fields whose names match, from the maps and field lists of a reply.
func withoutFields(pattern string) func(string) string {
	names := regexp.MustCompile(pattern)
	var strip func(r Reply) Reply
	strip = func(r Reply) Reply {
		out := Reply{Head: timestamp.ReplaceAllString(r.Head, ":0\r")}
		for i := 0; i < len(r.Elements); i++ {
			if out.Head = r.Head[:1]; names.MatchString(r.Elements[i].Text()) {
				i++
			} else {
				out.Elements = append(out.Elements, strip(r.Elements[i]))
			}
		}
		if out.Head == "%" { // a script may have reordered it
			return Reply{Head: out.Sorted()}
		}
		return out
	}
	return func(reply string) string { return strip(parse(reply)).String() }
}

var number = regexp.MustCompile(`(?:\$\d+\r\n|,)(-?\d[-+.e\d]*)\r\n`)

// ShortNumbers rewrites the numbers in an encoded reply in their shortest form.
func ShortNumbers(reply string) string {
	return number.ReplaceAllStringFunc(reply, func(s string) string {
		f, err := strconv.ParseFloat(number.FindStringSubmatch(s)[1], 64)
		if err != nil {
			return s
		}
		return fmt.Sprintln(f + 0) // not -0
	})
}
