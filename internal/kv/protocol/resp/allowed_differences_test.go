package resp

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/test/redisdiff"
)

// allowedDifferences lists the differences that are due to Redis 7.0 or to the test's setup. redisdiff.Intended has the others.
var allowedDifferences = []struct {
	commands string // regexp for the first words of the command
	reason   string
	same     func(ours, theirs string) bool
}{
	{`LCS`, "ringkv applies Redis's default limit of 512 MiB", func(_, theirs string) bool {
		return theirs == "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len\r\n"
	}},
	{`B?Z[A-Z]+`, "Redis 7.0 formats scores with 17 digits, and Redis keeps a score of -0", func(ours, theirs string) bool {
		return redisdiff.ShortNumbers(ours) == redisdiff.ShortNumbers(theirs)
	}},
	{`ZSCAN`, "Redis 7.0 writes scores with 17 digits", func(ours, theirs string) bool {
		x, y := strings.Fields(redisdiff.ShortNumbers(ours)), strings.Fields(redisdiff.ShortNumbers(theirs))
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
	{`XINFO`, "the counters differ between versions", func(ours, theirs string) bool { return withoutCounts(ours) == withoutCounts(theirs) }},
	{`XREAD|XREADGROUP|XSETID`, "Redis 7.0 has different error texts, or checks in a different order", func(ours, theirs string) bool {
		return strings.HasPrefix(ours, "-ERR Unbalanced ") && strings.HasPrefix(theirs, "-ERR Unbalanced ") ||
			strings.HasPrefix(ours, "-ERR The ID specified in XSETID") && strings.HasPrefix(theirs, "-ERR The ID specified in XSETID")
	}},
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

// allowed reports whether the difference between two replies is intended, or is in allowedDifferences.
func allowed(args []string, ours, theirs string) bool {
	line := strings.Join(args[:min(2, len(args))], " ")
	for i, a := range allowedDifferences {
		if allowedCommands[i].MatchString(line) && a.same(ours, theirs) {
			return true
		}
	}
	ok, _ := redisdiff.Explain(args, 0, ours, theirs)
	return ok
}
