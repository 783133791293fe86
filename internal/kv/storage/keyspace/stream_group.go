package keyspace

import "bytes"

// Consumer group elements start with a zero byte, so they sort before all entries, followed by a tag. Each group and
// consumer has a number by which other elements refer to it:
//
//	tagGroup         name               a group: its number, Last, Read+1, and 1 if it is indexed
//	tagConsumer      group name         a consumer: its number, Seen, Active+1
//	tagConsumerName  group consumer     the consumer's name
//	tagPending       group ID           a pending entry: owner, delivery time, delivery count, and its order if indexed
//	tagOwned         group consumer ID  an index of pending entries by consumer
//	tagByTime        group time order   an index of pending entries by delivery time: the ID; see stream_claim.go
//
// To preserve sort order, a name is terminated by the bytes 0 1, and a zero byte in it is escaped as 0 255.
const (
	tagGroup byte = 1 + iota
	tagConsumer
	tagConsumerName
	tagPending
	tagOwned
	tagByTime

	// See stream_idempotency.go.
	tagIdempotency
	tagMessage
	tagMessageByProducer
	tagMessageByAge
)

// Group is a consumer group.
type Group struct {
	// Last is the ID of the last entry delivered to the group.
	Last ID
	// Read is the number of entries up to Last, counted from the first ever added, or -1 if unknown.
	Read    int64
	number  uint64 // 0 until the group is stored
	indexed bool   // see IndexByTime
}

// Consumer is a member of a consumer group.
type Consumer struct {
	// Seen is the time of the consumer's last attempted read, and Active the time of its last successful read, or -1 if
	// there was none. Both are in milliseconds since the Unix epoch.
	Seen, Active int64
	number       uint64
}

// Pending is an entry that was delivered to a group but not acknowledged.
type Pending struct {
	ID ID
	// Delivered is the time of the last delivery in milliseconds since the Unix epoch, and Count the number of
	// deliveries.
	Delivered int64
	Count     uint64
	owner     uint64 // 0 if the entry is released
	order     uint64 // position among the entries with the same delivery time, in an indexed group
}

func keyOf(kind byte, numbers ...uint64) []byte {
	return appendNumbers(append(make([]byte, 0, 48), 0, kind), numbers) // inlined, so that the key stays on the stack
}

//go:noinline
func appendNumbers(dst []byte, numbers []uint64) []byte {
	for _, n := range numbers {
		dst = appendNumber(dst, n)
	}
	return dst
}

func appendName(dst, name []byte) []byte {
	for _, c := range name {
		if dst = append(dst, c); c == 0 {
			dst = append(dst, 0xff)
		}
	}
	return append(dst, 0, 1)
}

// name consumes and unescapes a name.
func (r *numberReader) name() []byte {
	end := bytes.Index(*r, []byte{0, 1})
	if end < 0 {
		end = len(*r)
	}
	name := []byte(*r)[:end:end]
	*r = (*r)[min(end+2, len(*r)):]
	if bytes.IndexByte(name, 0) >= 0 {
		name = bytes.ReplaceAll(name, []byte{0, 0xff}, []byte{0})
	}
	return name
}

func (s *Stream) find(key []byte) (rest numberReader, exists bool) {
	_, element := prefixIndex{&s.elements}.seek(key)
	if element == nil {
		return nil, false
	}
	return numberReader(element[len(key):]), true
}

// put stores an element that consists of key followed by numbers.
func (s *Stream) put(key []byte, numbers ...uint64) {
	var buf [96]byte
	prefixIndex{&s.elements}.put(key, appendNumbers(append(buf[:0], key...), numbers))
	s.changed = true
}

func (s *Stream) remove(key []byte) bool {
	taken := prefixIndex{&s.elements}.remove(key)
	s.changed = s.changed || taken
	return taken
}

// eachWithPrefix iterates over the elements with the given prefix, starting at the key from, until f returns false. It passes
// f the rest of each element after the prefix.
func (s *Stream) eachWithPrefix(prefix, from []byte, f func(rest numberReader) bool) {
	rank, _ := prefixIndex{&s.elements}.seek(from)
	s.elements.each(rank, func(element []byte) bool {
		rest, ok := bytes.CutPrefix(element, prefix)
		return ok && f(rest)
	})
}

