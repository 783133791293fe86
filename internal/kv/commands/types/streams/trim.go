package streams

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// trimOptions selects the oldest entries that XTRIM and XADD remove, by maximum length or minimum ID.
type trimOptions struct {
	strategy    byte // 'l' for MAXLEN, 'i' for MINID, 0 for none
	maxLen      int64
	minID       keyspace.ID
	approximate bool  // the ~ option
	limit       int64 // maximum entries to remove; 0 means no limit
	hasLimit    bool
	policy      referencePolicy
}

// addOptions holds the ID and the non-trimming options of XADD.
type addOptions struct {
	noMkStream bool
	id         keyspace.ID
	hasMs      bool // the ID's timestamp is explicit
	hasSeq     bool // the ID's sequence number is explicit
	// producer is nil without IDMP and IDMPAUTO, and message without IDMP.
	producer, message []byte
	// isLogged allows a producer together with an explicit ID, as in an append-only file.
	isLogged bool
}

// parseOptions parses the options of XTRIM or, if a is not nil, the options and ID of XADD. It returns the remaining
// arguments. On failure it writes an error reply.
func parseOptions(c *command.Context, args [][]byte, a *addOptions, r *command.Reply) (t trimOptions, rest [][]byte, ok bool) {
	fail := func(message string) (trimOptions, [][]byte, bool) {
		r.Error(message)
		return t, nil, false
	}
	i := 0
options:
	for ; i < len(args); i++ {
		more := len(args) - 1 - i
		switch opt := command.CString(args[i]); {
		case a != nil && string(opt) == "*":
			break options
		case more > 0 && (command.Is(opt, "MAXLEN") || command.Is(opt, "MINID")):
			if t.strategy != 0 {
				return fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible")
			}
			i++
			if mark := string(command.CString(args[i])); more > 1 && (mark == "~" || mark == "=") {
				t.approximate = mark == "~"
				i++
			}
			if t.strategy = 'l'; command.Is(opt, "MINID") {
				t.strategy = 'i'
			}
			if !t.parseBound(args[i], r) {
				return t, nil, false
			}
		case more > 0 && command.Is(opt, "LIMIT"):
			i++
			if t.limit, ok = command.IntArg(args[i], r); !ok {
				return t, nil, false
			}
			if t.limit < 0 {
				return fail("ERR The LIMIT argument must be >= 0.")
			}
			t.hasLimit = true
		case a != nil && command.Is(opt, "NOMKSTREAM"):
			a.noMkStream = true
		case t.policy == 0 && policyOf(opt) != 0 && c.Allows(formats.Redis8):
			t.policy = policyOf(opt)
		case a != nil && producerArgs(opt) > 0 && more >= producerArgs(opt) && c.Allows(formats.Redis8):
			if !a.parseProducer(args[i+1:][:producerArgs(opt)], r) {
				return t, nil, false
			}
			i += producerArgs(opt)
		case a != nil:
			if !a.parseID(opt, r) {
				return t, nil, false
			}
			if a.producer != nil && !a.isLogged {
				return fail("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs")
			}
			break options
		default:
			return fail(command.ErrSyntax)
		}
	}
	switch {
	case t.limit > 0 && t.strategy == 0:
		return fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
	case a == nil && t.strategy == 0:
		return fail("ERR syntax error, XTRIM must be called with a trimming strategy")
	case t.hasLimit && !t.approximate:
		return fail("ERR syntax error, LIMIT cannot be used without the special ~ option")
	}
	return t, args[min(i+1, len(args)):], true
}

func (t *trimOptions) parseBound(arg []byte, r *command.Reply) (ok bool) {
	if t.strategy == 'i' {
		t.minID, ok = idArg(arg, r)
		return ok
	}
	if t.maxLen, ok = command.IntArg(arg, r); ok && t.maxLen < 0 {
		r.Error("ERR The MAXLEN argument must be >= 0.")
		return false
	}
	return ok
}

// parseID parses the ID of a new entry, whose sequence number may be "*".
func (a *addOptions) parseID(arg []byte, r *command.Reply) (ok bool) {
	a.hasMs, a.hasSeq = true, true
	if n := len(arg); n > 1 && n <= maxIDLen && string(arg[n-2:]) == "-*" {
		arg, a.hasSeq = arg[:n-2], false
	}
	a.id, ok = parseID(arg, 0, true)
	if !ok || !a.hasSeq && a.id.Seq != 0 {
		r.Error(errID)
		return false
	}
	return true
}

// apply trims the stream and returns the number of entries removed.
func (t *trimOptions) apply(s *keyspace.Stream) int {
	n := 0
	switch t.strategy {
	case 'l':
		n = int(max(0, int64(s.Len())-t.maxLen))
	case 'i':
		n = s.CountBefore(t.minID, false)
	}
	if t.approximate {
		n = t.wholeNodes(s, n)
	}
	if n == 0 || t.policy != deleteReferences && t.policy != onlyAcknowledged {
		s.DropFirst(n)
		return n
	}
	// An exact MAXLEN makes up for protected entries with later ones.
	candidates := n
	if t.strategy == 'l' && !t.approximate {
		candidates = s.Len()
	}
	refs := referencesOf(s, t.policy)
	var ids []keyspace.ID
	s.EachFrom(0, func(e *keyspace.StreamEntry) bool {
		if candidates--; !refs.protects(e.ID) {
			ids = append(ids, e.ID)
		}
		return candidates > 0 && len(ids) < n && !refs.awaitsDelivery(e.ID)
	})
	for _, id := range ids {
		refs.drop(id)
		s.Trim(id)
	}
	return len(ids)
}

// trimFormat returns the batch format that the options of XTRIM or XADD require. Field names are not mistaken for options.
func trimFormat(args [][]byte) int {
	for i := 2; i < len(args); i++ {
		switch opt := args[i]; {
		case policyOf(opt) != 0 || producerArgs(opt) > 0:
			return formats.Redis8
		case command.Is(opt, "MAXLEN") || command.Is(opt, "MINID") || command.Is(opt, "LIMIT"):
			if i++; i < len(args) && (command.Is(args[i], "~") || command.Is(args[i], "=")) {
				i++
			}
		case !command.Is(opt, "NOMKSTREAM"):
			return 0
		}
	}
	return 0
}

// wholeNodes returns how many of the first n entries Redis would remove with ~, assuming no earlier XDEL.
func (t *trimOptions) wholeNodes(s *keyspace.Stream, n int) (whole int) {
	const defaultMaxNodes = 100 // applies without LIMIT
	nodeEntries, limit := s.NodeEntries(), int64(math.MaxInt64)
	switch {
	case t.limit > 0:
		limit = t.limit
	case !t.hasLimit:
		limit = int64(defaultMaxNodes * nodeEntries)
	}
	removed := int(max(0, int64(s.State().Added)-int64(s.Len())))
	for {
		node := min(nodeEntries-(removed+whole)%nodeEntries, s.Len()-whole)
		if node == 0 || whole+node > n || int64(whole+node) > limit {
			return whole
		}
		whole += node
	}
}

// XTRIM key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]
func xTrim(c *command.Context, args [][]byte, r *command.Reply) {
	t, _, ok := parseOptions(c, args[2:], nil, r)
	if !ok {
		return
	}
	if s, ok := c.Stream(args[1], r); ok {
		n := t.apply(&s)
		s.Save()
		r.Int(int64(n))
	}
}
