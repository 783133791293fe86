package load

import (
	"context"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
)

// cleanBatch is the number of keys per DEL command.
const cleanBatch = 500

// Clean deletes all keys of the load, retrying until ctx is done. Verification is impossible afterwards.
func (l *Load) Clean(ctx context.Context) error {
	var conn *respclient.Conn
	defer func() {
		if conn != nil {
			_ = conn.Close() // all replies have been read
		}
	}()
	addresses, _ := l.addresses.get()
	for from, attempt := 0, 0; from < l.options.Keys; {
		var err error
		if conn == nil {
			conn, err = respclient.DialAs(ctx, addresses[attempt%len(addresses)], l.options.Login)
		}
		if err == nil {
			words := []string{"DEL"}
			for i := from; i < min(from+cleanBatch, l.options.Keys); i++ {
				words = append(words, keyName(l.options.Prefix, i))
			}
			if _, err = conn.Do(ctx, words...); err == nil {
				from += cleanBatch
				continue
			}
			_ = conn.Close() // the next attempt uses another address
		}
		conn = nil
		attempt++
		if tasks.Sleep(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("delete the keys with the prefix %s: %w", l.options.Prefix, err)
		}
	}
	return nil
}
