package streams

import (
	"bytes"
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

const errID = "ERR Invalid stream ID specified as stream command argument"

// maxIDLen is the maximum length of an ID argument, including leading zeros.
const maxIDLen = 127

// parseID parses a stream ID, using defaultSeq if it has no sequence number. Unless strict is set, "-" and "+" denote
// the lowest and highest IDs.
func parseID(arg []byte, defaultSeq uint64, strict bool) (id keyspace.ID, ok bool) {
	if len(arg) > maxIDLen {
		return id, false
	}
	arg = command.CString(arg)
	if !strict && string(arg) == "-" {
		return id, true
	}
	if !strict && string(arg) == "+" {
		return keyspace.MaxID, true
	}
	ms, seq, hasSeq := bytes.Cut(arg, []byte("-"))
	if id.Ms, ok = parseNumber(ms); !ok {
		return id, false
	}
	if !hasSeq {
		id.Seq = defaultSeq
		return id, true
	}
	id.Seq, ok = parseNumber(seq)
	return id, ok
}

// parseNumber parses a non-negative integer as strtoull does.
func parseNumber(b []byte) (uint64, bool) {
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	if len(b) > 1 && b[0] == '+' && b[1] != '+' {
		b = b[1:]
	}
	n, err := strconv.ParseUint(string(b), 10, 64)
	return n, err == nil
}

// idArg parses an explicit ID. On failure it writes an error reply.
func idArg(arg []byte, r *command.Reply) (keyspace.ID, bool) {
	id, ok := parseID(arg, 0, true)
	if !ok {
		r.Error(errID)
	}
	return id, ok
}

// idArgs parses a list of IDs, so that all are validated before any is used.
func idArgs(args [][]byte, r *command.Reply) (ids []keyspace.ID, ok bool) {
	ids = make([]keyspace.ID, len(args))
	for i, arg := range args {
		if ids[i], ok = idArg(arg, r); !ok {
			return nil, false
		}
	}
	return ids, true
}

// startArg parses the start of an ID range, which a "(" prefix makes exclusive. On failure it writes an error reply.
func startArg(arg []byte, r *command.Reply) (id keyspace.ID, ok bool) {
	inside, exclusive := cutExclusive(arg)
	if id, ok = parseID(inside, 0, exclusive); !ok {
		r.Error(errID)
		return id, false
	}
	if exclusive {
		if id, ok = id.Next(); !ok {
			r.Error("ERR invalid start ID for the interval")
		}
	}
	return id, ok
}

// endArg is like startArg for the end of a range.
func endArg(arg []byte, r *command.Reply) (id keyspace.ID, ok bool) {
	inside, exclusive := cutExclusive(arg)
	if id, ok = parseID(inside, math.MaxUint64, exclusive); !ok {
		r.Error(errID)
		return id, false
	}
	if exclusive {
		if id, ok = id.Previous(); !ok {
			r.Error("ERR invalid end ID for the interval")
		}
	}
	return id, ok
}

func cutExclusive(arg []byte) (inside []byte, exclusive bool) {
	if len(arg) > 1 && arg[0] == '(' {
		return arg[1:], true
	}
	return arg, false
}

func addID(r *command.Reply, id keyspace.ID) {
	var buf [41]byte
	r.Bulk(id.Append(buf[:0]))
}
