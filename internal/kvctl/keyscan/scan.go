// Package keyscan lists and deletes the keys that match a pattern, one page of SCAN at a time, so that other clients are not blocked.
package keyscan

import (
	"context"
	"errors"
	"iter"
	"strings"

	"github.com/ringkv/ringkv/internal/respclient"
)

// PrefixPattern returns the glob pattern that matches the keys with a prefix.
func PrefixPattern(prefix string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(prefix) + "*"
}

// Pages yields the keys in the connection's database that match a glob pattern. A key may appear twice. An error ends the sequence.
func Pages(ctx context.Context, conn *respclient.Conn, pattern string) iter.Seq2[[]string, error] {
	return func(yield func([]string, error) bool) {
		for cursor := "0"; ; {
			keys, next, err := readPage(ctx, conn, pattern, cursor)
			if !yield(keys, err) || err != nil || next == "0" {
				return
			}
			cursor = next
		}
	}
}

func readPage(ctx context.Context, conn *respclient.Conn, pattern, cursor string) (keys []string, next string, _ error) {
	reply, err := conn.Do(ctx, "SCAN", cursor, "MATCH", pattern, "COUNT", "1000")
	if err != nil {
		return nil, "", err
	}
	if len(reply.Elements) != 2 {
		return nil, "", permanentError{errors.New("the node sent an invalid reply to SCAN")}
	}
	for _, key := range reply.Elements[1].Elements {
		keys = append(keys, string(key.Text))
	}
	return keys, string(reply.Elements[0].Text), nil
}
