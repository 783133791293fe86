// Package notify implements Redis keyspace notifications.
//
// When a partition's leader executes a write, the store's feed lists the keys that it changed. A table (rules.go) maps the
// command to the events that Redis emits for it, in the same order. Each event becomes one or two pub/sub messages of
// the command (see command.Context). Events are not stored: as in Redis, disconnected subscribers miss them.
//
// The enabled events are a cluster setting that every partition stores (store.Settings). If none are enabled, the cost
// is one lookup per batch of writes.
package notify

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Setting is the name of the setting, in Redis and in the store.
const Setting = "notify-keyspace-events"

// Notifier emits the events for the commands of a batch. It serves one replica. The zero value is ready for use.
type Notifier struct {
	context  *command.Context // nil if notifications are off
	events   *store.EventQueue
	classes  Classes
	marks    []eventMark
	captured map[string][]byte // if not nil, receives the events instead of the context; see Capture
}

// eventMark is the index of a command's first event among the messages, and the store's revision after the command.
type eventMark struct {
	from     int
	revision uint64
}

// Begin emits events for the commands that c executes, until End is called. The store's write lock must be held.
func (nt *Notifier) Begin(c *command.Context) {
	nt.classes, _ = Parse(string(c.Store.Metadata(store.Settings, Setting)))
	if nt.classes&(byKey|byEvent) == 0 || nt.classes&^(byKey|byEvent) == 0 {
		return
	}
	nt.context, nt.events, nt.marks = c, c.Store.Feed.Open(nil), nt.marks[:0]
	c.Executed = nt.executed
}

// End stops emitting events.
func (nt *Notifier) End() {
	if nt.context != nil {
		nt.events.Close()
		nt.context.Executed, nt.context, nt.events = nil, nil, nil
	}
}

// execution describes a command that has been executed.
type execution struct {
	*Notifier
	spec  *command.Spec
	args  [][]byte
	reply []byte
	keys  []store.Event   // see changedKeys
	isNew map[string]bool // created keys whose "new" event is still to be emitted
}

func (nt *Notifier) executed(spec *command.Spec, args [][]byte, reply []byte) {
	if spec.Program != nil {
		nt.rollback()
		return // its commands emit their own events
	}
	if !spec.IsWrite() {
		return
	}
	from := len(nt.context.Messages)
	defer func() {
		if len(nt.context.Messages) > from {
			nt.marks = append(nt.marks, eventMark{from, nt.context.Store.Revision()})
		}
	}()
	nt.emitAll(spec, args, reply, changedKeys(nt.events.Take()))
}

// changedKeys merges the events of each key into its first, which gets the kind of its last. It omits the keys that were flushed.
func changedKeys(events []store.Event) []store.Event {
	keys, indexOf := events[:0], map[string]int{}
	for _, e := range events {
		if i, exists := indexOf[string(e.Key)]; exists && e.Kind.IsOfOneKey() {
			keys[i].Kind = e.Kind
		} else if e.Kind.IsOfOneKey() {
			indexOf[string(e.Key)], keys = len(keys), append(keys, e)
		}
	}
	return keys
}

// emitAll emits the events of a command that changed the given keys.
func (nt *Notifier) emitAll(spec *command.Spec, args [][]byte, reply []byte, changed []store.Event) {
	x := execution{Notifier: nt, spec: spec, args: args, reply: reply, keys: changed, isNew: map[string]bool{}}
	for i := range x.keys {
		k := &x.keys[i]
		if k.Before.Expired(nt.context.Now) && k.Kind != store.ChangeExpire {
			x.emit(k.Key, expired, "expired") // the command replaced an expired key
			k.Before.Version = 0
		}
		x.isNew[string(k.Key)] = !k.Before.Exists() && x.exists(k.Key)
	}
	if rule := rules[spec.FullName]; rule != nil {
		rule(&x)
	} else if len(x.keys) > 0 {
		x.byType()
	}
}

// rollback discards the events of an aborted script or a deferred transaction whose writes have been undone.
func (nt *Notifier) rollback() {
	for n := len(nt.marks); n > 0 && nt.marks[n-1].revision > nt.context.Store.Revision(); n-- {
		nt.context.Messages = nt.context.Messages[:min(nt.marks[n-1].from, len(nt.context.Messages))]
		nt.marks = nt.marks[:n-1]
	}
}

// exists reports whether key exists after the command.
func (x *execution) exists(key []byte) bool {
	_, found := x.context.Store.Head(key)
	return found
}

// emit publishes an event for a key, if its class is enabled.
func (nt *Notifier) emit(key []byte, class Classes, event string) {
	if nt.captured != nil {
		nt.capture(key, class, event)
		return
	}
	if nt.classes&class == 0 {
		return
	}
	number, name := ring.ParseStoredKey(key)
	database := strconv.Itoa(number)
	if nt.classes&byKey != 0 {
		nt.publish(append([]byte("__keyspace@"+database+"__:"), name...), []byte(event))
	}
	if nt.classes&byEvent != 0 {
		nt.publish([]byte("__keyevent@"+database+"__:"+event), append([]byte(nil), name...))
	}
}

func (nt *Notifier) publish(channel, text []byte) {
	nt.context.Messages = append(nt.context.Messages, command.Message{Channel: channel, Text: text, IsNotification: true})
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
