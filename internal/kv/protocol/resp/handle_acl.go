package resp

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// ACL USERS
func aclUsers(c *conn, _ [][]byte, r *command.Reply) {
	all := c.server.users().All()
	r.Array(len(all))
	for _, u := range all {
		r.BulkString(u.Name())
	}
}

// ACL LIST
func aclList(c *conn, _ [][]byte, r *command.Reply) {
	all := c.server.users().All()
	r.Array(len(all))
	for _, u := range all {
		r.BulkString("user " + u.Name() + " " + strings.Join(u.Rules(), " "))
	}
}

// ACL GETUSER username
func aclGetUser(c *conn, args [][]byte, r *command.Reply) {
	u := c.server.users().User(string(args[2]))
	if u == nil {
		r.Null()
		return
	}
	// The field "databases" is Valkey's. Other users are described as in Redis, for clients that read the fields by position.
	fields := 3
	if u.HasDatabaseRules() {
		fields++
	}
	r.Map(3 + fields)
	r.BulkString("flags")
	flags := u.Flags()
	r.Set(len(flags))
	for _, f := range flags {
		r.Simple(f)
	}
	r.BulkString("passwords")
	appendBulkStrings(u.Passwords(), r)
	selectors := u.Selectors()
	appendSelector(selectors[0], fields, r)
	r.BulkString("selectors")
	r.Array(len(selectors) - 1)
	for _, s := range selectors[1:] {
		r.Map(fields)
		appendSelector(s, fields, r)
	}
}

func appendSelector(s access.Selector, fields int, r *command.Reply) {
	for _, f := range [][2]string{{"commands", s.Commands}, {"keys", s.Keys}, {"channels", s.Channels}, {"databases", s.Databases}}[:fields] {
		r.BulkString(f[0])
		r.BulkString(f[1])
	}
}

// ACL DRYRUN username command [arg ...]
func aclDryRun(c *conn, args [][]byte, r *command.Reply) {
	u := c.server.users().User(string(args[2]))
	if u == nil {
		r.Error("ERR User '" + string(args[2]) + "' not found")
		return
	}
	if catalog.Commands.Lookup(args[3]) == nil {
		r.Error("ERR Command '" + string(args[3]) + "' not found")
		return
	}
	spec := catalog.Commands.Resolve(args[3:], r)
	if spec == nil {
		return
	}
	if denied := u.Explain(c.currentDatabase(), spec, args[3:]); denied != nil {
		r.BulkString(denied.Detail())
		return
	}
	r.OK()
}

// ACL SAVE and ACL LOAD. Both are no-ops, because an acknowledged change is already persisted and applied.
func aclSaved(_ *conn, _ [][]byte, r *command.Reply) { r.OK() }

// ACL CAT [category]
func aclCat(c *conn, args [][]byte, r *command.Reply) {
	names := map[string][]string{}
	var all []string
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if !isAdvertised(s) {
			continue
		}
		for _, category := range s.Categories() {
			name := category[1:]
			if names[name] == nil {
				all = append(all, name)
			}
			names[name] = append(names[name], s.FullName)
		}
	}
	slices.Sort(all)
	switch len(args) {
	case 2:
		appendBulkStrings(all, r)
	case 3:
		in := names[strings.ToLower(string(args[2]))]
		if in == nil {
			r.Error("ERR Unknown category '" + string(args[2]) + "'")
			return
		}
		appendBulkStrings(in, r)
	default:
		r.Error("ERR wrong number of arguments for 'acl|cat' command")
	}
}

func appendBulkStrings(words []string, r *command.Reply) {
	r.Array(len(words))
	for _, w := range words {
		r.BulkString(w)
	}
}

// ACL GENPASS [bits]
func aclGenPass(_ *conn, args [][]byte, r *command.Reply) {
	bits := int64(256)
	if len(args) > 3 {
		r.Error("ERR wrong number of arguments for 'acl|genpass' command")
		return
	}
	if len(args) == 3 {
		var err error
		if bits, err = strconv.ParseInt(string(args[2]), 10, 64); err != nil {
			r.Error(command.ErrNotInteger)
			return
		}
		if bits <= 0 || bits > 4096 {
			r.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
			return
		}
	}
	digits := (bits + 3) / 4
	b := make([]byte, (digits+1)/2)
	rand.Read(b) // never fails (crypto/rand, Go 1.24 and later)
	r.BulkString(hex.EncodeToString(b)[:digits])
}

// ACL LOG [count | RESET]
func aclLog(c *conn, args [][]byte, r *command.Reply) {
	audit := c.server.audit
	entries := audit.Entries()
	switch {
	case len(args) == 3 && is(args[2], "RESET"):
		audit.Reset()
		r.OK()
		return
	case len(args) > 3:
		r.Error("ERR wrong number of arguments for 'acl|log' command")
		return
	case len(args) == 3:
		count, ok := command.IntArg(args[2], r)
		if !ok {
			return
		}
		entries = entries[:min(max(count, 0), int64(len(entries)))]
	}
	r.Array(len(entries))
	now := time.Now()
	for _, e := range entries {
		r.Map(10)
		r.BulkString("count")
		r.Int(int64(e.Count))
		for _, f := range [][2]string{{"reason", string(e.Reason)}, {"context", e.Context}, {"object", e.Object}, {"username", e.User}} {
			r.BulkString(f[0])
			r.BulkString(f[1])
		}
		r.BulkString("age-seconds")
		r.Double(now.Sub(e.Created).Round(time.Millisecond).Seconds())
		r.BulkString("client-info")
		r.BulkString(e.Client)
		for _, f := range []struct {
			name string
			n    int64
		}{{"entry-id", e.ID}, {"timestamp-created", e.Created.UnixMilli()}, {"timestamp-last-updated", e.Updated.UnixMilli()}} {
			r.BulkString(f.name)
			r.Int(f.n)
		}
	}
}
