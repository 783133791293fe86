package resp

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// COMMAND DOCS [command-name ...]
func commandDocs(c *conn, args [][]byte, r *command.Reply) {
	specs := advertisedCommands()
	if len(args) > 2 {
		specs = nil
		for _, name := range args[2:] {
			s := lookupCommand(name)
			if isAdvertised(s) {
				specs = append(specs, s)
			}
		}
	}
	appendDocs(specs, r)
}

func appendDocs(specs []*command.Spec, r *command.Reply) {
	r.Map(len(specs))
	for _, s := range specs {
		r.BulkString(s.FullName)
		appendCommandDoc(s, r)
	}
}

// appendCommandDoc appends a command's documentation in the format of Redis 7.
func appendCommandDoc(s *command.Spec, r *command.Reply) {
	texts := [][2]string{{"summary", s.Summary}, {"since", s.Since}, {"group", s.Group}, {"complexity", complexity(s)}}
	arguments := s.Arguments()
	deprecated := s.Deprecated.Since != ""
	fields := len(texts)
	for _, more := range []bool{deprecated, deprecated, deprecated, len(arguments) > 0, len(s.Subcommands) > 0} {
		if more {
			fields++
		}
	}
	r.Map(fields)
	for _, t := range texts {
		appendTextField(t[0], t[1], r)
	}
	if deprecated {
		appendFlagSet("doc_flags", []string{"deprecated"}, r)
		appendTextField("deprecated_since", s.Deprecated.Since, r)
		appendTextField("replaced_by", s.Deprecated.Instead, r)
	}
	if len(arguments) > 0 {
		r.BulkString("arguments")
		appendArgumentDocs(arguments, r)
	}
	if len(s.Subcommands) > 0 {
		r.BulkString("subcommands")
		appendDocs(s.Subcommands, r)
	}
}

func complexity(s *command.Spec) string {
	switch {
	case len(s.Subcommands) > 0:
		return "Depends on subcommand."
	case s.Complexity == "":
		return "O(1)"
	}
	return s.Complexity
}

// appendArgumentDocs describes a command's arguments, which clients use for completion and hints.
func appendArgumentDocs(arguments []command.Argument, r *command.Reply) {
	r.Array(len(arguments))
	for _, a := range arguments {
		texts := [][2]string{{"name", a.Name}, {"type", string(a.Type)}}
		if len(a.Arguments) == 0 {
			texts = append(texts, [2]string{"display_text", a.Name})
		}
		var flags []string
		for _, f := range []struct {
			set  bool
			name string
		}{{a.Optional, "optional"}, {a.Multiple, "multiple"}, {a.MultipleToken, "multiple_token"}} {
			if f.set {
				flags = append(flags, f.name)
			}
		}
		isKey := a.Type == command.KeyArgument || a.KeySpec > 0 // patterns can name keys
		fields := len(texts)
		for _, more := range []bool{isKey, a.Token != "", len(flags) > 0, len(a.Arguments) > 0} {
			if more {
				fields++
			}
		}
		r.Map(fields)
		for _, t := range texts {
			appendTextField(t[0], t[1], r)
		}
		if isKey {
			r.BulkString("key_spec_index")
			r.Int(int64(a.KeySpec))
		}
		if a.Token != "" {
			appendTextField("token", a.Token, r)
		}
		if len(flags) > 0 {
			appendFlagSet("flags", flags, r)
		}
		if len(a.Arguments) > 0 {
			r.BulkString("arguments")
			appendArgumentDocs(a.Arguments, r)
		}
	}
}

func appendTextField(name, value string, r *command.Reply) {
	r.BulkString(name)
	r.BulkString(value)
}

func appendFlagSet(name string, flags []string, r *command.Reply) {
	r.BulkString(name)
	r.Set(len(flags))
	for _, f := range flags {
		r.Simple(f)
	}
}

// help generates a container command's HELP reply from the command table: two lines per subcommand, and a third if it
// differs from Redis.
func help(_ *conn, args [][]byte, r *command.Reply) {
	container := catalog.Commands.Lookup(args[0])
	name := strings.ToUpper(container.Name)
	lines := []string{name + " <subcommand> [argument ...], with one of these subcommands:"}
	for _, sub := range container.Subcommands {
		lines = append(lines, strings.TrimSpace(strings.ToUpper(sub.Name)+" "+sub.Syntax), "    "+sub.Summary)
		if sub.Difference != "" {
			lines = append(lines, "    "+sub.Difference)
		}
	}
	r.Array(len(lines))
	for _, l := range lines {
		r.Simple(l)
	}
}
