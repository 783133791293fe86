package notify

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// KeyOf returns the key that a message names, if the message is on a channel of keyspace notifications.
func KeyOf(m command.Message) (key []byte, ok bool) {
	if bytes.HasPrefix(m.Channel, []byte("__keyevent@")) {
		return m.Text, true
	}
	return KeyOfChannel(m.Channel)
}

// KeyOfChannel returns the key in a channel name of the form __keyspace@0__:key.
func KeyOfChannel(channel []byte) (key []byte, ok bool) {
	if !bytes.HasPrefix(channel, []byte("__keyspace@")) {
		return nil, false
	}
	_, key, ok = bytes.Cut(channel, []byte("__:"))
	return key, ok
}
