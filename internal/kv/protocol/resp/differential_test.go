package resp

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sort"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/redisdiff"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

var (
	differentialCommands = flag.Int("differential-commands", long.Pick(100_000, 1_000_000), "commands that the differential test compares")
	differentialAddress  = flag.String("differential-address", "",
		"a running server to compare with Redis, whose keys are deleted; empty: a server in this process")
)

// startRedis runs a real redis-server with ringkv's size limit until the test ends, and returns its address.
func startRedis(t *testing.T, options ...string) string {
	t.Helper()
	return redistest.Start(t, append([]string{"--proto-max-bulk-len", "64mb", "--set-proc-title", "no"}, options...)...)
}

// readReply reads one raw reply. If sorted is set, it sorts the elements of arrays and the pairs of maps.
func readReply(in *bufio.Reader, sorted bool) (string, error) {
	reply, err := redisdiff.Read(in)
	if sorted && err == nil {
		return reply.Sorted(), nil
	}
	return reply.String(), err
}

func appendCommand(b []byte, args []string) []byte {
	b = append(b, '*')
	b = strconv.AppendInt(b, int64(len(args)), 10)
	for _, a := range args {
		b = append(b, "\r\n$"...)
		b = strconv.AppendInt(b, int64(len(a)), 10)
		b = append(b, "\r\n"...)
		b = append(b, a...)
	}
	return append(b, "\r\n"...)
}

// Not compared: SCAN with a negative cursor, which Redis treats as a large one; COMMAND GETKEYS with only a name, whose
// arity Redis 7.2 corrected; and replies that identify the server. See also allowedDifferences.
func TestRepliesMatchRedis(t *testing.T) {
	compareReplies(t, *differentialCommands, stringNames, func(d *differential) func() []string { return d.generator.command })
}

// compareReplies compares the replies to the given number of commands, using keys from names.
func compareReplies(t *testing.T, commands int, names []string, generate func(*differential) func() []string) {
	n := seeds.Pick(t)
	for protocol := 2; protocol <= 3; protocol++ {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			if *differentialAddress == "" {
				t.Parallel() // each subtest has its own servers
			}
			d := newDifferential(t, protocol, n)
			d.generator.names = names
			d.command = generate(d)
			for done := 0; done < commands/2 && d.differences < 10; {
				done += d.batch(t, done)
			}
		})
	}
}

// differential sends the same commands to ringkv and to Redis.
type differential struct {
	generator    *generator
	command      func() []string // generates the next command
	ours, theirs *client
	out          []byte
	differences  int // found so far
}

// newDifferential connects to two empty servers.
func newDifferential(t *testing.T, protocol int, seed uint64) *differential {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(protocol))), base: time.Now().Unix()}
	address := *differentialAddress
	if address == "" {
		_, address = startServer(t, newFakeBackend(), Options{})
	} else {
		g.partitioned = true
	}
	d := &differential{generator: g, theirs: dial(t, startRedis(t)), ours: dial(t, address)}
	for _, c := range []*client{d.ours, d.theirs} {
		require.NoError(t, c.conn.SetDeadline(time.Now().Add(10*time.Minute)))
		c.send(fmt.Sprintf("FLUSHALL\r\nHELLO %d\r\n", protocol))
		for range 2 {
			_, err := readReply(c.in, false)
			require.NoError(t, err)
		}
	}
	for _, value := range []string{
		"", "0", "-128", "127", "32767", "-32768", "2147483647", "-2147483648", "2147483648", "007", "text",
		strings.Repeat("a", 63), strings.Repeat("ab", 100), strings.Repeat("abc", 10_000), "\x00\xff\r\n",
	} {
		d.captureDump(t, "SET", "k", value)
	}
	return d
}

// captureDump runs a command that creates the key k in Redis, and saves its DUMP payload for RESTORE.
func (d *differential) captureDump(t *testing.T, command ...string) {
	var replies [3]string
	d.theirs.send(string(appendCommand(appendCommand(appendCommand(nil, command), []string{"DUMP", "k"}), []string{"DEL", "k"})))
	for i := range replies {
		var err error
		replies[i], err = readReply(d.theirs.in, false)
		require.NoError(t, err)
	}
	require.Equal(t, ":1\r\n", replies[2], "%q: %s", command, replies[0])
	_, payload, _ := strings.Cut(replies[1], "\r\n")
	d.generator.dumps = append(d.generator.dumps, strings.TrimSuffix(payload, "\r\n"))
}

