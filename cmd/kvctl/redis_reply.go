package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// texts are commands that answer with lines for people.
var texts = []string{
	"INFO", "LOLWUT", "CLIENT LIST", "CLIENT INFO", "CLUSTER INFO", "CLUSTER NODES", "LATENCY DOCTOR", "LATENCY GRAPH", "MEMORY DOCTOR", "MEMORY MALLOC-STATS",
}

// printReply writes a reply as redis-cli does: quoted, but text as it is.
func printReply(w io.Writer, words []string, reply *respclient.Reply) {
	w = escape.TextWriter(w)
	name := strings.ToUpper(strings.Join(words[:min(len(words), 2)], " "))
	isText := slices.ContainsFunc(texts, func(text string) bool { return name == text || strings.HasPrefix(name, text+" ") })
	if !isText || reply.Kind != respclient.Bulk || reply.Null {
		reply.Format(w)
		return
	}
	fmt.Fprintln(w, strings.TrimRight(strings.ReplaceAll(string(reply.Text), "\r\n", "\n"), "\n"))
}

// patience is how long the reply to a command is waited for; 0: as long as it takes, because
// the command itself waits for others.
func patience(words []string) time.Duration {
	if spec := catalog.Commands.Lookup([]byte(words[0])); spec != nil && spec.Flags&command.Blocking != 0 {
		return 0
	}
	return redisTimeout
}

// isEndless tells whether the server goes on to send after the reply to a command.
func isEndless(words []string) bool {
	return slices.Contains([]string{"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR"}, strings.ToUpper(words[0]))
}

// listen sends such a command on a connection of its own, and prints what comes until ctx ends.
func (s *session) listen(ctx context.Context, t target.Target, node string, words []string, out, errOut io.Writer) error {
	conn, err := s.connectRedis(ctx, t, node)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if isTerminal(errOut) {
		fmt.Fprintln(errOut, "listening; press Ctrl-C to stop")
	}
	if err = conn.Write(respclient.AppendCommand(nil, words...)); err != nil {
		return err
	}
	for reply := new(respclient.Reply); ; {
		if err = conn.Read(reply); err == nil {
			err = reply.Err()
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		printReply(out, words, reply)
	}
}
