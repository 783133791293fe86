package resp

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// allowedDifferences lists the intended differences between our replies and those of Redis 7.0. docs/use/commands.md
// documents the ones that are not simply changes in Redis 7.2.
var allowedDifferences = []struct {
	commands string // regexp for the first words of the command
	reason   string
	same     func(ours, theirs string) bool
}{
	{`TTL|EXPIRETIME`, "the servers read the clock at different times", within(5)},
	{`PTTL|PEXPIRETIME`, "the servers read the clock at different times", within(5000)},
	{`DUMP`, "Redis compresses strings of more than 20 bytes", func(ours, theirs string) bool {
		_, payload, ok := strings.Cut(theirs, "\r\n")
		return ok && strings.HasPrefix(payload, "\x00\xc3") && ours[0] == '$' && len(ours) > len(theirs)
	}},
	{`OBJECT ENCODING`, "Redis keeps the raw encoding of a modified value", func(ours, theirs string) bool {
		return theirs == "$3\r\nraw\r\n" && ours[0] == '$' || theirs == "$6\r\nembstr\r\n" && ours == "$3\r\nint\r\n"
	}},
	{`OBJECT REFCOUNT`, "Redis keeps the raw encoding of a modified value", func(ours, theirs string) bool {
		return ours == ":2147483647\r\n" && theirs == ":1\r\n"
	}},
	{`OBJECT IDLETIME`, "accesses are not recorded", func(ours, theirs string) bool { return ours == ":0\r\n" && theirs[0] == ':' }},
	{`MEMORY USAGE`, "the memory layout differs", func(ours, theirs string) bool { return ours[0] == ':' && theirs[0] == ':' }},
	{`LCS`, "ringkv applies Redis's default limit of 512 MiB", func(_, theirs string) bool {
		return theirs == "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len\r\n"
	}},
	{`DUMP`, "Redis 7.2 and later write a different version, and so a different checksum", func(ours, theirs string) bool {
		const behind = len("vvchecksum\r\n")
		return isString(ours) && len(ours) == len(theirs) && ours[:len(ours)-behind] == theirs[:len(theirs)-behind]
	}},
	{`DUMP`, "collections are dumped in a different order and encoding", func(ours, theirs string) bool {
		return isString(ours) && isString(theirs) && theirs[strings.Index(theirs, "\r\n")+2] > 0
	}},
	{`OBJECT ENCODING`, "Redis never converts a collection back to a compact encoding", func(ours, theirs string) bool {
		return slices.Contains(smallEncodings, ours) && slices.Contains(largeEncodings, theirs) ||
			ours == largeEncodings[3] && theirs == smallEncodings[0] // Redis estimates the size before packing a list
	}},
	{`B?Z[A-Z]+`, "Redis 7.0 formats scores with 17 digits, and Redis keeps a score of -0", func(ours, theirs string) bool {
		return shortScores(ours) == shortScores(theirs)
	}},
	{`ZSCAN`, "Redis 7.0 writes scores with 17 digits", func(ours, theirs string) bool {
		x, y := strings.Fields(shortScores(ours)), strings.Fields(shortScores(theirs))
		slices.Sort(x)
		slices.Sort(y)
		return slices.Equal(x, y)
	}},
	{`BLMOVE|BRPOPLPUSH`, "the in-process server does not block, and replies as in MULTI", func(ours, theirs string) bool {
		return ours == "$-1\r\n" && theirs == "*-1\r\n"
	}},
	{`SORT|SORT_RO`, "Redis rejects every number after one that was out of range", func(ours, theirs string) bool {
		return ours[0] == '*' && theirs == "-ERR One or more scores can't be converted into double\r\n"
	}},
	{`ZRANK|ZREVRANK`, "WITHSCORE was added in Redis 7.2", func(_, theirs string) bool {
		return strings.HasPrefix(theirs, "-ERR wrong number of arguments")
	}},
	{`HTTL`, "the servers read the clock at different times", eachWithin(5)},
	{`HPTTL`, "the servers read the clock at different times", eachWithin(5000)},
	{`SPOP|SRANDMEMBER|HRANDFIELD|ZRANDMEMBER`, "chance", func(ours, theirs string) bool {
		return isString(ours) && isString(theirs) || ours[0] != '$' && ours[0] != '-' && firstLine(ours) == firstLine(theirs)
	}},
	{`XINFO`, "the counters differ between versions", func(ours, theirs string) bool { return withoutCounts(ours) == withoutCounts(theirs) }},
	{`XPENDING`, "the servers read the clock at different times", func(ours, theirs string) bool {
		return withoutIdle(ours) == withoutIdle(theirs)
	}},
	{`XREAD|XREADGROUP|XSETID`, "Redis 7.0 has different error texts, or checks in a different order", func(ours, theirs string) bool {
		return strings.HasPrefix(ours, "-ERR Unbalanced ") && strings.HasPrefix(theirs, "-ERR Unbalanced ") ||
			strings.HasPrefix(ours, "-ERR The ID specified in XSETID") && strings.HasPrefix(theirs, "-ERR The ID specified in XSETID")
	}},
	{`RANDOMKEY`, "chance", func(ours, theirs string) bool { return isString(ours) && isString(theirs) }},
	{`BITCOUNT|BITPOS`, "Redis 7.4 checks the arguments before it looks for the key, 7.2 did not", func(ours, theirs string) bool {
		return (theirs == ":0\r\n" || theirs == ":-1\r\n" || strings.HasPrefix(theirs, "-WRONGTYPE")) &&
			(ours == "-ERR syntax error\r\n" || ours == "-ERR value is not an integer or out of range\r\n")
	}},
}

