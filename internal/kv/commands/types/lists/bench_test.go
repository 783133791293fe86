package lists_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

var largeList = flag.Int("large-list", 10_000_000, "number of elements in the largest list")

// BenchmarkList runs the same commands on a short and a long list. They should take equally long.
func BenchmarkList(b *testing.B) {
	for _, size := range []int{10_000, *largeList} {
		c := catalogtest.NewContext()
		l, _ := c.List([]byte("l"), new(command.Reply))
		for i := range size {
			l.Insert(i, fmt.Appendf(nil, "%016d", i))
		}
		l.Save()
		for _, line := range []string{
			"LINSERT l AFTER 0000000000000100 0123456789abcdef",
			"LINDEX l AT", "LSET l AT 0123456789abcdef", "LRANGE l AT END",
			"LPUSH l 0123456789abcdef", "RPOP l", "RPUSH l 0123456789abcdef", "LPOP l",
			"LMOVE l l LEFT RIGHT", "LTRIM l 1 -2",
		} {
			name, _, _ := strings.Cut(line, " ")
			calls := make([]*command.Call, 1<<16)
			for i := range calls { // spread the indexes over the list
				at := rand.IntN(size - 10)
				calls[i] = catalogtest.Call(b, strings.NewReplacer("AT", fmt.Sprint(at), "END", fmt.Sprint(at+9)).Replace(line))
			}
			b.Run(fmt.Sprintf("%s/%d", name, size), func(b *testing.B) {
				catalogtest.Measure(b, func(i int) {
					call := calls[i%len(calls)]
					call.Out.Reset()
					call.Run(c)
				})
			})
		}
	}
}

func BenchmarkRangeOf100(b *testing.B) {
	c := catalogtest.NewContext()
	l, _ := c.List([]byte("l"), new(command.Reply))
	for i := range 600 {
		l.Insert(i, fmt.Appendf(nil, "%016d", i))
	}
	l.Save()
	call := catalogtest.Call(b, "LRANGE l 0 99")
	catalogtest.Measure(b, func(int) {
		call.Out.Reset()
		call.Run(c)
	})
}
