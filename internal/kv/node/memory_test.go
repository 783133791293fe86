package node

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// The test also checks that a command's reservation is released when it completes.
func TestFreedMemoryIsReusableImmediately(t *testing.T) {
	t.Parallel()
	s := startTestNode(t, "n1")
	m := testMap([]*testNode{s}, 4, 1)
	m.Settings.CompactionBytes = 1 << 40 // no snapshots, which would pin deleted data
	publish(t, m, s)
	waitReady(t, s)
	s.node.admission.ledger.SetMemoryLimit(32 << 20)
	value := strings.Repeat("v", 4<<20)
	keys := []string{"DEL"}
	fill := func() {
		for i := 0; ; i++ {
			key := "k" + strconv.Itoa(i%16)
			if reply := s.do("APPEND", key, value); reply[0] == '-' {
				require.Equal(t, "-"+command.ErrOOM+"\r\n", reply)
				return
			}
			keys = append(keys, key)
			require.Less(t, i, 32)
		}
	}
	for name, free := range map[string]func(){
		"FLUSHALL": func() { require.Equal(t, "+OK\r\n", s.do("FLUSHALL")) },
		"DEL":      func() { require.Regexp(t, `^:[1-9]`, s.do(keys...)) },
		"UNLINK":   func() { keys[0] = "UNLINK"; require.Regexp(t, `^:[1-9]`, s.do(keys...)) },
	} {
		fill()
		free()
		require.Equal(t, "+OK\r\n", s.do("SET", "a", "1"), name)
		for range 3 {
			require.Equal(t, ":25165825\r\n", s.do("SETRANGE", "a", "25165824", "x"), name)
			require.Equal(t, ":1\r\n", s.do("DEL", "a"), name)
		}
		keys = []string{"DEL"}
	}
}

// A full node rejects new libraries, but still deletes them.
func TestLibrariesCanBeDeletedFromAFullNode(t *testing.T) {
	t.Parallel()
	s := startTestNode(t, "n1")
	m := testMap([]*testNode{s}, 4, 1)
	publish(t, m, s)
	waitReady(t, s)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	load := []string{"ringkv.library", "function", "load", "#!lua name=l\nredis.register_function('f', function() return 1 end)"}
	require.Contains(t, s.do(load...), "$1\r\nl\r\n")
	s.node.admission.ledger.SetMemoryLimit(1)
	require.Equal(t, "-"+command.ErrOOM+"\r\n", s.do(load...))
	require.Contains(t, s.do("ringkv.lesslibrary", "function", "flush"), "\r\n+OK\r\n")
}
