package catalogtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// AssertAllCovered checks that each command for clients is among the calls, or else is exempt. exempt has names that are separated by
// spaces, by the reason. A name that ends with | stands for the subcommands without a call.
func AssertAllCovered(t *testing.T, calls [][]string, exempt map[string]string) {
	t.Helper()
	hasCase := map[string]bool{}
	for _, words := range calls {
		var args [][]byte
		for _, word := range words {
			args = append(args, []byte(word))
		}
		var r command.Reply
		spec := catalog.Commands.Resolve(args, &r)
		if assert.NotNil(t, spec, "%.80s: %s", strings.Join(words, " "), r.Buf) {
			hasCase[spec.FullName] = true
		}
	}
	var listed []string
	for _, names := range exempt {
		listed = append(listed, strings.Fields(names)...)
	}
	isUsed := map[string]bool{}
	for id := range catalog.Commands.NumSpecs() {
		spec := catalog.Commands.ByID(id)
		parent, subcommand, _ := strings.Cut(spec.FullName, "|")
		switch {
		case spec.Flags&(command.Internal|command.Foreign) != 0, len(spec.Subcommands) > 0, subcommand == "help", hasCase[spec.FullName]:
		case slices.Contains(listed, spec.FullName):
			isUsed[spec.FullName] = true
		case subcommand != "" && slices.Contains(listed, parent+"|"):
			isUsed[parent+"|"] = true
		default:
			t.Errorf("%s needs a case, or a reason why it is exempt", spec.FullName)
		}
	}
	for _, name := range listed {
		assert.True(t, isUsed[name], "%s is exempt, but has a case or is not a command", name)
	}
}
