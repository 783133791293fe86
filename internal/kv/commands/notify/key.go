package notify

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// KeyOf returns the key that a message names and its database, if the message is on a channel of keyspace notifications.
func KeyOf(m command.Message) (database int, key []byte, ok bool) {
	if rest, isEvent := bytes.CutPrefix(m.Channel, []byte("__keyevent@")); isEvent {
		database, _, _ = cutDatabase(rest)
		return database, m.Text, true
	}
	return KeyOfChannel(m.Channel)
}

// KeyOfChannel returns the database and the key in a channel name of the form __keyspace@0__:key.
func KeyOfChannel(channel []byte) (database int, key []byte, ok bool) {
	rest, ok := bytes.CutPrefix(channel, []byte("__keyspace@"))
	if !ok {
		return 0, nil, false
	}
	return cutDatabase(rest)
}

// cutDatabase splits text of the form 0__:name. An invalid number, which only a client can publish, counts as database 0.
func cutDatabase(text []byte) (database int, name []byte, ok bool) {
	number, name, ok := bytes.Cut(text, []byte("__:"))
	database, _ = command.DatabaseArg(number, "", new(command.Reply))
	return database, name, ok
}
