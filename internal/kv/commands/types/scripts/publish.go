package scripts

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// MayPublish reports whether a call made by Command may publish messages: its text or one of its arguments has the word publish.
// If the call does not carry the text, as for a function, it returns withoutText.
func MayPublish(spec *command.Spec, args [][]byte, withoutText bool) bool {
	if !IsScriptCall(spec) || spec.Flags&command.Internal == 0 || !spec.IsWrite() {
		return false
	}
	text := args[textAt]
	return len(text) == 0 && withoutText || bytes.Contains(text, []byte("ublish")) || bytes.Contains(text, []byte("UBLISH")) ||
		slices.ContainsFunc(args[fixedArgs:], func(a []byte) bool { return command.Is(a, "PUBLISH") || command.Is(a, "SPUBLISH") })
}

// countsReceivers reports whether a call's text suggests that its script uses the reply of PUBLISH, and so has to run on the client's
// node. It is only a hint for routing.
func countsReceivers(run *command.Spec, args [][]byte, p *lua.Program) bool {
	return slices.ContainsFunc(p.UsedReplies(), func(name string) bool {
		if name == "" {
			return MayPublish(run, args, false)
		}
		return strings.EqualFold(name, "publish") || strings.EqualFold(name, "spublish")
	})
}

// PublishInPartitionOf returns a script call that executes publish, a PUBLISH or SPUBLISH command, in the partition of
// another script call. The caller must have checked the user's permissions. It returns false if the other call is
// malformed.
func PublishInPartitionOf(spec *command.Spec, args, publish [][]byte) (*command.Spec, [][]byte, bool) {
	keys, ok := command.ParseInt(args[countAt])
	if !ok || keys < 0 || keys > int64(len(args)-fixedArgs) {
		return nil, nil, false
	}
	text := "redis.call('publish', ARGV[1], ARGV[2])"
	if command.Is(publish[0], "SPUBLISH") {
		text = "redis.call('spublish', ARGV[1], ARGV[2])"
	}
	out := slices.Concat(args[:fixedArgs+int(keys)], publish[1:])
	out[commandAt] = withFormatSuffix("eval", formatOfCall(args))
	out[permissionsAt], out[nameAt], out[textAt] = nil, nil, []byte(text)
	return spec, out, true
}
