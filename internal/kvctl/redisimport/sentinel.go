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

// sentinel is the announcement of a Sentinel that monitors a server.
type sentinel struct {
	Host string `json:"host"`
	Port string `json:"port"`
	// Name is its name for the server and its replicas.
	Name string `json:"name"`
	// Primary is the address of their primary, and Epoch rises with each failover.
	Primary string `json:"primary"`
	Epoch   int64  `json:"epoch"`
}

func (s sentinel) key() string { return s.Host + " " + s.Port + " " + s.Name }

// parseAnnouncement parses a message on helloChannel:
//
//	host,port,run ID,epoch,name of the primary,its host,its port,its epoch
func parseAnnouncement(message []byte) (sentinel, bool) {
	f := strings.Split(string(message), ",")
	if len(f) != 8 {
		return sentinel{}, false
	}
	return sentinel{Host: f[0], Port: f[1], Name: f[4], Primary: printableAddress(f[5], f[6]), Epoch: parseInt([]byte(f[7]))}, true
}

func printableAddress(host, port string) string {
	return net.JoinHostPort(quoteUnlessPlain(host), quoteUnlessPlain(port))
}

// FindSentinels only looks for the Sentinels that a cutover asks whether the origin is still the primary.
func (o *Origin) FindSentinels(ctx context.Context) {
	o.monitors, _ = o.sentinels(ctx) // they also announce themselves in the replication stream
}

// CheckSentinels is like FindSentinels, but returns an error if a Sentinel cannot be asked, has replaced the origin, or could start a
// failover because the origin is paused for the given time.
func (o *Origin) CheckSentinels(ctx context.Context, pause time.Duration) error {
	required, suggested := pause+sentinelMargin, max(safeDownAfter, 2*pause).Milliseconds()
	unknown := func(err error) error {
		return fmt.Errorf("cannot check whether Sentinel would fail over while %s is paused: %w. Run SENTINEL SET NAME "+
			"down-after-milliseconds %d on every Sentinel, if there are any, and then add --ignore-sentinel", o, err, suggested)
	}
	info, err := o.info(ctx)
	if err != nil {
		return err
	}
	if o.monitors, err = o.sentinels(ctx); err != nil {
		return unknown(err)
	}
	var commands []string
	for _, s := range o.monitors {
		view, err := o.askSentinel(ctx, s)
		if err != nil {
			return unknown(err)
		}
		if err := view.check(o, info); err != nil {
			return err
		}
		if view.downAfter < required {
			commands = append(commands, fmt.Sprintf("redis-cli -h %s -p %s sentinel set %s down-after-milliseconds %d",
				quoteUnlessPlain(s.Host), quoteUnlessPlain(s.Port), quoteUnlessPlain(s.Name), suggested))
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

// listenForSentinels reads announcements until it has seen n Sentinels.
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
		if s, ok := parseAnnouncement(message.Elements[2].Text); ok {
			seen[s.key()] = s
		}
	}
	var all []sentinel
	for _, key := range slices.Sorted(maps.Keys(seen)) {
		all = append(all, seen[key])
	}
	return all, nil
}

// sentinelView is what a Sentinel knows about a primary.
type sentinelView struct {
	primary, runID string
	flags          []string
	epoch          int64
	downAfter      time.Duration
	// promoted is the address of the replica that a failover in progress has chosen.
	promoted string
}

// failingOver is the flag of a primary that a Sentinel is replacing.
const failingOver = "failover_in_progress"

// askSentinel does not send the server's password, because any client can publish an announcement.
func (o *Origin) askSentinel(ctx context.Context, s sentinel) (v sentinelView, err error) {
	at := o.at(s.Host, s.Port)
	at.login = respclient.Login{}
	err = at.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
		reply, err := conn.Do(ctx, "SENTINEL", "MASTER", s.Name)
		if err != nil {
			return err
		}
		f := fieldsOf(reply)
		v = sentinelView{
			primary: printableAddress(f["ip"], f["port"]), runID: f["runid"], flags: strings.Split(f["flags"], ","),
			epoch:     parseInt([]byte(f["config-epoch"])),
			downAfter: time.Duration(parseInt([]byte(f["down-after-milliseconds"]))) * time.Millisecond,
		}
		if v.downAfter <= 0 {
			return errors.New("it does not report down-after-milliseconds")
		}
		if slices.Contains(v.flags, failingOver) {
			v.promoted = promotedReplica(ctx, conn, s.Name)
		}
		return nil
	})
	if err != nil {
		return v, fmt.Errorf("ask the Sentinel %q about %q: %w", net.JoinHostPort(s.Host, s.Port), s.Name, err)
	}
	return v, nil
}

// promotedReplica returns the address of the replica that a Sentinel is promoting, or "" if that is not known.
func promotedReplica(ctx context.Context, conn *respclient.Conn, name string) string {
	if reply, err := conn.Do(ctx, "SENTINEL", "REPLICAS", name); err == nil {
		for i := range reply.Elements {
			if f := fieldsOf(&reply.Elements[i]); strings.Contains(f["flags"], "promoted") {
				return printableAddress(f["ip"], f["port"])
			}
		}
	}
	return ""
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