// removePrefix removes all elements with the given prefix.
func (s *Stream) removePrefix(prefix []byte) {
	if first, n := (prefixIndex{&s.elements}).span(prefix); n > 0 {
		s.elements.remove(first, n)
		s.changed = true
	}
}

func (s *Stream) count(prefix []byte) int {
	_, n := prefixIndex{&s.elements}.span(prefix)
	return n
}

func groupOf(b numberReader) Group {
	return Group{number: b.next(), Last: b.id(), Read: int64(b.next()) - 1, indexed: b.next() != 0}
}

// Group returns the named group and whether it exists.
func (s *Stream) Group(name []byte) (g Group, exists bool) {
	b, exists := s.find(appendName(keyOf(tagGroup), name))
	if exists {
		g = groupOf(b)
	}
	return g, exists
}

// PutGroup creates or updates a group.
func (s *Stream) PutGroup(name []byte, g *Group) {
	if g.number == 0 {
		s.lastNumber++
		g.number = s.lastNumber
	}
	numbers := []uint64{g.number, g.Last.Ms, g.Last.Seq, uint64(g.Read + 1), 1}
	if !g.indexed {
		numbers = numbers[:4]
	}
	s.put(appendName(keyOf(tagGroup), name), numbers...)
}

// DropGroup removes a group with its consumers and pending entries.
func (s *Stream) DropGroup(name []byte, g *Group) {
	for _, kind := range []byte{tagConsumer, tagConsumerName, tagPending, tagOwned, tagByTime} {
		s.removePrefix(keyOf(kind, g.number))
	}
	s.remove(appendName(keyOf(tagGroup), name))
}

// Groups returns the number of groups.
func (s *Stream) Groups() int { return s.count(keyOf(tagGroup)) }

// EachGroup calls f for each group in name order until f returns false.
func (s *Stream) EachGroup(f func(name []byte, g *Group) bool) {
	all := keyOf(tagGroup)
	s.eachWithPrefix(all, all, func(b numberReader) bool {
		name := b.name()
		g := groupOf(b)
		return f(name, &g)
	})
}

func consumerOf(b numberReader) Consumer {
	return Consumer{number: b.next(), Seen: int64(b.next()), Active: int64(b.next()) - 1}
}

// Consumer returns the named consumer of a group and whether it exists.
func (s *Stream) Consumer(g *Group, name []byte) (c Consumer, exists bool) {
	b, exists := s.find(appendName(keyOf(tagConsumer, g.number), name))
	if exists {
		c = consumerOf(b)
	}
	return c, exists
}

// PutConsumer creates or updates a consumer.
func (s *Stream) PutConsumer(g *Group, name []byte, c *Consumer) {
	if c.number == 0 {
		s.lastNumber++
		c.number = s.lastNumber
		key := keyOf(tagConsumerName, g.number, c.number)
		prefixIndex{&s.elements}.put(key, append(bytes.Clone(key), name...))
	}
	s.put(appendName(keyOf(tagConsumer, g.number), name), c.number, uint64(c.Seen), uint64(c.Active+1))
}

// DropConsumer removes a consumer and its pending entries, and returns the number of those entries.
func (s *Stream) DropConsumer(g *Group, name []byte, c *Consumer) (pending int) {
	var owned []Pending
	s.EachOwned(g, c, ID{}, func(p *Pending) bool {
		owned = append(owned, *p)
		return true
	})
	for i := range owned {
		p := &owned[i]
		s.remove(keyOf(tagPending, g.number, p.ID.Ms, p.ID.Seq))
		s.unindex(g, p)
	}
	s.removePrefix(keyOf(tagOwned, g.number, c.number))
	s.remove(keyOf(tagConsumerName, g.number, c.number))
	s.remove(appendName(keyOf(tagConsumer, g.number), name))
	return len(owned)
}

// Consumers returns the number of consumers in a group.
func (s *Stream) Consumers(g *Group) int { return s.count(keyOf(tagConsumer, g.number)) }

