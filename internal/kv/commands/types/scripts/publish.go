package scripts

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// MayPublish reports whether a call made by Command may publish messages: its text or one of its arguments has the word publish.
// If the call does not carry the text, as for a function, it returns withoutText.
func MayPublish(spec *command.Spec, args [][]byte, withoutText bool) bool {
	if !IsScriptCall(spec) || spec.Flags&command.Internal == 0 || !spec.IsWrite() {
		return false
	}
	return (len(args[textAt]) == 0 && withoutText) || mentionsPublish(args[textAt], args)
}

func mentionsPublish(text []byte, args [][]byte) bool {
	return bytes.Contains(text, []byte("ublish")) || bytes.Contains(text, []byte("UBLISH")) ||
		slices.ContainsFunc(args[fixedArgs:], func(a []byte) bool { return command.Is(a, "PUBLISH") || command.Is(a, "SPUBLISH") })
}

// countsReceivers reports whether a program names PUBLISH in a call whose reply it uses, and so has to run on the client's node.
func countsReceivers(p *lua.Program) bool {
	return slices.ContainsFunc(p.UsedReplies(), func(name string) bool {
		return strings.EqualFold(name, "publish") || strings.EqualFold(name, "spublish")
	})
}

// mayCountReceivers is like countsReceivers, but includes a program that may get to PUBLISH in a way that its text does not show.
func mayCountReceivers(p *lua.Program, text []byte, args [][]byte) bool {
	_, known := p.Commands()
	return countsReceivers(p) || (!known && mentionsPublish(text, args))
}

// StoredMayCountReceivers reports whether a call made by Command may use the reply of PUBLISH, according to the function or script that
// a store has under its name. The caller must hold the store's read lock.
func StoredMayCountReceivers(st *store.Store, args [][]byte) (mayCount, found bool) {
	name := string(args[nameAt])
	if asked, _ := clientCommand(args); isFunction(string(asked)) {
		p, ok := findFunction(st, loaderOf(args), name, new(command.Reply))
		code := st.Metadata(store.Libraries, string(libraryOf(st, name)))
		return ok && mayCountReceivers(p.Program, code, args), ok
	}
	text := findScript(st, name)
	if text == nil {
		return false, false
	}
	p, err := programs.script(dialectOf(args), text)
	return err == nil && mayCountReceivers(p.Program, text, args), true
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
