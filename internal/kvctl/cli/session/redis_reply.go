package session

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// plainTextCommands reply with multi-line text that is printed without quotes.
var plainTextCommands = []string{
	"INFO", "LOLWUT", "CLIENT LIST", "CLIENT INFO", "CLUSTER INFO", "CLUSTER NODES", "LATENCY DOCTOR", "LATENCY GRAPH", "MEMORY DOCTOR",
	"MEMORY MALLOC-STATS",
}

// PrintReply prints a reply in the style of redis-cli.
func PrintReply(w io.Writer, words []string, reply *respclient.Reply) {
	w = escape.TextWriter(w)
	name := strings.ToUpper(strings.Join(words[:min(len(words), 2)], " "))
	isText := slices.ContainsFunc(plainTextCommands, func(text string) bool { return name == text || strings.HasPrefix(name, text+" ") })
	if !isText || reply.Kind != respclient.Bulk || reply.Null {
		reply.Format(w)
		return
	}
	fmt.Fprintln(w, strings.TrimRight(strings.ReplaceAll(string(reply.Text), "\r\n", "\n"), "\n"))
}

// ReplyTimeout returns the timeout for a command's reply. It is 0, meaning none, for blocking commands.
func ReplyTimeout(words []string) time.Duration {
	if spec := catalog.Commands.Lookup([]byte(words[0])); spec != nil && spec.Flags&command.Blocking != 0 {
		return 0
	}
	return RedisTimeout
}

// IsStreaming reports whether the server keeps sending messages after it replies to the command.
func IsStreaming(words []string) bool {
	return slices.Contains([]string{"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "MONITOR"}, strings.ToUpper(words[0]))
}

// Listen sends a streaming command on a dedicated connection and prints messages until ctx is done.
func (s *Session) Listen(ctx context.Context, t target.Target, node string, words []string, out, errOut io.Writer) error {
	conn, err := s.ConnectRedis(ctx, t, node)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if display.IsTerminal(errOut) {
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
		PrintReply(out, words, reply)
	}
}
