package usercmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// oldLogins summarizes a user's connections that authenticated with a password other than the newest.
type oldLogins struct {
	clients map[string]bool // by ID and address, because every node lists the named clients
	hosts   map[string]bool
}

// findOldLogins collects oldLogins by user from all nodes that are up.
func findOldLogins(ctx context.Context, s *session.Session, t target.Target) (map[string]oldLogins, error) {
	o, err := t.Observe(ctx)
	if err != nil {
		return nil, err
	}
	found := map[string]oldLogins{}
	for i := range o.Nodes {
		if !o.Nodes[i].Up() {
			continue
		}
		reply, err := s.SendRedis(ctx, t, o.Nodes[i].Name, session.RedisTimeout, []string{"CLIENT", "LIST"})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.Nodes[i].Name, err)
		}
		for line := range strings.Lines(string(reply.Text)) {
			noteOldLogin(found, line)
		}
	}
	return found, nil
}

// noteOldLogin adds a line of CLIENT LIST to found if the client used an old password.
func noteOldLogin(found map[string]oldLogins, line string) {
	about := map[string]string{}
	for field := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(field, "=")
		about[name] = value
	}
	if about["password"] != "old" {
		return
	}
	host, _, err := net.SplitHostPort(about["addr"])
	if err != nil {
		host = about["addr"]
	}
	old := found[about["user"]]
	if old.hosts == nil {
		old.clients, old.hosts = map[string]bool{}, map[string]bool{}
	}
	old.clients[about["id"]+" "+about["addr"]] = true
	old.hosts[host] = true
	found[about["user"]] = old
}

// printOldLogins prints the connections that use an old password of the named user, or of any user if name is empty.
func printOldLogins(ctx context.Context, s *session.Session, w io.Writer, t target.Target, name string) error {
	found, err := findOldLogins(ctx, s, t)
	if err != nil {
		return err
	}
	for _, user := range slices.Sorted(maps.Keys(found)) {
		if name != "" && user != name {
			continue
		}
		old := found[user]
		fmt.Fprintf(w, "%s logged in as %s with an old password, from %s\n", units.Plural(len(old.clients), "open connection"),
			escape.Quoted(user), escape.Quoted(strings.Join(slices.Sorted(maps.Keys(old.hosts)), ", ")))
	}
	return nil
}
