package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
)

// prefixDeleter scans for the keys with a prefix and deletes them page by page. A cursor is valid on every node, so another node
// can take over when one fails.
type prefixDeleter struct {
	session  *session
	target   target.Target
	deletion *prefixDeletion
	list     io.Writer // receives the keys of a dry run

	conn *respclient.Conn // nil until connected, and after a failure
}

// run deletes the keys, and calls progress after each page.
func (p *prefixDeleter) run(ctx context.Context, progress func()) error {
	defer p.disconnect()
	if err := p.connect(ctx); err != nil {
		return err
	}
	for cursor, advanced := "0", time.Now(); ; {
		next, err := p.deletePage(ctx, cursor)
		progress()
		switch {
		case err == nil && next == "0":
			return nil
		case err == nil:
			cursor, advanced = next, time.Now()
			continue
		case !isTransient(err):
			return err
		case time.Since(advanced) > 2*apiclient.RetryTimeout:
			return fmt.Errorf("%w: run the command again to continue (%w)", target.ErrNoNode, err)
		}
		p.disconnect()
		if err := tasks.Sleep(ctx, apiclient.RetryInterval); err != nil {
			return err
		}
	}
}

// permanentError marks an error that another node cannot fix.
type permanentError struct{ error }

// isTransient reports whether an idempotent Redis command may succeed if it is sent again.
func isTransient(err error) bool {
	if refusal, refused := errors.AsType[respclient.ServerError](err); refused {
		return slices.Contains([]string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "UNKNOWNRESULT"}, refusal.Prefix())
	}
	return !errors.As(err, new(permanentError)) && !errors.Is(err, target.ErrUnreachable)
}

func (p *prefixDeleter) connect(ctx context.Context) (err error) {
	if p.conn, err = p.session.connectRedis(ctx, p.target, ""); err != nil {
		return err
	}
	if database := p.deletion.Database; database != p.session.database {
		if _, err := p.conn.Do(ctx, "SELECT", strconv.Itoa(database)); err != nil {
			return err
		}
	}
	return p.conn.DisableOrdering(ctx)
}

func (p *prefixDeleter) disconnect() {
	if p.conn != nil {
		_ = p.conn.Close() // the connection is being discarded
		p.conn = nil
	}
}

// deletePage deletes the keys of one page of SCAN, and returns the next cursor.
func (p *prefixDeleter) deletePage(ctx context.Context, cursor string) (next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	if p.conn == nil {
		if err := p.connect(ctx); err != nil {
			return "", err
		}
	}
	d, conn := p.deletion, p.conn
	reply, err := conn.Do(ctx, "SCAN", cursor, "MATCH", prefixPattern(d.prefix), "COUNT", "1000")
	if err != nil {
		return "", err
	}
	if len(reply.Elements) != 2 {
		return "", permanentError{errors.New("the node sent an invalid reply to SCAN")}
	}
	next, keys := string(reply.Elements[0].Text), reply.Elements[1].Elements
	var out []byte
	if d.DryRun {
		for _, k := range keys {
			out = append(append(out, escape.Quoted(string(k.Text))...), '\n')
		}
		if _, err := p.list.Write(out); err != nil {
			return "", permanentError{err}
		}
		d.Keys += len(keys)
		return next, nil
	}
	// Each key has its own command, because one DEL for keys of several partitions would be a cross-partition transaction.
	for _, k := range keys {
		out = respclient.AppendCommand(out, []byte("DEL"), k.Text)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { d.AtLeast = d.AtLeast || err != nil && isTransient(err) }()
	if err := conn.Write(out); err != nil {
		return "", err
	}
	var deleted respclient.Reply
	for _, k := range keys {
		if err := conn.Read(&deleted); err != nil {
			return "", err
		}
		if string(deleted.Text) == "1" {
			d.Keys++
		} else if refusal := deleted.Err(); refusal != nil && err == nil {
			err = fmt.Errorf("delete %s: %w", escape.Quoted(string(k.Text)), refusal)
		}
	}
	return next, err
}
