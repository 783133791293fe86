package keyspace

import (
	"bytes"
)

// A stream remembers the messages that producers have recently added with XADD IDMP, so that a retry adds nothing. The elements
// are encoded like those of consumer groups. A message's number is the count of messages recorded before it.
//
//	tagIdempotency                           the Idempotency of the stream
//	tagMessage            producer message   the entry's ID, the message's number
//	tagMessageByProducer  producer number    the message ID
//	tagMessageByAge       number             the producer ID, the message ID

// Idempotency holds a stream's limits and counters for the messages of producers.
type Idempotency struct {
	// Seconds is how long a message is remembered after the timestamp in its entry's ID.
	Seconds uint64
	// MaxMessages is how many messages are remembered for each producer.
	MaxMessages uint64
	// Added counts the messages ever recorded, and Duplicates the retries that were detected.
	Added, Duplicates uint64
}

// DefaultIdempotency applies to a stream that has none of its own.
var DefaultIdempotency = Idempotency{Seconds: 100, MaxMessages: 100}

// The largest limits of an Idempotency.
const (
	MaxIdempotencySeconds  = 86_400
	MaxIdempotencyMessages = 10_000
)

// IsValid reports whether the limits are in range.
func (x Idempotency) IsValid() bool {
	return x.Seconds >= 1 && x.Seconds <= MaxIdempotencySeconds && x.MaxMessages >= 1 && x.MaxMessages <= MaxIdempotencyMessages
}

// HasExpired reports whether the message of an entry is forgotten at now, in Unix milliseconds.
func (x Idempotency) HasExpired(entry ID, now int64) bool {
	return entry.Ms < uint64(now) && uint64(now)-entry.Ms >= x.Seconds*1000
}

// Message links a producer's ID for a message to the entry that it added.
type Message struct {
	Producer, ID []byte
	Entry        ID
	number       uint64
}

// Idempotency returns the stream's limits and counters, and whether they were ever set.
func (s *Stream) Idempotency() (x Idempotency, isSet bool) {
	b, isSet := s.find(keyOf(tagIdempotency))
	if !isSet {
		return DefaultIdempotency, false
	}
	return Idempotency{Seconds: b.next(), MaxMessages: b.next(), Added: b.next(), Duplicates: b.next()}, true
}

// SetIdempotency stores the limits and counters. Added must not decrease while there are messages.
func (s *Stream) SetIdempotency(x Idempotency) {
	s.put(keyOf(tagIdempotency), x.Seconds, x.MaxMessages, x.Added, x.Duplicates)
}

func messageKey(producer, id []byte) []byte {
	return appendName(appendName(keyOf(tagMessage), producer), id)
}

// Message returns a recorded message, even if it has expired.
func (s *Stream) Message(producer, id []byte) (m Message, exists bool) {
	b, exists := s.find(messageKey(producer, id))
	return Message{Producer: producer, ID: id, Entry: b.id(), number: b.next()}, exists
}

// RecordMessage remembers a message, and forgets the producer's oldest one if it then has too many.
func (s *Stream) RecordMessage(m Message) {
	m.Producer, m.ID = bytes.Clone(m.Producer), bytes.Clone(m.ID) // they may alias the elements
	s.forgetMessage(m.Producer, m.ID)
	x, _ := s.Idempotency()
	ofProducer := appendName(keyOf(tagMessageByProducer), m.Producer)
	if first, n := (prefixIndex{&s.elements}).span(ofProducer); uint64(n) >= x.MaxMessages {
		oldest := numberReader(s.elements.at(first)[len(ofProducer):])
		oldest.next()
		s.forgetMessage(m.Producer, bytes.Clone(oldest))
	}
	s.put(messageKey(m.Producer, m.ID), m.Entry.Ms, m.Entry.Seq, x.Added)
	s.put(append(appendNumber(ofProducer, x.Added), m.ID...))
	s.put(append(appendName(keyOf(tagMessageByAge, x.Added), m.Producer), m.ID...))
	x.Added++
	s.SetIdempotency(x)
}

// forgetMessage removes a message, if it exists. The arguments must not alias the stream's elements.
func (s *Stream) forgetMessage(producer, id []byte) {
	if m, exists := s.Message(producer, id); exists {
		s.remove(messageKey(producer, id))
		s.remove(appendNumber(appendName(keyOf(tagMessageByProducer), producer), m.number))
		s.remove(keyOf(tagMessageByAge, m.number))
	}
}

// ForgetExpiredMessages removes up to limit of the oldest messages that have expired at now.
func (s *Stream) ForgetExpiredMessages(now int64, limit int) {
	x, _ := s.Idempotency()
	all := keyOf(tagMessageByAge)
	for range limit {
		_, element := prefixIndex{&s.elements}.seek(all)
		if element == nil {
			return
		}
		b := numberReader(bytes.Clone(element[len(all):]))
		b.next()
		producer := b.name()
		if m, _ := s.Message(producer, b); !x.HasExpired(m.Entry, now) {
			return
		}
		s.forgetMessage(producer, b)
	}
}

// ForgetMessages removes all messages.
func (s *Stream) ForgetMessages() {
	for _, tag := range []byte{tagMessage, tagMessageByProducer, tagMessageByAge} {
		s.removePrefix(keyOf(tag))
	}
}

// NumMessages returns the number of recorded messages, including expired ones.
func (s *Stream) NumMessages() int { return s.count(keyOf(tagMessage)) }

// Messages returns the messages that have not expired at now, grouped by producer and oldest first. With a now of 0, none has
// expired. The result aliases the store's memory.
func (s *Stream) Messages(now int64) (producers [][]Message) {
	x, _ := s.Idempotency()
	all := keyOf(tagMessageByProducer)
	s.eachWithPrefix(all, all, func(b numberReader) bool {
		producer := b.name()
		b.next()
		m, _ := s.Message(producer, b)
		switch last := len(producers) - 1; {
		case x.HasExpired(m.Entry, now):
		case last >= 0 && bytes.Equal(producers[last][0].Producer, producer):
			producers[last] = append(producers[last], m)
		default:
			producers = append(producers, []Message{m})
		}
		return true
	})
	return producers
}

// DropRedis8State removes what the RDB formats before Redis 8.6 cannot represent: the idempotency state is dropped, and released
// entries are given to a consumer with the empty name.
func (s *Stream) DropRedis8State() {
	s.ForgetMessages()
	s.remove(keyOf(tagIdempotency))
	var names [][]byte
	s.EachGroup(func(name []byte, _ *Group) bool {
		names = append(names, bytes.Clone(name))
		return true
	})
	for _, name := range names {
		g, _ := s.Group(name)
		for s.NumReleased(&g) > 0 {
			c, _ := s.Consumer(&g, nil)
			s.PutConsumer(&g, nil, &c)
			var first Pending
			s.EachByTime(&g, func(p *Pending) bool {
				first = *p
				return false
			})
			s.Deliver(&g, &c, first)
		}
	}
}
