package redisconf

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/settings"
	"github.com/ringkv/ringkv/internal/respclient"
)

// ReadServer reads the settings and users of a running server.
func ReadServer(ctx context.Context, conn *respclient.Conn, address string) (*Config, error) {
	reply, err := conn.Do(ctx, "CONFIG", "GET", "*")
	if err != nil && strings.Contains(err.Error(), "unknown command") {
		return nil, fmt.Errorf("%s has no CONFIG command. If it is a Sentinel, pass its primary. Otherwise pass the redis.conf, "+
			"or a file with a line NAME VALUE for each parameter of a hosted service", address)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: CONFIG GET failed: %w. Log in as a user with +config|get and +acl|list, or pass the redis.conf", address, err)
	}
	values := map[string]string{}
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		values[strings.ToLower(string(reply.Elements[i].Text))] = string(reply.Elements[i+1].Text)
	}
	c := &Config{Sources: []string{address}}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if s := settings.LookupAny(name); s == nil {
			c.warnf("The setting %q is left out, because ringkv does not know it.", name)
		} else if value, err := s.Syntax.Parse(values[name]); err != nil {
			c.warnf("The setting %q is left out: %v.", name, err)
		} else if value != s.Default {
			c.set(s, value)
		}
	}
	if events := c.Value("notify-keyspace-events"); strings.Contains(events, "A") && !strings.Contains(events, "n") {
		c.warnf("Redis does not report the keyspace event class n together with A. Add it if applications subscribe to new keys.")
	}
	users, err := listUsers(ctx, conn, address)
	if _, hasACLs := values["acllog-max-len"]; err != nil && (hasACLs || !strings.Contains(err.Error(), "unknown command")) {
		return nil, err // only servers before Redis 6 have no users
	}
	if err := c.findRenamed(ctx, conn, address); err != nil {
		return nil, err
	}
	return c, c.addUsers(users)
}

// ReadServerUsers reads only the users and the renamed commands of a running server.
func ReadServerUsers(ctx context.Context, conn *respclient.Conn, address string) (*Config, error) {
	users, err := listUsers(ctx, conn, address)
	if err != nil {
		return nil, err
	}
	c := &Config{Sources: []string{address}}
	if err := c.findRenamed(ctx, conn, address); err != nil {
		return nil, err
	}
	return c, c.addUsers(users)
}

func listUsers(ctx context.Context, conn *respclient.Conn, address string) (users []userLine, _ error) {
	reply, err := conn.Do(ctx, "ACL", "LIST")
	if err != nil {
		return nil, fmt.Errorf("%s: ACL LIST failed: %w. Log in as a user with +acl|list, or pass the server's file", address, err)
	}
	for i, e := range reply.Elements {
		users = append(users, userLine{line{file: "ACL LIST", number: i + 1}, [][]string{splitAtSpaces(string(e.Text))}})
	}
	return users, nil
}
