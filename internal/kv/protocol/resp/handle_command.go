package resp

import (
	"bytes"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// lookupCommand returns the command with a name such as get or client|setname, or nil.
func lookupCommand(name []byte) *command.Spec {
	container, sub, isSub := strings.Cut(string(name), "|")
	spec := catalog.Commands.Lookup([]byte(container))
	if spec == nil || spec.Flags&command.Internal != 0 {
		return nil
	}
	if isSub {
		return spec.Subcommand([]byte(sub))
	}
	return spec
}

// COMMAND
func commandInfoAll(c *conn, _ [][]byte, r *command.Reply) {
	all := advertisedCommands()
	r.Array(len(all))
	for _, s := range all {
		describeCommand(s, r)
	}
}

// COMMAND INFO [command-name ...]
func commandInfo(c *conn, args [][]byte, r *command.Reply) {
	if len(args) == 2 {
		commandInfoAll(c, args, r)
		return
	}
	r.Array(len(args) - 2)
	for _, name := range args[2:] {
		s := lookupCommand(name)
		if isAdvertised(s) {
			describeCommand(s, r)
		} else {
			r.Null()
		}
	}
}

// describeCommand appends the ten elements of a COMMAND INFO entry.
func describeCommand(s *command.Spec, r *command.Reply) {
	r.Array(10)
	r.BulkString(s.FullName)
	r.Int(int64(s.Arity))
	set := func(words []string) {
		r.Set(len(words))
		for _, w := range words {
			r.Simple(w)
		}
	}
	set(s.Flags.Names())
	first, last, step := s.FirstKey, s.LastKey, s.KeyStep
	if s.Channels.Sharded { // cluster clients route by these channels
		first, last, step = s.Channels.First, s.Channels.Last, 1
	}
	r.Int(int64(first))
	r.Int(int64(last))
	r.Int(int64(step))
	set(s.Categories())
	r.Array(len(s.Tips))
	for _, t := range s.Tips {
		r.BulkString(t)
	}
	appendKeySpecs(s, r)
	r.Array(len(s.Subcommands))
	for _, sub := range s.Subcommands {
		describeCommand(sub, r)
	}
}

// appendKeySpecs appends a command's key specifications in the format of Redis 7.
func appendKeySpecs(s *command.Spec, r *command.Reply) {
	if s.Channels.Sharded {
		r.Array(1)
		r.Map(3)
		r.BulkString("flags")
		r.Set(1)
		r.Simple("not_key")
		appendKeySearch("begin_search", "index", []intField{{"index", s.Channels.First}}, r)
		appendKeySearch("find_keys", "range", []intField{{"lastkey", min(s.Channels.Last, 0)}, {"keystep", 1}, {"limit", 0}}, r)
		return
	}
	r.Array(len(s.KeySpecs))
	for _, k := range s.KeySpecs {
		fields := 3
		if k.Notes != "" {
			fields++
		}
		r.Map(fields)
		if k.Notes != "" {
			r.BulkString("notes")
			r.BulkString(k.Notes)
		}
		r.BulkString("flags")
		names := k.Flags.Names()
		r.Set(len(names))
		for _, n := range names {
			r.Simple(n)
		}
		if k.Advertised {
			appendKeywordSearch(&k, r)
			limit := 0
			if k.Paired {
				limit = 2
			}
			appendKeySearch("find_keys", "range", []intField{{"lastkey", k.Last}, {"keystep", 1}, {"limit", limit}}, r)
			continue
		}
		if k.IsUnpositioned() {
			appendKeySearch("begin_search", "unknown", nil, r)
			appendKeySearch("find_keys", "unknown", nil, r)
			continue
		}
		appendKeySearch("begin_search", "index", []intField{{"index", k.Begin}}, r)
		if k.ByCount {
			appendKeySearch("find_keys", "keynum", []intField{{"keynumidx", 0}, {"firstkey", 1}, {"keystep", k.Step}}, r)
		} else {
			appendKeySearch("find_keys", "range", []intField{{"lastkey", k.Last}, {"keystep", k.Step}, {"limit", 0}}, r)
		}
	}
}

// appendKeywordSearch is like appendKeySearch, for a key that follows a keyword.
func appendKeywordSearch(k *command.KeySpec, r *command.Reply) {
	r.BulkString("begin_search")
	r.Map(2)
	r.BulkString("type")
	r.BulkString("keyword")
	r.BulkString("spec")
	r.Map(2)
	r.BulkString("keyword")
	r.BulkString(k.After)
	r.BulkString("startfrom")
	r.Int(int64(k.Begin))
}

type intField struct {
	name  string
	value int
}

// appendKeySearch appends one step of a key specification: begin_search or find_keys.
func appendKeySearch(step, kind string, fields []intField, r *command.Reply) {
	r.BulkString(step)
	r.Map(2)
	r.BulkString("type")
	r.BulkString(kind)
	r.BulkString("spec")
	r.Map(len(fields))
	for _, f := range fields {
		r.BulkString(f.name)
		r.Int(int64(f.value))
	}
}

// COMMAND LIST [FILTERBY PATTERN pattern | ACLCAT category | MODULE name]
func commandList(c *conn, args [][]byte, r *command.Reply) {
	keep := func(*command.Spec) bool { return true }
	switch {
	case len(args) == 2:
	case len(args) == 5 && is(args[2], "FILTERBY") && is(args[3], "PATTERN"):
		pattern := bytes.ToLower(args[4]) // command names are lowercase
		keep = func(s *command.Spec) bool { return command.GlobMatch(pattern, []byte(s.FullName)) }
	case len(args) == 5 && is(args[2], "FILTERBY") && is(args[3], "ACLCAT"):
		keep = func(s *command.Spec) bool {
			for _, c := range s.Categories() {
				if strings.EqualFold(c[1:], string(args[4])) {
					return true
				}
			}
			return false
		}
	case len(args) == 5 && is(args[2], "FILTERBY") && is(args[3], "MODULE"):
		keep = func(s *command.Spec) bool { return isInModule(s, args[4]) }
	default:
		syntaxError(r)
		return
	}
	var names []string
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if isAdvertised(s) && keep(s) {
			names = append(names, s.FullName)
		}
	}
	r.Array(len(names))
	for _, n := range names {
		r.BulkString(n)
	}
}

