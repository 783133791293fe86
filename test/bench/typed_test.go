//go:build linux

package main

import (
	"bufio"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/internal/respclient"
)

func TestTypedCommandExpandsPlaceholders(t *testing.T) {
	key := []byte("zset000000012345")
	sent := string(typedCommand{"SET", "m:" + anyKeySuffix, valueWord}.appendTo(nil, key, []byte("abc")))
	require.Regexp(t, `^\*3\r\n\$3\r\nSET\r\n\$\d\r\nm:\d+\r\n\$3\r\nabc\r\n$`, sent)

	add := typedCommand{"SADD", elementWord, newWord}
	first, second := string(add.appendTo(nil, key, nil)), string(add.appendTo(nil, key, nil))
	require.Regexp(t, `^\*3\r\n\$4\r\nSADD\r\n\$16\r\nzset000000012345\r\n\$16\r\n[0-9a-f]{16}\r\n$`, first)
	require.NotEqual(t, first, second)
}

func TestTypedConnectionReportsMissesAndStopsOnError(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		in := bufio.NewReader(conn)
		for _, answer := range []string{":0\r\n", "$-1\r\n", "*0\r\n", "*1\r\n$1\r\na\r\n", "-WRONGTYPE no list\r\n"} {
			if new(respclient.Reply).Read(in) != nil { // a command is an array of bulk strings
				return
			}
			_, _ = io.WriteString(conn, answer)
		}
	}()
	conn, err := typedCommand{"LPOP", elementWord}.dial(t.Context(), listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()

	commands := make([]*loadgen.Command, 5)
	for i := range commands {
		commands[i] = &loadgen.Command{Key: []byte("key")}
	}
	var missing []bool
	err = conn.Exchange(time.Now().Add(10*time.Second), commands, func(i int, none bool) {
		require.Len(t, missing, i)
		missing = append(missing, none)
	})
	require.ErrorContains(t, err, "WRONGTYPE")
	require.Equal(t, []bool{false, true, true, false}, missing)
}
