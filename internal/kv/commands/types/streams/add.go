package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

const errOldID = "ERR The ID specified in XADD is equal or smaller than the target stream top item"

// maxEntryBytes limits the total size of an entry's field names and values, so that the entry fits in a reply.
const maxEntryBytes = command.MaxValueBytes

// XADD key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [IDMPAUTO pid | IDMP pid iid]
// [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | id> field value [field value ...]
func xAdd(c *command.Context, args [][]byte, r *command.Reply) {
	var a addOptions
	t, fields, ok := parseOptions(c, args[2:], &a, r)
	if ok {
		a.add(c, args[1], &t, fields, r)
	}
}

func (a *addOptions) add(c *command.Context, key []byte, t *trimOptions, fields [][]byte, r *command.Reply) {
	if len(fields) < 2 || len(fields)%2 != 0 {
		r.Error(command.ArityError("xadd"))
		return
	}
	if a.hasSeq && a.id == (keyspace.ID{}) {
		r.Error("ERR The ID specified in XADD must be greater than 0-0")
		return
	}
	s, ok := c.Stream(key, r)
	if !ok {
		return
	}
	if a.noMkStream && !s.Exists() {
		r.Null()
		return
	}
	if a.producer != nil && !a.isLogged {
		if id, isDuplicate := a.findDuplicate(c, &s, fields); isDuplicate {
			s.Save()
			addID(r, id)
			return
		}
	}
	id, ok := a.next(c, s.State().Last, r)
	if !ok || !r.HasRoom(s.StoredLen(), 1) {
		return
	}
	size := 0
	for _, f := range fields {
		size += len(f)
	}
	if size > maxEntryBytes {
		r.Error("ERR Elements are too large to be stored")
		return
	}
	s.Add(id, fields)
	if a.producer != nil {
		recordMessage(c, &s, keyspace.Message{Producer: a.producer, ID: a.message, Entry: id})
	}
	t.apply(&s)
	s.Save()
	c.MarkAppended(key)
	addID(r, id)
}

// next returns the ID for a new entry, which must be greater than last. On failure it writes an error reply.
func (a *addOptions) next(c *command.Context, last keyspace.ID, r *command.Reply) (id keyspace.ID, ok bool) {
	switch {
	case last == keyspace.MaxID:
		r.Error("ERR The stream has exhausted the last possible ID, unable to add more items")
		return id, false
	case !a.hasMs: // use the log's timestamp, which never decreases
		if id = (keyspace.ID{Ms: uint64(c.Now)}); id.Ms <= last.Ms {
			id, _ = last.Next()
		}
		return id, true
	case !a.hasSeq && a.id.Ms == last.Ms && last.Seq < math.MaxUint64:
		return keyspace.ID{Ms: last.Ms, Seq: last.Seq + 1}, true
	case a.id.Compare(last) <= 0:
		r.Error(errOldID)
		return id, false
	}
	return a.id, true
}

// XDEL key id [id ...]
func xDel(c *command.Context, args [][]byte, r *command.Reply) {
	s, ok := c.Stream(args[1], r)
	if !ok {
		return
	}
	if !s.Exists() {
		r.Int(0)
		return
	}
	ids, ok := idArgs(args[2:], r)
	if !ok {
		return
	}
	n := int64(0)
	for _, id := range ids {
		if s.Delete(id) {
			n++
		}
	}
	s.Save()
	r.Int(n)
}

// XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]
func xSetID(c *command.Context, args [][]byte, r *command.Reply) {
	last, ok := idArg(args[2], r)
	if !ok {
		return
	}
	added, deleted := int64(-1), keyspace.ID{}
	for options := args[3:]; len(options) > 0; options = options[2:] {
		switch {
		case len(options) > 1 && command.Is(options[0], "ENTRIESADDED"):
			if added, ok = command.IntArg(options[1], r); ok && added < 0 {
				r.Error("ERR entries_added must be positive")
				return
			}
		case len(options) > 1 && command.Is(options[0], "MAXDELETEDID"):
			if deleted, ok = idArg(options[1], r); ok && last.Compare(deleted) < 0 {
				r.Error("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
				return
			}
		default:
			r.Error(command.ErrSyntax)
			return
		}
		if !ok {
			return
		}
	}
	s, ok := c.Stream(args[1], r)
	if !ok {
		return
	}
	state := s.State()
	switch {
	case !s.Exists():
		r.Error(command.ErrNoSuchKey)
		return
	case last.Compare(state.Deleted) < 0:
		r.Error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id")
		return
	case s.Len() > 0 && last.Compare(s.LastEntryID()) < 0:
		r.Error("ERR The ID specified in XSETID is smaller than the target stream top item")
		return
	case s.Len() > 0 && added >= 0 && int64(s.Len()) > added:
		r.Error("ERR The entries_added specified in XSETID is smaller than the target stream length")
		return
	}
	if state.Last = last; added >= 0 {
		state.Added = uint64(added)
	}
	if deleted != (keyspace.ID{}) {
		state.Deleted = deleted
	}
	s.SetState(state)
	s.Save()
	r.OK()
}
