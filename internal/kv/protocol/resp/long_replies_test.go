package resp

import (
	"fmt"
	"strings"
	"testing"
)

// The buffers of long replies, and the calls of long pipelines, are used again.
func TestClientsOfLongRepliesGetOnlyTheirOwn(t *testing.T) {
	_, address := startWithBudget(t, Options{})
	for _, name := range []string{"a", "b", "c", "d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := dial(t, address)
			value := fmt.Sprintf("$20000\r\n%s\r\n", strings.Repeat(name, 20_000))
			c.send("*3\r\n$3\r\nSET\r\n$1\r\n" + name + "\r\n" + value)
			c.expect("+OK\r\n")
			requests := fmt.Sprintf("GET %[1]s\r\nMGET %[1]s %[1]s\r\n", name) + strings.Repeat("EXISTS none\r\n", 30)
			replies := value + "*2\r\n" + value + value + strings.Repeat(":0\r\n", 30)
			for range 20 {
				c.sendAsync(strings.Repeat(requests, 12))
				c.expect(strings.Repeat(replies, 12))
			}
		})
	}
}
