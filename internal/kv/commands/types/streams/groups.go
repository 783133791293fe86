package streams

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// subcommandError writes the error reply for a subcommand with invalid arguments.
func subcommandError(args [][]byte, r *command.Reply) {
	r.Error("ERR unknown subcommand or wrong number of arguments for '" + string(command.CString(args[1])) + "'. Try " +
		strings.ToUpper(string(args[0])) + " HELP.")
}

// groupOptions are the options of XGROUP CREATE and XGROUP SETID.
type groupOptions struct {
	mkStream    bool
	entriesRead int64
}

func parseGroupOptions(args [][]byte, creates bool, r *command.Reply) (o groupOptions, ok bool) {
	o.entriesRead = -1
	for options := args[5:]; len(options) > 0; {
		switch {
		case creates && command.Is(options[0], "MKSTREAM"):
			o.mkStream = true
			options = options[1:]
		case len(options) > 1 && command.Is(options[0], "ENTRIESREAD"):
			if o.entriesRead, ok = command.IntArg(options[1], r); !ok {
				return o, false
			}
			if o.entriesRead < -1 {
				r.Error("ERR value for ENTRIESREAD must be positive or -1")
				return o, false
			}
			options = options[2:]
		default:
			subcommandError(args, r)
			return o, false
		}
	}
	return o, true
}

// openForGroup opens the stream of an XGROUP subcommand. The stream must exist unless mayCreate is set.
func openForGroup(c *command.Context, args [][]byte, mayCreate bool, r *command.Reply) (s keyspace.Stream, ok bool) {
	if s, ok = c.Stream(args[2], r); !ok || s.Exists() || mayCreate {
		return s, ok
	}
	r.Error("ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option " +
		"to create an empty stream automatically.")
	return s, false
}

// openExistingGroup is like openForGroup but also returns the group, which must exist.
func openExistingGroup(c *command.Context, args [][]byte, r *command.Reply) (s keyspace.Stream, g keyspace.Group, ok bool) {
	if s, ok = openForGroup(c, args, false, r); !ok {
		return s, g, false
	}
	if g, ok = s.Group(args[3]); !ok {
		noGroupError(args[2], args[3], r)
	}
	return s, g, ok
}

func noGroupError(key, name []byte, r *command.Reply) {
	r.Error("NOGROUP No such consumer group '" + string(name) + "' for key name '" + string(command.KeyName(key)) + "'")
}

// XGROUP CREATE key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]
func createGroup(c *command.Context, args [][]byte, r *command.Reply) {
	o, ok := parseGroupOptions(args, true, r)
	if !ok {
		return
	}
	s, ok := openForGroup(c, args, o.mkStream, r)
	if !ok {
		return
	}
	g := keyspace.Group{Last: s.State().Last, Read: o.entriesRead}
	if string(args[4]) != "$" {
		if g.Last, ok = idArg(args[4], r); !ok {
			return
		}
	}
	if _, exists := s.Group(args[3]); exists {
		r.Error("BUSYGROUP Consumer Group name already exists")
		return
	}
	s.PutGroup(args[3], &g)
	s.Save()
	r.OK()
}

// XGROUP SETID key group <id | $> [ENTRIESREAD entries-read]
func setGroupID(c *command.Context, args [][]byte, r *command.Reply) {
	o, ok := parseGroupOptions(args, false, r)
	if !ok {
		return
	}
	s, g, ok := openExistingGroup(c, args, r)
	if !ok {
		return
	}
	last := s.State().Last
	if string(args[4]) != "$" {
		if last, ok = parseID(args[4], 0, false); !ok {
			r.Error(errID)
			return
		}
	}
	g.Last, g.Read = last, o.entriesRead
	s.PutGroup(args[3], &g)
	s.Save()
	r.OK()
}

// XGROUP DESTROY key group
func destroyGroup(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := openForGroup(c, args, false, r)
	if !ok {
		return
	}
	g, exists := s.Group(args[3])
	if !exists {
		r.Int(0)
		return
	}
	s.DropGroup(args[3], &g)
	s.Save()
	r.Int(1)
}

// XGROUP CREATECONSUMER key group consumer
func createConsumer(c *command.Context, args [][]byte, r *command.Reply) {
	s, g, ok := openExistingGroup(c, args, r)
	if !ok {
		return
	}
	if _, exists := s.Consumer(&g, args[4]); exists {
		r.Int(0)
		return
	}
	touchConsumer(c, &s, &g, args[4])
	s.Save()
	r.Int(1)
}

// XGROUP DELCONSUMER key group consumer
func deleteConsumer(c *command.Context, args [][]byte, r *command.Reply) {
	s, g, ok := openExistingGroup(c, args, r)
	if !ok {
		return
	}
	pending := 0
	if consumer, exists := s.Consumer(&g, args[4]); exists {
		pending = s.DropConsumer(&g, args[4], &consumer)
		s.Save()
	}
	r.Int(int64(pending))
}

// XACK key group id [id ...]
func xAck(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := c.Stream(args[1], r)
	if !ok {
		return
	}
	g, exists := keyspace.Group{}, false
	if s.Exists() {
		g, exists = s.Group(args[2])
	}
	if !exists {
		r.Int(0)
		return
	}
	ids, ok := idArgs(args[3:], r)
	if !ok {
		return
	}
	n := int64(0)
	for _, id := range ids {
		if s.Acknowledge(&g, id) {
			n++
		}
	}
	s.Save()
	r.Int(n)
}
