package keycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/respclient"
)

// omittedConfigNote returns a line that names the users and settings that a dump or export does not carry, or "" if the cluster has none.
func omittedConfigNote(ctx context.Context, conn *respclient.Conn) string {
	ctx, cancel := context.WithTimeout(ctx, session.RedisTimeout)
	defer cancel()
	var found []string
	for _, part := range []struct {
		what string
		list func(context.Context, *respclient.Conn) ([]string, error)
	}{{"users", configuredUsers}, {"settings", changedSettings}} {
		names, err := part.list(ctx, conn)
		if refusal, ok := errors.AsType[respclient.ServerError](err); ok && refusal.Prefix() == "NOPERM" {
			names = []string{"this user is not allowed to list them"}
		}
		if len(names) > 0 {
			found = append(found, fmt.Sprintf("%s (%s)", part.what, escape.Text(strings.Join(names, ", "))))
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "Not included: " + strings.Join(found, " and ") + ". Only backups include them.\n"
}

// configuredUsers returns the names of the users, without a default user that is unchanged.
func configuredUsers(ctx context.Context, conn *respclient.Conn) (names []string, _ error) {
	reply, err := conn.Do(ctx, "ACL", "LIST")
	if err != nil {
		return nil, err
	}
	for _, user := range reply.Elements {
		words := strings.Fields(string(user.Text))
		unrestricted := slices.Contains(words, "nopass") && slices.Contains(words, "~*") && words[len(words)-1] == "+@all"
		if len(words) > 1 && (words[1] != "default" || !unrestricted) {
			names = append(names, words[1])
		}
	}
	return names, nil
}

// changedSettings returns the names of the cluster-wide settings that differ from their defaults.
func changedSettings(ctx context.Context, conn *respclient.Conn) (names []string, _ error) {
	defaults, command := map[string]string{notify.Setting: ""}, []string{"CONFIG", "GET", notify.Setting}
	for name, value := range keyspace.EncodingDefaults {
		defaults[name], command = strconv.Itoa(value), append(command, name)
	}
	reply, err := conn.Do(ctx, command...)
	if err != nil {
		return nil, err
	}
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		if name := string(reply.Elements[i].Text); string(reply.Elements[i+1].Text) != defaults[name] {
			names = append(names, name)
		}
	}
	return names, nil
}
