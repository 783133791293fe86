package lua_test

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/redistest"
)

var (
	firstSeed    = flag.Uint64("lua-seed", 1, "seed of the first generated program")
	programCount = flag.Uint64("lua-programs", long.Pick[uint64](300, 1000), "number of generated programs to compare with Redis")
)

// redisServer is a connection to a real Redis.
type redisServer struct {
	conn    net.Conn
	replies *bufio.Reader
}

func startRedis(t *testing.T) *redisServer {
	conn, err := net.Dial("tcp", redistest.Start(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &redisServer{conn, bufio.NewReader(conn)}
}

// eval runs a script that returns a string.
func (s *redisServer) eval(t *testing.T, source string) string {
	_, err := fmt.Fprintf(s.conn, "*3\r\n$4\r\nEVAL\r\n$%d\r\n%s\r\n$1\r\n0\r\n", len(source), source)
	require.NoError(t, err)
	header, err := s.replies.ReadString('\n')
	require.NoError(t, err)
	length, err := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(header, "$")))
	require.NoError(t, err, "Redis replied %s to\n%s", header, source)
	body := make([]byte, length+2)
	_, err = io.ReadFull(s.replies, body)
	require.NoError(t, err)
	return header + string(body)
}

func TestRandomProgramsGiveSameResultsAsRedis(t *testing.T) {
	redis, m := startRedis(t), lua.New()
	completed := uint64(0)
	for seed := *firstSeed; seed < *firstSeed+*programCount; seed++ {
		source := generate(seed)
		want := redis.eval(t, source)
		require.Equal(t, want, eval(t, m, lua.Standard, source, lua.Env{}), "-lua-seed %d:\n%s", seed, source)
		if !strings.Contains(want, "user_script:") {
			completed++
		}
	}
	require.GreaterOrEqual(t, completed, *programCount/2, "most programs must run without an error")
}

// This checks the generator: it must be able to find the known bugs of the legacy compiler.
func TestRandomProgramsExposeTheLegacyCompiler(t *testing.T) {
	m, differing := lua.New(), 0
	for seed := range uint64(200) {
		source := strings.ReplaceAll(generate(seed), "goto", "go")
		if strings.Contains(source, "coroutine") || strings.Contains(source, "#object") {
			continue
		}
		p, err := lua.Legacy.Compile([]byte(source))
		require.NoError(t, err)
		var reply command.Reply
		_ = m.Run(p, &lua.Env{Name: "NAME", Steps: 1_000_000}, &reply)
		if want := eval(t, m, lua.Standard, source, lua.Env{}); !strings.Contains(want, "user_script:") && want != string(reply.Buf) {
			differing++
		}
	}
	require.Positive(t, differing)
}

func TestLengthOfCountsAllMatchesRedis(t *testing.T) {
	redis, m := startRedis(t), lua.New()
	random := rand.New(rand.NewPCG(*firstSeed, 2))
	for range *programCount / 5 {
		var source strings.Builder
		source.WriteString("local lengths, t = {}, {")
		if random.IntN(2) == 0 {
			source.WriteString("nil, 2, ")
			for range 1 + random.IntN(10) {
				source.WriteString([]string{"nil, ", "1, "}[random.IntN(2)])
			}
		}
		source.WriteString("}\n")
		for range 12 {
			fmt.Fprintf(&source, "t[%d] = true lengths[#lengths + 1] = #t\n", 1+random.IntN(1+random.IntN(24)))
		}
		source.WriteString("return table.concat(lengths, ' ')")
		require.Equal(t, redis.eval(t, source.String()), eval(t, m, lua.Standard, source.String(), lua.Env{}), source.String())
	}
}