// batch compares the replies to a batch of random commands and returns its size. done is the number of commands
// compared so far.
func (d *differential) batch(t *testing.T, done int) int {
	var batch [][]string
	d.out = d.out[:0]
	add := func(args []string) {
		batch = append(batch, args)
		d.out = appendCommand(d.out, args)
	}
	for range 1 + d.generator.IntN(200) {
		args := d.command()
		add(args)
		switch name := strings.ToUpper(args[0]); {
		case name == "SET" && len(args) > 3:
			// Redis deletes a key whose expiry is in the past only when it is accessed.
			add([]string{"GET", args[1]})
		case name == "SPOP" && len(args) > 1:
			add([]string{"DEL", args[1]}) // the servers popped different members
		}
	}
	for _, c := range []*client{d.ours, d.theirs} {
		_, err := c.conn.Write(d.out)
		require.NoError(t, err)
	}
	differs := false
	for i, args := range batch {
		sorted := unordered(args)
		ours, err := readReply(d.ours.in, sorted)
		require.NoError(t, err)
		theirs, err := readReply(d.theirs.in, sorted)
		require.NoError(t, err)
		if ours != theirs && !allowed(args, ours, theirs) && !differs {
			t.Errorf("command %d: %.300q\nours:  %.300q\nRedis: %.300q", done+i, args, ours, theirs)
			differs = true // later replies may differ as a result
		}
	}
	if differs {
		d.differences++
		for _, c := range []*client{d.ours, d.theirs} {
			c.do("FLUSHALL", "+OK\r\n")
		}
	}
	return len(batch)
}

// Not compared: a zero byte in an inline command, on which Redis hangs, and oversized input, for which ringkv's errors
// are more detailed.
func TestMalformedInputMatchesRedis(t *testing.T) {
	redisAddress := startRedis(t)
	_, address := startServer(t, newFakeBackend(), Options{})
	for _, input := range []string{
		"*x\r\n", "*2147483648\r\n", "*-5\r\nPING\r\n", "*0\r\nPING\r\n", "*1\r\nPING\r\n", "*1\r\n$x\r\n", "*1\r\n$-1\r\n",
		"*1\r\n$04\r\nPING\r\n", "*+1\r\n", "* 1\r\n", "*1\r\n$4\r\nPINGxyPING\r\n", "*1\rx$4\ryPINGzz",
		"set k \"v\r\n", "set k \"v\"x\r\n", "set k 'v\r\n", `set k "\x4` + "\r\n", `echo "\x41\x4g\n\q\""` + "\r\n", "echo 'it\\'s'\r\n",
		"  ping  \n", "\r\n\r\nping\r\n", "ping\n\rping\r\n", "*1\r\n\n\r\n", "echo \"\"\r\n", "echo a\"b c\"\r\n",
		"\"\"\r\n", "echo \t\v\fx\r\n", "echo a\vb\fc\r\n", "*1\r\n$4\r\nping\r\nping\r\n*1\r\n$4\r\nPONG\r\n",
	} {
		var replies [2]string
		for i, a := range []string{address, redisAddress} {
			c := dial(t, a)
			c.send(input)
			require.NoError(t, c.conn.(*net.TCPConn).CloseWrite())
			b, err := io.ReadAll(c.in)
			require.NoError(t, err)
			replies[i] = string(b)
		}
		require.Equal(t, replies[1], replies[0], "%q", input)
	}
}

// The order of SCAN is our own, but a full scan finds the same keys.
func TestFullScanMatchesRedis(t *testing.T) {
	redisAddress := startRedis(t)
	_, address := startServer(t, newFakeBackend(), Options{})
	var found [2][]string
	for i, a := range []string{address, redisAddress} {
		c := dial(t, a)
		for n := range 500 {
			c.do(fmt.Sprintf("SET key:%d v", n), "+OK\r\n")
		}
		for cursor := "0"; ; {
			c.send("SCAN " + cursor + " MATCH key:*1* COUNT 20 TYPE string\r\n")
			reply, err := readReply(c.in, false)
			require.NoError(t, err)
			lines := strings.Split(reply, "\r\n")
			for j := 5; j < len(lines)-1; j += 2 {
				found[i] = append(found[i], lines[j])
			}
			if cursor = lines[2]; cursor == "0" {
				break
			}
		}
		sort.Strings(found[i])
	}
	require.Equal(t, found[1], found[0])
}
