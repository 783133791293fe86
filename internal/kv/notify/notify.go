// Package notify implements Redis keyspace notifications.
//
// When a partition's leader executes a write, the store records the keys that it changed. A table (rules.go) maps the
// command to the events that Redis emits for it, in the same order. Each event becomes one or two pub/sub messages of
// the command (see command.Context). Events are not stored: as in Redis, disconnected subscribers miss them, and they
// can also be lost during a leader change.
//
// The enabled events are a cluster setting that every partition stores (store.Settings). If none are enabled, the cost
// is one lookup per batch of writes.
package notify

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Setting is the name of the setting, in Redis and in the store.
const Setting = "notify-keyspace-events"

// Notifier emits the events for the commands of a batch. It serves one replica. The zero value is ready for use.
type Notifier struct {
	context *command.Context // nil if notifications are off
	classes Classes
	marks   []eventMark
}

// eventMark is the index of a command's first event among the messages, and the store's revision after the command.
type eventMark struct {
	from     int
	revision uint64
}

// Begin emits events for the commands that c executes, until End is called. The store's write lock must be held.
func (t *Notifier) Begin(c *command.Context) {
	t.classes, _ = Parse(string(c.Store.Metadata(store.Settings, Setting)))
	if t.classes&(byKey|byEvent) == 0 || t.classes&^(byKey|byEvent) == 0 {
		return
	}
	t.context, t.marks = c, t.marks[:0]
	c.Executed = t.executed
	c.Store.TrackTouched(true)
}

// End stops emitting events.
func (t *Notifier) End() {
	if t.context != nil {
		t.context.Executed = nil
		t.context.Store.TrackTouched(false)
		t.context = nil
	}
}

// execution describes a command that has been executed.
type execution struct {
	*Notifier
	spec  *command.Spec
	args  [][]byte
	reply []byte
	keys  []store.Touched // keys that it changed
	isNew map[string]bool // created keys whose "new" event is still to be emitted
}

func (t *Notifier) executed(spec *command.Spec, args [][]byte, reply []byte) {
	if spec.Program != nil || !spec.IsWrite() {
		return // a program's commands emit their own events
	}
	from := len(t.context.Messages)
	defer func() {
		if len(t.context.Messages) > from {
			t.marks = append(t.marks, eventMark{from, t.context.Store.Revision()})
		}
	}()
	x := execution{Notifier: t, spec: spec, args: args, reply: reply, keys: t.context.Store.TakeTouched(), isNew: map[string]bool{}}
	for i := range x.keys {
		k := &x.keys[i]
		if k.Existed && k.Expires != 0 && t.context.Now > k.Expires && k.Kind != store.ChangeExpire {
			x.emit(k.Key, expired, "expired") // the command replaced an expired key
			k.Existed = false
		}
		x.isNew[string(k.Key)] = !k.Existed && x.exists(k.Key)
	}
	if rule := rules[spec.FullName]; rule != nil {
		rule(&x)
	} else if len(x.keys) > 0 {
		x.byType()
	}
}

// rollback discards the events of an aborted script whose writes have been undone.
func (t *Notifier) rollback() {
	for n := len(t.marks); n > 0 && t.marks[n-1].revision > t.context.Store.Revision(); n-- {
		t.context.Messages = t.context.Messages[:min(t.marks[n-1].from, len(t.context.Messages))]
		t.marks = t.marks[:n-1]
	}
}

// exists reports whether key exists after the command.
func (x *execution) exists(key []byte) bool {
	_, there := x.context.Store.Get(key)
	return there
}

// emit publishes an event for a key, if its class is enabled.
func (t *Notifier) emit(key []byte, class Classes, event string) {
	if t.classes&class == 0 {
		return
	}
	number, name := ring.ParseStoredKey(key)
	database := strconv.Itoa(number)
	if t.classes&byKey != 0 {
		t.publish(append([]byte("__keyspace@"+database+"__:"), name...), []byte(event))
	}
	if t.classes&byEvent != 0 {
		t.publish([]byte("__keyevent@"+database+"__:"+event), append([]byte(nil), name...))
	}
}

func (t *Notifier) publish(channel, text []byte) {
	t.context.Messages = append(t.context.Messages, command.Message{Channel: channel, Text: text})
}

// emitWrite emits an event, preceded by "new" if the command created the key.
func (x *execution) emitWrite(key []byte, class Classes, event string) {
	x.emitIfNew(key)
	x.emit(key, class, event)
}

func (x *execution) emitIfNew(key []byte) {
	if x.isNew[string(key)] {
		x.isNew[string(key)] = false
		x.emit(key, created, "new")
	}
}
