package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/respclient"
)

// prefixPattern returns the glob pattern that matches the keys with a prefix.
func prefixPattern(prefix string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(prefix) + "*"
}

// listKeys prints the keys in the connection's database that match pattern.
func listKeys(ctx context.Context, conn *respclient.Conn, pattern string, to io.Writer) error {
	out, listed := bufio.NewWriter(to), map[string]bool{}
	for cursor := "0"; ; {
		reply, err := conn.Do(ctx, "SCAN", cursor, "MATCH", pattern, "COUNT", "1000")
		if err != nil {
			return errors.Join(err, out.Flush())
		}
		if len(reply.Elements) != 2 {
			return errors.New("the node sent an invalid reply to SCAN")
		}
		for _, k := range reply.Elements[1].Elements {
			if key := string(k.Text); !listed[key] {
				listed[key] = true
				out.WriteString(escape.Quoted(key))
				out.WriteByte('\n')
			}
		}
		cursor = string(reply.Elements[0].Text)
		if err := out.Flush(); err != nil || cursor == "0" {
			return err
		}
	}
}
