package dumpfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// continueStream adds the entries and pending entries of a continued line.
func (r *Record) continueStream(more *Record) error {
	r.Elements, r.Size = append(r.Elements, more.Elements...), r.Size+more.Size
	if more.State == nil {
		return nil
	}
	for _, page := range more.State.Groups {
		name, i := bytesOf(page.Name, page.NameBase64), -1
		if r.State != nil {
			i = slices.IndexFunc(r.State.Groups, func(g httpapi.GroupJSON) bool { return bytes.Equal(bytesOf(g.Name, g.NameBase64), name) })
		}
		if i < 0 {
			return more.WrapError(fmt.Errorf("the stream's first line has no group %q", name))
		}
		r.State.Groups[i].Pending = append(r.State.Groups[i].Pending, page.Pending...)
	}
	return nil
}

// Entry checks a stream or a library, and returns it in the form that the importer loads.
func (r *Record) Entry() (*rdb.Entry, error) {
	if r.Type == Library {
		e := rdb.LibraryEntry(r.Value)
		if string(e.Key) != r.Name.Key {
			return nil, r.WrapError(errors.New(`"code" must begin with #!lua name= and the name of the library`))
		}
		return e, nil
	}
	s := keyspace.OpenStream(store.New(0), nil, store.Item{})
	if err := r.fill(&s); err != nil {
		return nil, r.WrapError(err)
	}
	e := &rdb.Entry{DB: r.Name.DB, Key: []byte(r.Name.Key)}
	if !r.Expires.IsZero() {
		e.ExpireAt = r.Expires.UnixMilli()
	}
	e.SetPayload(rdb.End(rdb.AppendStreamWithActiveTimes(nil, &s), 0))
	return e, nil
}

func (r *Record) fill(s *keyspace.Stream) error {
	given := cmp.Or(r.State, new(httpapi.StreamJSON))
	last, lastErr := parseID("lastId", cmp.Or(given.LastID, "0-0"))
	deleted, deletedErr := parseID("maxDeletedId", cmp.Or(given.MaxDeletedID, "0-0"))
	if err := cmp.Or(lastErr, deletedErr); err != nil {
		return err
	}
	state, previous := keyspace.StreamState{Last: last, Deleted: deleted, Added: given.EntriesAdded}, keyspace.ID{}
	for i, e := range r.Elements {
		id, err := parseID("name", string(bytesOf(e.Name, e.NameBase64)))
		if err == nil && id.Compare(previous) <= 0 {
			err = fmt.Errorf("ID %s is not greater than %s", id.Append(nil), previous.Append(nil))
		}
		if err != nil {
			return fmt.Errorf("element %d: %w", i+1, err)
		}
		var fields [][]byte
		for _, f := range e.Fields {
			fields = append(fields, bytesOf(f.Name, f.NameBase64), bytesOf(f.Value, f.ValueBase64))
		}
		s.Add(id, fields)
		if previous = id; id.Compare(state.Last) > 0 { // it was added after the state was read
			state.Last, state.Added = id, state.Added+1
		}
	}
	state.Added = max(state.Added, uint64(s.Len()))
	s.SetState(state)
	for i := range given.Groups {
		if err := addGroup(s, &given.Groups[i]); err != nil {
			return fmt.Errorf("group %d: %w", i+1, err)
		}
	}
	return addIdempotency(s, given.Idempotency)
}

func addIdempotency(s *keyspace.Stream, given *httpapi.IdempotencyJSON) error {
	if given == nil {
		return nil
	}
	x := keyspace.Idempotency{Seconds: given.Seconds, MaxMessages: given.MaxMessages}
	if !x.IsValid() {
		return fmt.Errorf(`idempotency: "seconds" must be 1 to %d, and "maxMessages" 1 to %d`,
			keyspace.MaxIdempotencySeconds, keyspace.MaxIdempotencyMessages)
	}
	s.SetIdempotency(x)
	for i, m := range given.Messages {
		entry, err := parseID("entry", m.Entry)
		if err == nil && (len(m.Producer) == 0 || len(m.ID) == 0) {
			err = errors.New(`"producerBase64" and "idBase64" must not be empty`)
		}
		if err != nil {
			return fmt.Errorf("message %d: %w", i+1, err)
		}
		s.RecordMessage(keyspace.Message{Producer: m.Producer, ID: m.ID, Entry: entry})
	}
	x.Added, x.Duplicates = max(given.Added, uint64(len(given.Messages))), given.Duplicates
	s.SetIdempotency(x)
	return nil
}

func addGroup(s *keyspace.Stream, given *httpapi.GroupJSON) error {
	last, err := parseID("lastDeliveredId", given.LastDeliveredID)
	if err := cmp.Or(exactlyOne("name", given.Name, given.NameBase64), err); err != nil {
		return err
	}
	name, g := bytesOf(given.Name, given.NameBase64), keyspace.Group{Last: last, Read: -1}
	if _, exists := s.Group(name); exists {
		return errors.New("an earlier group has the same name")
	}
	if given.EntriesRead != nil {
		g.Read = max(*given.EntriesRead, -1)
	}
	s.PutGroup(name, &g)
	consumer := func(name []byte, seen, active int64) *keyspace.Consumer {
		c, exists := s.Consumer(&g, name)
		if !exists {
			c = keyspace.Consumer{Seen: max(seen, 0), Active: active}
			s.PutConsumer(&g, name, &c)
		}
		return &c
	}
	for _, c := range given.Consumers {
		if err := exactlyOne("name", c.Name, c.NameBase64); err != nil {
			return fmt.Errorf("consumer: %w", err)
		}
		active := max(cmp.Or(c.Active, c.Seen).UnixMilli(), 0)
		if c.NeverActive {
			active = -1
		}
		consumer(bytesOf(c.Name, c.NameBase64), c.Seen.UnixMilli(), active)
	}
	for _, p := range given.Pending {
		id, err := parseID("id", p.ID)
		if _, exists := s.Pending(&g, id); exists && err == nil {
			err = errors.New("it is listed twice")
		}
		if err == nil && p.Released {
			s.IndexByTime(name, &g)
			s.Release(&g, id, p.Deliveries)
			continue
		}
		if err := cmp.Or(err, exactlyOne("consumer", p.Consumer, p.ConsumerBase64)); err != nil {
			return fmt.Errorf("pending entry %q: %w", p.ID, err)
		}
		delivered := max(p.Delivered.UnixMilli(), 0)
		owner := consumer(bytesOf(p.Consumer, p.ConsumerBase64), delivered, delivered)
		s.Deliver(&g, owner, keyspace.Pending{ID: id, Delivered: delivered, Count: p.Deliveries})
	}
	return nil
}

func parseID(field, text string) (keyspace.ID, error) {
	id, ok := keyspace.ParseID([]byte(text))
	if !ok {
		return id, fmt.Errorf("%q is %q: use an ID such as 1-0", field, text)
	}
	return id, nil
}