// EachConsumer calls f for each consumer of a group in name order until f returns false.
func (s *Stream) EachConsumer(g *Group, f func(name []byte, c *Consumer) bool) {
	all := keyOf(tagConsumer, g.number)
	s.eachWithPrefix(all, all, func(b numberReader) bool {
		name := b.name()
		c := consumerOf(b)
		return f(name, &c)
	})
}

// Owner returns the name of the consumer that owns a pending entry, or nil if the entry is released.
func (s *Stream) Owner(g *Group, p *Pending) []byte {
	name, _ := s.find(keyOf(tagConsumerName, g.number, p.owner))
	return name
}

func pendingOf(id ID, b numberReader) Pending {
	return Pending{ID: id, owner: b.next(), Delivered: int64(b.next()), Count: b.next(), order: b.next()}
}

// Pending returns the group's pending entry with the given ID and whether it exists.
func (s *Stream) Pending(g *Group, id ID) (p Pending, exists bool) {
	b, exists := s.find(keyOf(tagPending, g.number, id.Ms, id.Seq))
	if exists {
		p = pendingOf(id, b)
	}
	return p, exists
}

// Deliver records p as pending for consumer c, taking it from its previous owner if necessary.
func (s *Stream) Deliver(g *Group, c *Consumer, p Pending) {
	p.owner = c.number
	s.putPending(g, p)
}

func (s *Stream) putPending(g *Group, p Pending) {
	if old, exists := s.Pending(g, p.ID); exists {
		if old.owner != p.owner {
			s.remove(keyOf(tagOwned, g.number, old.owner, p.ID.Ms, p.ID.Seq))
		}
		s.unindex(g, &old)
	}
	key := keyOf(tagPending, g.number, p.ID.Ms, p.ID.Seq)
	if g.indexed {
		s.put(key, p.owner, uint64(p.Delivered), p.Count, s.index(g, &p))
	} else {
		s.put(key, p.owner, uint64(p.Delivered), p.Count)
	}
	if !p.IsReleased() {
		s.put(keyOf(tagOwned, g.number, p.owner, p.ID.Ms, p.ID.Seq))
	}
}

// Acknowledge removes an entry from the group's pending entries and reports whether it was pending.
func (s *Stream) Acknowledge(g *Group, id ID) bool {
	p, exists := s.Pending(g, id)
	if exists {
		s.remove(keyOf(tagPending, g.number, id.Ms, id.Seq))
		s.remove(keyOf(tagOwned, g.number, p.owner, id.Ms, id.Seq))
		s.unindex(g, &p)
	}
	return exists
}

// NumPending returns the number of pending entries of a group.
func (s *Stream) NumPending(g *Group) int { return s.count(keyOf(tagPending, g.number)) }

// NumOwned returns the number of pending entries of a consumer.
func (s *Stream) NumOwned(g *Group, c *Consumer) int {
	return s.count(keyOf(tagOwned, g.number, c.number))
}

// EachPending calls f for each pending entry of a group with an ID of at least from, until f returns false.
func (s *Stream) EachPending(g *Group, from ID, f func(*Pending) bool) {
	s.eachWithPrefix(keyOf(tagPending, g.number), keyOf(tagPending, g.number, from.Ms, from.Seq), func(b numberReader) bool {
		id := b.id()
		p := pendingOf(id, b)
		return f(&p)
	})
}

// EachOwned is like EachPending for the entries of one consumer.
func (s *Stream) EachOwned(g *Group, c *Consumer, from ID, f func(*Pending) bool) {
	s.eachWithPrefix(keyOf(tagOwned, g.number, c.number), keyOf(tagOwned, g.number, c.number, from.Ms, from.Seq), func(b numberReader) bool {
		p, _ := s.Pending(g, b.id())
		return f(&p)
	})
}

// LastPending returns the ID of the group's last pending entry. There must be one.
func (s *Stream) LastPending(g *Group) ID {
	prefix := keyOf(tagPending, g.number)
	first, n := prefixIndex{&s.elements}.span(prefix)
	b := numberReader(s.elements.at(first + n - 1)[len(prefix):])
	return b.id()
}
