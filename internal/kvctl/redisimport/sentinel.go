package redisimport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// A Sentinel sends PUBLISH and PING to a primary on the same connection. CLIENT PAUSE WRITE blocks the PUBLISH, so the PING is not
// answered either. If that lasts for down-after-milliseconds, the Sentinels promote a replica, which then accepts the writes that the
// cutover was meant to stop.

const (
	// helloChannel is the channel of a monitored server on which each Sentinel listens, and announces itself every two seconds.
	helloChannel = "__sentinel__:hello"
	// sentinelMargin is how much longer than the pause a Sentinel must be willing to wait.
	sentinelMargin = 5 * time.Second
	// safeDownAfter is the least down-after-milliseconds that is suggested.
	safeDownAfter = time.Hour
)

// sentinel is a Sentinel that monitors a server.
type sentinel struct {
	host, port string
	// primary is its name for the server.
	primary string
}

// CheckSentinels returns an error if a Sentinel could start a failover because the origin is paused for the given time.
func (o *Origin) CheckSentinels(ctx context.Context, pause time.Duration) error {
	required, suggested := pause+sentinelMargin, max(safeDownAfter, 2*pause).Milliseconds()
	unknown := func(err error) error {
		return fmt.Errorf("cannot check whether Sentinel would fail over while %s is paused: %w. Run SENTINEL SET NAME "+
			"down-after-milliseconds %d on every Sentinel, if there are any, and then add --ignore-sentinel", o, err, suggested)
	}
	sentinels, err := o.sentinels(ctx)
	if err != nil {
		return unknown(err)
	}
	var commands []string
	for _, s := range sentinels {
		downAfter, err := o.downAfter(ctx, s)
		if err != nil {
			return unknown(err)
		}
		if downAfter < required {
			commands = append(commands, fmt.Sprintf("redis-cli -h %s -p %s sentinel set %s down-after-milliseconds %d",
				quoteUnlessPlain(s.host), quoteUnlessPlain(s.port), quoteUnlessPlain(s.primary), suggested))
		}
	}
	if len(commands) > 0 {
		return fmt.Errorf("%s is monitored by Sentinel, which would promote a replica during the pause, and writes to that replica would "+
			"be lost. Make Sentinel wait longer, then run the cutover again:\n  %s", o, strings.Join(commands, "\n  "))
	}
	return nil
}

// sentinels returns the Sentinels that monitor a server. It takes about two seconds if there are any.
func (o *Origin) sentinels(ctx context.Context) (all []sentinel, err error) {
	err = o.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
		info, err := readInfo(ctx, conn)
		if err != nil || info.isCluster() || info["pubsub_channels"] == "0" {
			return err
		}
		reply, err := conn.Do(ctx, "PUBSUB", "NUMSUB", helloChannel)
		switch {
		case isServerError(err) && len(info.replicas()) == 0:
			return nil // there is nothing to promote
		case err != nil:
			return err
		case len(reply.Elements) != 2:
			return respclient.ErrProtocol
		}
		if n := int(parseInt(reply.Elements[1].Text)); n > 0 {
			all, err = listenForSentinels(ctx, conn, n)
		}
		return err
	})
	return all, err
}

// listenForSentinels reads announcements until it has seen n Sentinels. Each has the form
//
//	host,port,run ID,epoch,name of the primary,its host,its port,its epoch
func listenForSentinels(ctx context.Context, conn *respclient.Conn, n int) ([]sentinel, error) {
	if _, err := conn.Do(ctx, "SUBSCRIBE", helloChannel); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	seen := map[string]sentinel{}
	for len(seen) < n {
		var message respclient.Reply
		if err := conn.Read(&message); err != nil {
			return nil, fmt.Errorf("only %d of the %d subscribers of %s announced themselves as Sentinels", len(seen), n, helloChannel)
		}
		if len(message.Elements) != 3 {
			continue
		}
		if f := strings.Split(string(message.Elements[2].Text), ","); len(f) == 8 {
			seen[f[0]+" "+f[1]+" "+f[4]] = sentinel{host: f[0], port: f[1], primary: f[4]}
		}
	}
	var all []sentinel
	for _, key := range slices.Sorted(maps.Keys(seen)) {
		all = append(all, seen[key])
	}
	return all, nil
}

// downAfter asks a Sentinel how long it waits for the server. The server's password is not sent, because any client can publish an
// announcement.
func (o *Origin) downAfter(ctx context.Context, s sentinel) (d time.Duration, err error) {
	at := o.at(s.host, s.port)
	at.login = respclient.Login{}
	err = at.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
		reply, err := conn.Do(ctx, "SENTINEL", "MASTER", s.primary)
		if err != nil {
			return err
		}
		for pair := range slices.Chunk(reply.Elements, 2) {
			if len(pair) == 2 && string(pair[0].Text) == "down-after-milliseconds" {
				d = time.Duration(parseInt(pair[1].Text)) * time.Millisecond
				return nil
			}
		}
		return errors.New("it does not report down-after-milliseconds")
	})
	if err != nil {
		return 0, fmt.Errorf("ask the Sentinel %q about %q: %w", net.JoinHostPort(s.host, s.port), s.primary, err)
	}
	return d, nil
}

// quoteUnlessPlain makes a word from a server safe to show as part of a shell command.
func quoteUnlessPlain(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:"
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	quoted := fmt.Sprintf("%+q", word)
	return "$'" + strings.ReplaceAll(quoted[1:len(quoted)-1], "'", `\'`) + "'"
}
