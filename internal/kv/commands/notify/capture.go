package notify

import (
	"math/bits"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A command that combines keys of several partitions runs in its coordinator's workspace, and the partitions only store the
// results. Its events are therefore captured in the workspace and logged with the results, as a class letter and a name each.

// Capture runs a command and returns the keys that it changed and their encoded events, whatever the settings enable.
func Capture(c *command.Context, spec *command.Spec, args [][]byte, r *command.Reply) (keys [][]byte, events map[string][]byte) {
	t := &Notifier{context: c, captured: map[string][]byte{}}
	from, queue := len(r.Buf), c.Store.Feed.Open(nil)
	defer queue.Close()
	spec.Run(c, args, r)
	touched := changedKeys(queue.Take())
	t.emitAll(spec, args, r.Buf[min(from, len(r.Buf)):], touched)
	for _, k := range touched {
		keys = append(keys, k.Key)
	}
	return keys, t.captured
}

func (nt *Notifier) capture(key []byte, class Classes, event string) {
	if class != expired { // the key's partition notices that itself
		letter := letters[bits.TrailingZeros16(uint16(class))]
		nt.captured[string(key)] = batch.AppendCommand(nt.captured[string(key)], [][]byte{{letter}, []byte(event)})
	}
}

// capturedRule is the rule for RINGKV.STORE values key events, and for RINGKV.UNSTAGE.
func capturedRule(x *execution) {
	for _, event := range batch.DecodeCommands(x.args[3]) {
		if class, ok := Parse(string(event[0])); ok && len(event) == 2 {
			x.emit(x.args[2], class, string(event[1]))
		}
	}
}

// EmitsWithoutChange reports whether a command that has run and changed nothing may still have events.
func EmitsWithoutChange(c *command.Context, spec *command.Spec, args [][]byte) bool {
	switch spec.Name {
	case "ltrim", "append":
		return c.Item(args[1]).Exists()
	case "hsetex": // it creates and deletes a key if the expiry time has passed
		return !c.Item(args[1]).Exists()
	}
	return false
}