var allowedCommands = func() (out []*regexp.Regexp) {
	for _, a := range allowedDifferences {
		out = append(out, regexp.MustCompile(`^(?i:`+a.commands+`)( |$)`))
	}
	return out
}()

// allowed reports whether the difference between two replies is in allowedDifferences.
func allowed(args []string, ours, theirs string) bool {
	line := strings.Join(args[:min(2, len(args))], " ")
	for i, a := range allowedDifferences {
		if allowedCommands[i].MatchString(line) && a.same(ours, theirs) {
			return true
		}
	}
	return false
}

// isString reports whether reply is a non-null bulk string.
func isString(reply string) bool { return reply[0] == '$' && reply[1] != '-' }

func firstLine(reply string) string {
	line, _, _ := strings.Cut(reply, "\r\n")
	return line
}

var (
	smallEncodings = []string{"$8\r\nlistpack\r\n", "$6\r\nintset\r\n"}
	largeEncodings = []string{
		"$8\r\nlistpack\r\n", "$9\r\nhashtable\r\n", "$8\r\nskiplist\r\n", "$9\r\nquicklist\r\n", "$10\r\nlistpackex\r\n",
	}
)

var score = regexp.MustCompile(`(?:\$\d+\r\n|,)(-?\d[-+.e\d]*)\r\n`)

// shortScores rewrites the numbers in a reply in their shortest form.
func shortScores(reply string) string {
	return score.ReplaceAllStringFunc(reply, func(s string) string {
		f, err := strconv.ParseFloat(score.FindStringSubmatch(s)[1], 64)
		if err != nil {
			return s
		}
		return fmt.Sprintln(f + 0) // not -0
	})
}

// eachWithin applies within to each element of an array.
func eachWithin(by int64) func(ours, theirs string) bool {
	return func(ours, theirs string) bool {
		return slices.EqualFunc(strings.Fields(ours), strings.Fields(theirs), func(x, y string) bool { return x == y || within(by)(x, y) })
	}
}

// within accepts two positive integers that differ by at most by.
func within(by int64) func(ours, theirs string) bool {
	return func(ours, theirs string) bool {
		if ours[0] != ':' || theirs[0] != ':' {
			return false
		}
		x, _ := strconv.ParseInt(strings.TrimSpace(ours[1:]), 10, 64)
		y, _ := strconv.ParseInt(strings.TrimSpace(theirs[1:]), 10, 64)
		return x > 0 && y > 0 && max(x-y, y-x) <= by
	}
}