// COMMAND GETKEYS command [arg ...]
func commandGetKeys(_ *conn, args [][]byte, r *command.Reply) {
	full := args[2:]
	if keys, ok := keysOf(full, r); ok {
		r.Array(len(keys))
		for _, k := range keys {
			r.Bulk(full[k.Index])
		}
	}
}

// COMMAND GETKEYSANDFLAGS command [arg ...]
func commandGetKeysAndFlags(_ *conn, args [][]byte, r *command.Reply) {
	full := args[2:]
	keys, ok := keysOf(full, r)
	if !ok {
		return
	}
	r.Array(len(keys))
	for _, k := range keys {
		r.Array(2)
		r.Bulk(full[k.Index])
		names := k.Flags.Names()
		r.Set(len(names))
		for _, n := range names {
			r.Simple(n)
		}
	}
}

// keysOf returns the keys of a command, or appends an error reply.
func keysOf(full [][]byte, r *command.Reply) (keys []command.KeyArg, ok bool) {
	spec := catalog.Commands.Lookup(full[0])
	if spec != nil && len(spec.Subcommands) > 0 && len(full) > 1 {
		spec = spec.Subcommand(full[1])
	}
	switch {
	case spec == nil || spec.Flags&command.Internal != 0:
		r.Error("ERR Invalid command specified")
	case !spec.HasKeys():
		r.Error("ERR The command has no key arguments")
	case !spec.ArityOK(len(full)):
		r.Error("ERR Invalid number of arguments specified for command")
	default:
		if keys = spec.KeyArgs(full); len(keys) > 0 || spec.Flags&command.NoMandatoryKeys != 0 {
			return keys, true
		}
		r.Error("ERR Invalid arguments specified for command")
	}
	return nil, false
}
