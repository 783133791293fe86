package access

import (
	"fmt"
	"hash/crc32"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFailedLoginsBackOff(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	fail := func(g *loginThrottle, address, name string) time.Duration {
		return g.failed(address, name, now).Round(time.Millisecond)
	}
	for _, same := range []string{"address", "network", "name"} {
		g := &loginThrottle{hash: func(s string) uint64 { return uint64(crc32.ChecksumIEEE([]byte(s))) }} // a random one may collide
		var waits []time.Duration
		for i := range 14 {
			address, name := "192.0.2.1:4000", fmt.Sprint("user", i)
			switch same {
			case "network":
				address = fmt.Sprintf("[2001:db8::%d]:40%d", i, 10+i)
			case "name":
				address, name = fmt.Sprintf("192.0.2.%d:4000", i), "app"
			}
			waits = append(waits, fail(g, address, name))
		}
		ms := time.Millisecond
		require.Equal(t, []time.Duration{
			0, 0, 0, 0, 0, 100 * ms, 200 * ms, 400 * ms, 800 * ms, 1600 * ms, 3200 * ms, 5000 * ms, 5000 * ms, 5000 * ms,
		}, waits, same)
		now = now.Add(2 * time.Minute)
		require.Zero(t, fail(g, "192.0.2.1:4000", "app"), "failed logins are forgotten after a minute")
	}
}

func TestAuditAggregatesDenials(t *testing.T) {
	a := NewAudit(slog.New(slog.DiscardHandler))
	from := Source{Address: "192.0.2.1:1", Context: "toplevel", Client: func() string { return "client" }}
	refuse := func(key string) { a.Denied(&Denied{User: "app", Reason: ReasonKey, Command: "get", Key: key}, from) }
	for i := range 200 {
		refuse(fmt.Sprint("key", i))
	}
	refuse("key195")
	refuse("key199")
	entries := a.Entries()
	require.Len(t, entries, defaultEntries)
	objects := func(e []Entry) (out []string) {
		for _, e := range e {
			out = append(out, fmt.Sprint(e.ID, e.Object, e.Count))
		}
		return out
	}
	require.Equal(t, []string{"199key1992", "195key1952", "198key1981", "197key1971"}, objects(entries[:4]))
	require.Equal(t, "72key721", objects(entries[127:])[0])

	for i := range 300 { // user names are metric labels, so their number is bounded
		a.LoggedIn(newUser(fmt.Sprint("user", i)), Source{Plaintext: i < 7})
	}
	require.EqualValues(t, 7, a.PlaintextLogins())
	logins, denied := a.Counts()
	require.LessOrEqual(t, len(logins), 2*countedUsers+1)
	require.Equal(t, uint64(300-2*countedUsers), logins[Login{otherUsers, "ok"}])
	require.Equal(t, uint64(202), denied[ReasonKey])
	a.Reset()
	require.Empty(t, a.Entries())
}
