package pubsub

import (
	"encoding/binary"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const (
	// resumeRequest starts the stream of messages on a new link:
	//
	//	RINGKV.RESUME session
	//
	// session is the sender's ID as a u64. The reply is a position:
	//
	//	+------+---------------+
	//	| next | subscribedFor |
	//	+------+---------------+
	//	  u64    u64, in ns
	resumeRequest = "RINGKV.RESUME"

	// batchRequest carries messages with consecutive numbers, possibly none:
	//
	//	RINGKV.BATCH header kinds channel text [channel text ...]
	//
	//	        +---------+-------+-------+
	//	header  | session | first | flags |   flags: bit 0 followsLoss, bit 1 isLast
	//	        +---------+-------+-------+
	//	          u64       u64     u8
	//
	// kinds has one byte per message: s for SSUBSCRIBE, n for a keyspace notification, otherwise m. The reply has one uvarint per
	// message: the number of clients that received it.
	batchRequest = "RINGKV.BATCH"

	// unnumberedRequest is batchRequest without the header, from and to versions up to 0.5.0.
	unnumberedRequest = "RINGKV.MESSAGES"
)

const (
	sessionBytes  = 8
	positionBytes = 16
	headerBytes   = 17

	flagFollowsLoss = 1 << 0
	flagLast        = 1 << 1
)

// position tells a sender where to resume.
type position struct {
	next          uint64        // 0 if the receiver has had no batch of the session
	subscribedFor time.Duration // see Clients.SubscribedFor
}

func (p position) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, p.next)
	return binary.LittleEndian.AppendUint64(b, uint64(p.subscribedFor))
}

func decodePosition(b []byte) (p position, ok bool) {
	if len(b) < positionBytes {
		return p, false
	}
	p = position{next: binary.LittleEndian.Uint64(b), subscribedFor: time.Duration(binary.LittleEndian.Uint64(b[8:]))}
	return p, p.subscribedFor >= 0
}

// header describes a batch.
type header struct {
	session     uint64
	first       uint64 // the number of the first message, or of the next one if the batch is empty
	followsLoss bool   // earlier messages for the receiver's subscribers are gone
	isLast      bool   // the sender is stopping, and has no further messages
}

func (h header) encode() []byte {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, headerBytes), h.session)
	b = binary.LittleEndian.AppendUint64(b, h.first)
	var flags byte
	if h.followsLoss {
		flags |= flagFollowsLoss
	}
	if h.isLast {
		flags |= flagLast
	}
	return append(b, flags)
}

func decodeHeader(b []byte) (h header, ok bool) {
	if len(b) < headerBytes {
		return h, false
	}
	return header{
		session: binary.LittleEndian.Uint64(b), first: binary.LittleEndian.Uint64(b[8:]),
		followsLoss: b[16]&flagFollowsLoss != 0, isLast: b[16]&flagLast != 0,
	}, true
}

// appendMessages appends the kinds and the messages to the arguments of a request.
func appendMessages(args [][]byte, entries []entry) [][]byte {
	kinds := make([]byte, len(entries))
	args = append(args, kinds)
	for i := range entries {
		m := &entries[i].message
		switch {
		case m.Sharded:
			kinds[i] = 's'
		case m.IsNotification:
			kinds[i] = 'n'
		default:
			kinds[i] = 'm'
		}
		args = append(args, m.Channel, m.Text)
	}
	return args
}

// decodeMessages reverses appendMessages.
func decodeMessages(args [][]byte) (messages []command.Message, ok bool) {
	if len(args) == 0 || len(args) != 1+2*len(args[0]) {
		return nil, false
	}
	kinds, texts := args[0], args[1:]
	messages = make([]command.Message, len(kinds))
	for i, kind := range kinds {
		messages[i] = command.Message{Channel: texts[2*i], Text: texts[2*i+1], Sharded: kind == 's', IsNotification: kind == 'n', IsRemote: true}
	}
	return messages, true
}
