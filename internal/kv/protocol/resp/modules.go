package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// module is a Redis module whose commands are built into ringkv. Client libraries look for its name and version before they use them.
type module struct {
	name    string
	version int
	group   string // of its commands
}

var builtInModules = []module{{"ReJSON", 20800, "json"}, {"search", 21000, "search"}, {"bf", 20800, "bf"}}

// moduleOf returns the module that a command belongs to, or the zero value.
func moduleOf(spec *command.Spec) module {
	for _, m := range builtInModules {
		if m.group == spec.Group {
			return m
		}
	}
	return module{}
}

// isAdvertised reports whether COMMAND and ACL CAT show a command, which may be nil.
func isAdvertised(spec *command.Spec) bool { return spec != nil && spec.Flags&command.Internal == 0 }

// advertisedCommands returns the commands that COMMAND shows, without subcommands.
func advertisedCommands() []*command.Spec {
	return slices.DeleteFunc(slices.Clone(catalog.Commands.All()), func(spec *command.Spec) bool { return !isAdvertised(spec) })
}

// isInModule reports whether a command belongs to the module with that name.
func isInModule(spec *command.Spec, name []byte) bool {
	return len(name) > 0 && strings.EqualFold(moduleOf(spec).name, string(name))
}

// MODULE LIST
func moduleList(_ *conn, _ [][]byte, r *command.Reply) {
	r.Array(len(builtInModules))
	for _, m := range builtInModules {
		r.Map(4)
		r.BulkString("name")
		r.BulkString(m.name)
		r.BulkString("ver")
		r.Int(int64(m.version))
		r.BulkString("path")
		r.BulkString("")
		r.BulkString("args")
		r.Array(0)
	}
}

func (s *Server) modulesInfo() InfoSection {
	section := InfoSection{Name: "Modules"}
	for _, m := range builtInModules {
		value := fmt.Sprintf("name=%s,ver=%d,api=1,filters=0,usedby=[],using=[],options=[]", m.name, m.version)
		section.Fields = append(section.Fields, InfoField{"module", value})
	}
	return section
}
